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
  egress:
  - {}
---
# Source: sealcluster/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sealcluster
  namespace: sealcluster-system
  labels:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: sealcluster-0.6.0
automountServiceAccountToken: false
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
  name: sealcluster
  namespace: sealcluster-system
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
  name: sealcluster
  namespace: sealcluster-system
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
spec:
  selector:
    app.kubernetes.io/name: sealcluster
    app.kubernetes.io/instance: sealcluster
  ports:
  - name: http
    port: 8080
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
      annotations:
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: sealcluster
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
        image: registry.example/sealcluster-operator:0.6.0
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
          value: sealcluster-system/sealcluster
        - name: SEALCLUSTER_NAMESPACES
          value: ""
        - name: SEALCLUSTER_LISTEN_ADDRESS
          value: "0.0.0.0"
        - name: SEALCLUSTER_LISTEN_PORT
          value: "8080"
        - name: SEALCLUSTER_LOG_FORMAT
          value: json
        - name: SEALCLUSTER_LOG_LEVEL
          value: INFO
        - name: SEALCLUSTER_EXIT_SECONDS
          value: "20"
        - name: SEALCLUSTER_STORE
          value: /var/lib/sealcluster/store
        - name: SEALCLUSTER_STORE_LIMIT
          value: "40Gi"
        - name: SEALCLUSTER_ARCHIVES
          value: /var/lib/sealcluster/archives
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
