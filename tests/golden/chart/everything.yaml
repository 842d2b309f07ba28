# Source: sealcluster/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sealcluster
      app.kubernetes.io/instance: sealcluster
  policyTypes: [Ingress, Egress]
  ingress:
  - ports:
    - port: http
      protocol: TCP
  - ports:
    - port: ui
      protocol: TCP
    from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: ingress
  egress:
  - {}
---
# Source: sealcluster/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: sealcluster
      app.kubernetes.io/instance: sealcluster
---
# Source: sealcluster/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: seal-operator
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
  annotations:
    example.io/role: seal
automountServiceAccountToken: false
---
# Source: sealcluster/templates/configmap-ca.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: sealcluster-ca
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
data:
  ca.crt: "-----BEGIN CERTIFICATE-----\nMIIBexample\n-----END CERTIFICATE-----\n"
---
# Source: sealcluster/templates/pvc.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: sealcluster-store
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
  annotations:
    example.io/backup: "no"
spec:
  accessModes:
  - ReadWriteMany
  storageClassName: fast
  resources:
    requests:
      storage: 100Gi
---
# Source: sealcluster/templates/rbac-users.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sealcluster-view
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [sealcluster.io]
  resources: [sealclusters]
  verbs: [get, list, watch]
- apiGroups: [coordination.k8s.io] # tells whether the operator runs
  resources: [leases]
  resourceNames: [sealcluster]
  verbs: [get]
---
# Source: sealcluster/templates/rbac-users.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sealcluster-edit
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
rules:
- apiGroups: [sealcluster.io]
  resources: [sealclusters]
  verbs: [create, update, patch, delete, deletecollection]
---
# Source: sealcluster/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sealcluster
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
rules:
  - apiGroups: [sealcluster.io]
    resources: [sealclusters]
    verbs: [get, list, watch, patch]
  - apiGroups: [sealcluster.io]
    resources: [sealclusters/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch, delete]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: sealcluster/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sealcluster
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sealcluster
subjects:
- kind: ServiceAccount
  name: seal-operator
  namespace: sealcluster-system
---
# Source: sealcluster/templates/rbac-argocd.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sealcluster-argocd
  namespace: argocd
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, list, create, patch, delete]
---
# Source: sealcluster/templates/rbac-lease.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sealcluster-lease
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [sealcluster]
  verbs: [get, create, update]
---
# Source: sealcluster/templates/rbac-argocd.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sealcluster-argocd
  namespace: argocd
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sealcluster-argocd
subjects:
- kind: ServiceAccount
  name: seal-operator
  namespace: sealcluster-system
---
# Source: sealcluster/templates/rbac-lease.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sealcluster-lease
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sealcluster-lease
subjects:
- kind: ServiceAccount
  name: seal-operator
  namespace: sealcluster-system
---
# Source: sealcluster/templates/service-ui.yaml
apiVersion: v1
kind: Service
metadata:
  name: sealcluster-ui
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
  annotations:
    example.io/internal: "yes"
spec:
  selector:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
  ports:
  - name: https
    port: 443
    targetPort: ui
    protocol: TCP
---
# Source: sealcluster/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: sealcluster-metrics
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
  annotations:
    example.io/scrape: "yes"
spec:
  selector:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
  ports:
  - name: http
    port: 9090
    targetPort: http
    protocol: TCP
