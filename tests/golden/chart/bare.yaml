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
  replicas: 0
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
      serviceAccountName: made-by-hand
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
          value: "15Gi"
        - name: SEALCLUSTER_ARCHIVES
          value: /var/lib/sealcluster/archives
        - name: SEALCLUSTER_EXTRA_CA
          value: /etc/sealcluster/ca/extra.pem
        - name: SEALCLUSTER_PROXY
          value: "http://proxy.example:3128"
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
            cpu: 50m
            memory: 128Mi
        volumeMounts:
        - name: data
          mountPath: /var/lib/sealcluster
        - name: tmp
          mountPath: /tmp
        - name: extra-ca
          mountPath: /etc/sealcluster/ca
          readOnly: true
      volumes:
      - name: data
        emptyDir:
          sizeLimit: 20Gi
      # In memory only: private keys of clusters are written here while a connection is opened.
      - name: tmp
        emptyDir:
          medium: Memory
          sizeLimit: 32Mi
      - name: extra-ca
        secret:
          secretName: authorities
          items: [{key: all.pem, path: extra.pem}]
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 30
