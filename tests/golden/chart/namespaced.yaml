# Source: sealcluster/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: seal
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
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
    from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  egress:
  - to:
    - ipBlock:
        cidr: 10.0.0.0/8
  - ports:
    - port: 53
      protocol: UDP
---
# Source: sealcluster/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: seal
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
automountServiceAccountToken: false
---
# Source: sealcluster/templates/rbac-lease.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: seal-lease
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [seal]
  verbs: [get, create, update]
---
# Source: sealcluster/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: seal
  namespace: team-a
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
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
kind: Role
metadata:
  name: seal
  namespace: team-b
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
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
# Source: sealcluster/templates/rbac-lease.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: seal-lease
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: seal-lease
subjects:
- kind: ServiceAccount
  name: seal
  namespace: sealcluster-system
---
# Source: sealcluster/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: seal
  namespace: team-a
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: seal
subjects:
- kind: ServiceAccount
  name: seal
  namespace: sealcluster-system
---
# Source: sealcluster/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: seal
  namespace: team-b
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: seal
subjects:
- kind: ServiceAccount
  name: seal
  namespace: sealcluster-system
---
# Source: sealcluster/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: seal
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
spec:
  replicas: 1
  strategy:
    # Stop the old operator before starting the new one: they do not share, and would fence each other.
    type: Recreate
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
        team: platform
      annotations:
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: seal
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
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
        image: registry.example/sealcluster-operator:0.1.0-rc.1
        imagePullPolicy: IfNotPresent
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
        - name: SEALCLUSTER_HEARTBEAT
          value: sealcluster-system/seal
        - name: SEALCLUSTER_NAMESPACES
          value: "team-a,team-b"
        - name: SEALCLUSTER_LISTEN_ADDRESS
          value: "0.0.0.0"
        - name: SEALCLUSTER_LISTEN_PORT
          value: "8080"
        - name: SEALCLUSTER_LOG_FORMAT
          value: console
        - name: SEALCLUSTER_LOG_LEVEL
          value: DEBUG
        - name: SEALCLUSTER_EXIT_SECONDS
          value: "20"
        - name: SEALCLUSTER_STORE
          value: /var/lib/sealcluster/store
        - name: SEALCLUSTER_STORE_LIMIT
          value: "40Gi"
        - name: SEALCLUSTER_ARCHIVES
          value: /var/lib/sealcluster/archives
        - name: SEALCLUSTER_INSECURE_REGISTRIES
          value: "10.0.0.1:5000,registry.lab"
        - name: TZ
          value: UTC
        ports:
        - name: http
          containerPort: 8080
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
      volumes:
      - name: data
        emptyDir:
          sizeLimit: 50Gi
      # In memory only: private keys of clusters are written here while a connection is opened.
      - name: tmp
        emptyDir:
          medium: Memory
          sizeLimit: 32Mi
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 30
---
# Source: sealcluster/templates/monitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: seal
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
    team: platform
    prometheus: main
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sealcluster
      app.kubernetes.io/instance: sealcluster
  podMetricsEndpoints:
  - port: http
    path: /metrics
    honorLabels: true
    interval: 30s