---
# Source: sealcluster/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: # written out, so that a server-side apply of fewer replicas removes it
      maxSurge: 1
      maxUnavailable: 0
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: sealcluster
      app.kubernetes.io/instance: sealcluster
  template:
    metadata:
      labels:
        app.kubernetes.io/name: sealcluster
        app.kubernetes.io/instance: sealcluster
        app.kubernetes.io/version: "0.6.0"
        example.io/pod: "1"
      annotations:
        kubectl.kubernetes.io/default-container: operator
        checksum/extra-ca: 79b089c1a9da9e59b6a9a372bdfa7245d89b341c3b29df43629c8a75f880ae93
        example.io/pod: "1"
    spec:
      serviceAccountName: seal-operator
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 50
      priorityClassName: system-cluster-critical
      imagePullSecrets:
      - name: registry-login
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: operator
        image: registry.example:5000/seal/operator:0.6.0@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
        imagePullPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        env:
        - name: SEALCLUSTER_INSTANCE
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: SEALCLUSTER_LEASE
          value: sealcluster-system/sealcluster
        - name: SEALCLUSTER_NAMESPACES
          value: ""
        - name: SEALCLUSTER_LISTEN_ADDRESS
          value: "::"
        - name: SEALCLUSTER_LISTEN_PORT
          value: "9090"
        - name: SEALCLUSTER_LOG_FORMAT
          value: json
        - name: SEALCLUSTER_LOG_LEVEL
          value: INFO
        - name: SEALCLUSTER_EXIT_SECONDS
          value: "40"
        - name: SEALCLUSTER_STORE
          value: /var/lib/sealcluster/store
        - name: SEALCLUSTER_STORE_LIMIT
          value: "80Gi"
        - name: SEALCLUSTER_ARCHIVES
          value: /var/lib/sealcluster/archives
        - name: SEALCLUSTER_REMOVAL_APPROVAL
          value: Large
        - name: SEALCLUSTER_MIRROR
          value: "https://mirror.example"
        - name: SEALCLUSTER_EXTRA_CA
          value: /etc/sealcluster/ca/extra.pem
        - name: SEALCLUSTER_PROXY
          valueFrom:
            secretKeyRef:
              key: proxy
              name: proxy-login
        - name: SEALCLUSTER_NO_PROXY
          value: ".example,10.0.0.1"
        - name: SEALCLUSTER_ARGOCD_NAMESPACE
          value: argocd
        - name: SEALCLUSTER_ARGOCD_LABELS
          value: "env,example.com/region"
        - name: SEALCLUSTER_UI_TLS
          value: /etc/sealcluster/ui
        - name: SEALCLUSTER_UI_PORT
          value: "9443"
        ports:
        - name: http
          containerPort: 9090
          protocol: TCP
        - name: ui
          containerPort: 9443
          protocol: TCP
        startupProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 2
          timeoutSeconds: 5
          failureThreshold: 60
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 192Mi
        volumeMounts:
        - name: data
          mountPath: /var/lib/sealcluster
        - name: tmp
          mountPath: /tmp
        - name: archives
          mountPath: /var/lib/sealcluster/archives
          readOnly: true
        - name: ui-tls
          mountPath: /etc/sealcluster/ui
          readOnly: true
        - name: extra-ca
          mountPath: /etc/sealcluster/ca
          readOnly: true
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: sealcluster-store
      # In memory only: private keys of clusters are written here while a connection is opened.
      - name: tmp
        emptyDir:
          medium: Memory
          sizeLimit: 32Mi
      - name: archives
        persistentVolumeClaim:
          claimName: cluster-images
          readOnly: true
      - name: ui-tls
        secret:
          secretName: page-tls
      - name: extra-ca
        configMap:
          name: sealcluster-ca
          items: [{key: ca.crt, path: extra.pem}]
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
        operator: Exists
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 30
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: zone
                operator: In
                values:
                - a
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: sealcluster
            app.kubernetes.io/instance: sealcluster
        matchLabelKeys: [pod-template-hash]
