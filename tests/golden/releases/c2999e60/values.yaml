# Every setting of the chart with its default. README.md has them as a table, values.schema.json says what each may be.

image:
  # Where the operator's image is, without tag: `make image` builds it, you push it. Required.
  repository: ""
  # Tag; empty: the chart's appVersion.
  tag: ""
  # `sha256:…`; where it is set it counts, and the tag only shows.
  digest: ""
  # Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
# Secrets for the registry of the operator's own image, as `[{name: …}]`.
imagePullSecrets: []

# Replaces the chart's name in the names of objects.
nameOverride: ""
# Replaces the whole prefix of the names of objects.
fullnameOverride: ""
# Labels that every object of the chart gets.
commonLabels: {}

watch:
  # Namespaces whose SealClusters the operator looks after, and whose Secrets it may read and write. Empty: all namespaces of the cluster.
  # The namespaces must exist.
  namespaces: []

crds:
  # Install and upgrade the CustomResourceDefinition with the chart.
  enabled: true
  # Leave it, and with it all SealClusters, when the release is uninstalled.
  keep: true

rbac:
  # Create roles and bindings. Without them the operator can do nothing until somebody else grants its rights.
  create: true
  # Let Kubernetes' own roles view, edit and admin see and change SealClusters in their namespaces.
  aggregate: true

serviceAccount:
  # Create the ServiceAccount.
  create: true
  # Its name; empty: the prefix of all names, or `default` when none is created.
  name: ""
  # Annotations of the ServiceAccount.
  annotations: {}

operator:
  # 0 stops the operator; what runs on machines goes on there. There is never more than one.
  replicas: 1
  # DEBUG, INFO, WARNING or ERROR.
  logLevel: INFO
  # json or console.
  logFormat: json
  # Address that probes and metrics listen on; `::` where pods have IPv6 addresses only.
  listenAddress: 0.0.0.0
  # Port of probes and metrics.
  listenPort: 8080
  # Seconds that stopping may take; the pod's grace period is 10 longer.
  exitSeconds: 20
  # Registries (`host:port`) of cluster images that are spoken to over plain HTTP.
  insecureRegistries: []
  # More environment variables, as in a container.
  extraEnv: []

contentStore:
  # Bytes that unpacked cluster images may use; the oldest go first. Keep it below the size of the volume.
  limit: 40Gi
  # Size limit of the ephemeral volume.
  ephemeralSize: 50Gi
  persistence:
    # Keep the store in a PersistentVolumeClaim: a new pod does not fetch the images again. It is a cache, nothing is lost without it.
    enabled: false
    # A claim that exists already; empty: the chart makes one.
    existingClaim: ""
    # Storage class of the claim; empty: the cluster's default.
    storageClass: ""
    # Access modes of the claim.
    accessModes: [ReadWriteOnce]
    # Size of the claim.
    size: 50Gi
    # Annotations of the claim.
    annotations: {}

archives:
  # A claim with image archives for references such as `oci-archive:kubernetes.tar`, mounted read-only. Empty: none.
  existingClaim: ""

extraCA:
  # PEM certificates of authorities that registries of cluster images may use, besides the well-known ones.
  pem: ""
  configMap:
    # A ConfigMap with such certificates, instead of `pem`.
    name: ""
    # Its key.
    key: ca.crt
  secret:
    # A Secret with such certificates, instead of `pem`.
    name: ""
    # Its key.
    key: ca.crt

proxy:
  # An HTTP proxy that leads to registries of cluster images, `http://HOST:PORT`. Machines and API servers are reached directly.
  url: ""
  # Registries, by host or domain suffix, that are reached without it.
  noProxy: []
  secret:
    # A Secret with the proxy's URL, instead of `url`: for one with user and password.
    name: ""
    # Its key.
    key: proxy

argocd:
  # Namespace of Argo CD, where Ready SealClusters with the label sealcluster.io/argocd=true are registered as destinations. Grants the operator
  # the Secrets of that namespace. Empty: none is registered.
  namespace: ""

networkPolicy:
  # Let nothing into the pod but probes and metrics.
  enabled: true
  # Who may ask for metrics, as `from` of a NetworkPolicy. Empty: everybody.
  from: []
  # What the operator may reach, as `egress` of a NetworkPolicy: machines (SSH and 6443), registries, the API server, DNS. Empty: everything.
  egress: []

metrics:
  service:
    # A Service for the metrics.
    enabled: true
    # Its annotations.
    annotations: {}
  serviceMonitor:
    # A ServiceMonitor for the Prometheus operator.
    enabled: false
    # Labels by which your Prometheus finds it.
    labels: {}
    # How often it is asked; empty: Prometheus' default.
    interval: ""
  podMonitor:
    # A PodMonitor instead.
    enabled: false
    # Labels by which your Prometheus finds it.
    labels: {}
    # How often it is asked; empty: Prometheus' default.
    interval: ""
  prometheusRule:
    # The alerts of docs/runbooks.md.
    enabled: false
    # Labels by which your Prometheus finds it.
    labels: {}
    # Where docs/runbooks.md can be read; alerts link to a heading of it.
    runbookUrl: docs/runbooks.md
    # Alerts that you do not want, by name.
    disabled: []
  dashboard:
    # A Grafana dashboard in a ConfigMap.
    enabled: false
    # Labels by which Grafana's sidecar finds it.
    labels:
      grafana_dashboard: "1"
    # Its annotations, such as the folder.
    annotations: {}

# Requests and limits of the operator.
resources:
  requests:
    cpu: 100m
    memory: 192Mi
  limits:
    memory: 1Gi
# Priority class of the pod.
priorityClassName: ""
# Nodes that the pod may run on. The image is for amd64.
nodeSelector:
  kubernetes.io/os: linux
  kubernetes.io/arch: amd64
# Tolerations of the pod.
tolerations: []
# Affinity of the pod.
affinity: {}
# Annotations of the pod.
podAnnotations: {}
# Labels of the pod.
podLabels: {}
# Security context of the pod; the default meets the `restricted` Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
# Security context of the container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