---
# Source: sealcluster/templates/prometheusrule.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    prometheus: main
spec:
  groups:
  - name: sealcluster
    rules:
    -
      alert: SealClusterOperatorAbsent
      annotations:
        description: The clusters keep running, but nothing is repaired, changed or monitored.
        runbook_url: https://docs.example/runbooks#sealclusteroperatorabsent
        summary: No SealCluster operator is running
      expr: absent(sealcluster_share > 0)
      for: 15m
      labels:
        severity: critical
    -
      alert: SealClusterOperatorRestarts
      annotations:
        description: The operator started {{ $value }} times within an hour.
        runbook_url: https://docs.example/runbooks#sealclusteroperatorrestarts
        summary: The SealCluster operator keeps restarting
      expr: changes(process_start_time_seconds[1h]) > 3 and on (job, instance) sealcluster_objects
      for: 5m
      labels:
        severity: warning
    -
      alert: SealClusterNeedsPerson
      annotations:
        description: The operator cannot solve a problem by itself. The condition Stalled
          has the reason and the remedy.
        runbook_url: https://docs.example/runbooks#sealclusterneedsperson
        summary: SealCluster {{ $labels.namespace }}/{{ $labels.name }} requires manual
          action
      expr: sealcluster_blocked == 1
      for: 10m
      labels:
        severity: warning
    -
      alert: SealClusterNoProgress
      annotations:
        description: '{{ $value }} actions are planned, and none has run for half an hour.'
        runbook_url: https://docs.example/runbooks#sealclusternoprogress
        summary: SealCluster {{ $labels.namespace }}/{{ $labels.name }} makes no progress
      expr: sealcluster_actions_planned > 0 and sealcluster_actions_running == 0 and sealcluster_blocked
        == 0 unless sealcluster_awaiting_window == 1
      for: 30m
      labels:
        severity: warning
    -
      alert: SealClusterHostUnreachable
      annotations:
        description: The operator cannot open SSH sessions to them. status.hosts names the
          hosts and the reasons.
        runbook_url: https://docs.example/runbooks#sealclusterhostunreachable
        summary: '{{ $value }} hosts of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} are unreachable'
      expr: sealcluster_hosts{state="unreachable"} > 0
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterHostNotRepaired
      annotations:
        description: Fencing or repairing it has failed or is not allowed. status.hosts
          says why, and what the host blocks.
        runbook_url: https://docs.example/runbooks#sealclusterhostnotrepaired
        summary: A dead host of SealCluster {{ $labels.namespace }}/{{ $labels.name }} requires
          manual action
      expr: sealcluster_hosts{state="not_repaired"} > 0
      for: 5m
      labels:
        severity: critical
    -
      alert: SealClusterHostSick
      annotations:
        description: They answer but fail a test. The conditions ControlPlaneHealthy and
          WorkersReady name the cause.
        runbook_url: https://docs.example/runbooks#sealclusterhostsick
        summary: '{{ $value }} hosts of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} are sick'
      expr: sealcluster_hosts{state="sick"} > 0
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterBmcUnusable
      annotations:
        description: They do not answer, or have not passed the check that they belong to
          their hosts. status.warnings says why.
        runbook_url: https://docs.example/runbooks#sealclusterbmcunusable
        summary: '{{ $value }} BMCs of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} are unusable'
      expr: sealcluster_hosts{state="bmc_unusable"} > 0
      for: 1h
      labels:
        severity: warning
    -
      alert: SealClusterNodesNotReady
      annotations:
        description: They have joined, the operator is not changing anything, and their
          kubelet does not report Ready.
        runbook_url: https://docs.example/runbooks#sealclusternodesnotready
        summary: '{{ $value }} nodes of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} are not Ready'
      expr: sealcluster_hosts{state="joined"} - ignoring (state) sealcluster_hosts{state="ready"}
        > 0 and on (namespace, name) sealcluster_actions_running == 0
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterNodePressure
      annotations:
        description: They are short of disk space, memory or process IDs. Their kubelets
          evict pods and refuse new ones.
        runbook_url: https://docs.example/runbooks#sealclusternodepressure
        summary: '{{ $value }} nodes of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} are under pressure'
      expr: sealcluster_hosts{state="pressure"} > 0
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterEtcdNearlyFull
      annotations:
        description: At the quota, the cluster refuses all writes.
        runbook_url: https://docs.example/runbooks#sealclusteretcdnearlyfull
        summary: etcd of SealCluster {{ $labels.namespace }}/{{ $labels.name }} takes {{
          $value | humanizePercentage }} of its quota
      expr: sealcluster_etcd_size_bytes / sealcluster_etcd_quota_bytes > 0.8
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterEtcdAlarm
      annotations:
        description: The cluster refuses writes, and the operator could not end that. The
          condition EtcdHealthy has the remedy.
        runbook_url: https://docs.example/runbooks#sealclusteretcdalarm
        summary: etcd of SealCluster {{ $labels.namespace }}/{{ $labels.name }} has the
          alarm {{ $labels.alarm }}
      expr: sealcluster_etcd_alarm == 1
      for: 5m
      labels:
        severity: critical
    -
      alert: SealClusterEtcdMemberLost
      annotations:
        description: The next failure may stop the cluster. The condition EtcdHealthy names
          the hosts.
        runbook_url: https://docs.example/runbooks#sealclusteretcdmemberlost
        summary: etcd of SealCluster {{ $labels.namespace }}/{{ $labels.name }} lacks {{
          $value }} of its members
      expr: sealcluster_hosts{state="etcd_lost"} > 0
      for: 15m
      labels:
        severity: critical
    -
      alert: SealClusterEtcdMembersDiffer
      annotations:
        description: etcd may tolerate fewer failures than the hosts suggest. The condition
          EtcdHealthy has the remedy.
        runbook_url: https://docs.example/runbooks#sealclusteretcdmembersdiffer
        summary: The members of etcd differ from the hosts of SealCluster {{ $labels.namespace
          }}/{{ $labels.name }}
      expr: sealcluster_etcd_member_differences > 0
      for: 15m
      labels:
        severity: warning
    -
      alert: SealClusterNetworkBroken
      annotations:
        description: Pods do not reach each other, a Service or DNS on some hosts. The condition
          NetworkHealthy names the hosts and the likely cause.
        runbook_url: https://docs.example/runbooks#sealclusternetworkbroken
        summary: The pod network of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} is broken
      expr: sealcluster_network_broken == 1
      for: 5m
      labels:
        severity: critical
    -
      alert: SealClusterRecordsMissing
      annotations:
        description: Secrets with the cluster's CAs or its state record are missing or damaged.
          The operator changes nothing on the hosts until they are restored.
        runbook_url: https://docs.example/runbooks#sealclusterrecordsmissing
        summary: 'Records of SealCluster {{ $labels.namespace }}/{{ $labels.name }} are
          missing or damaged: {{ $labels.reason }}'
      expr: sum by (namespace, name, reason) (sealcluster_problems{reason=~"PKIMissing|PKIInvalid|StateUnreadable"})
        > 0
      for: 1m
      labels:
        severity: critical
    -
      alert: SealClusterSnapshotOld
      annotations:
        description: No control-plane host has taken a snapshot of etcd for twice the time
          in spec.etcd.snapshots.interval.
        runbook_url: https://docs.example/runbooks#sealclustersnapshotold
        summary: SealCluster {{ $labels.namespace }}/{{ $labels.name }} has no recent snapshot
          of etcd
      expr: time() - sealcluster_etcd_snapshot_timestamp_seconds > 2 * sealcluster_etcd_snapshot_interval_seconds
      for: 2h
      labels:
        severity: warning
    -
      alert: SealClusterBackupOld
      annotations:
        description: Nothing was stored in the S3 store of spec.etcd.backup, or without
          one on a worker, for twice the time in spec.etcd.snapshots.interval.
        runbook_url: https://docs.example/runbooks#sealclusterbackupold
        summary: SealCluster {{ $labels.namespace }}/{{ $labels.name }} has no recent backup
      expr: time() - sealcluster_backup_timestamp_seconds > 2 * sealcluster_etcd_snapshot_interval_seconds
      for: 2h
      labels:
        severity: warning
    -
      alert: SealClusterCertificateExpiresSoon
      annotations:
        description: A certificate on a host of this cluster expires within 30 days.
        runbook_url: https://docs.example/runbooks#sealclustercertificateexpiressoon
        summary: A certificate of SealCluster {{ $labels.namespace }}/{{ $labels.name }}
          expires in {{ $value | humanizeDuration }}
      expr: sealcluster_certificate_expiry_timestamp_seconds - time() < 30 * 86400
      for: 1h
      labels:
        severity: warning
    -
      alert: SealClusterCertificateExpires
      annotations:
        description: A certificate on a host of this cluster expires within 7 days. After
          that, the API server on that host stops working.
        runbook_url: https://docs.example/runbooks#sealclustercertificateexpires
        summary: A certificate of SealCluster {{ $labels.namespace }}/{{ $labels.name }}
          expires in {{ $value | humanizeDuration }}
      expr: sealcluster_certificate_expiry_timestamp_seconds - time() < 7 * 86400
      for: 10m
      labels:
        severity: critical
    -
      alert: SealClusterEndOfLife
      annotations:
        description: Its minor version gets no security fixes from the day in status.endOfLife
          on. The cluster keeps running.
        runbook_url: https://docs.example/runbooks#sealclusterendoflife
        summary: The Kubernetes version of SealCluster {{ $labels.namespace }}/{{ $labels.name
          }} is near or past its end of life
      expr: sealcluster_kubernetes_end_of_life_timestamp_seconds - time() < 60 * 86400
      for: 1h
      labels:
        severity: warning
---
# Source: sealcluster/templates/monitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    prometheus: main
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sealcluster
      app.kubernetes.io/instance: sealcluster
  endpoints:
  - port: http
    path: /metrics
    honorLabels: true
