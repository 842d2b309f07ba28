# All settings of the chart with their defaults. README.md lists them as a table; values.schema.json validates them.

image:
  # Repository of the operator's image, without tag. The chart of a release names the released image. Required in the repository's own chart.
  repository: ""
  # Tag of the image. Default: the chart's appVersion.
  tag: ""
  # Digest of the image (`sha256:…`). If set, it selects the image, and the tag is only informative.
  digest: ""
  # Pull policy: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
# Pull Secrets for the operator's own image, as `[{name: …}]`.
imagePullSecrets: []

# Replaces the chart's name in object names.
nameOverride: ""
# Replaces the whole prefix of object names.
fullnameOverride: ""
# Labels to add to every object of the chart.
commonLabels: {}

watch:
  # Namespaces to watch for SealClusters; the operator may read and write Secrets only there. The namespaces must exist. Empty: all namespaces.
  namespaces: []

crds:
  # Install and upgrade the CRD with the chart.
  enabled: true
  # Keep the CRD, and so all SealClusters, when the release is uninstalled.
  keep: true

rbac:
  # Create roles and bindings. Without them the operator cannot work until you grant its permissions in another way.
  create: true
  # Let the Kubernetes roles view, edit and admin read SealClusters, and create the ClusterRole `sealcluster-edit`, which you can bind to those who may write them.
  aggregate: true

serviceAccount:
  # Create the ServiceAccount.
  create: true
  # Name of the ServiceAccount. Default: the prefix of object names, or `default` if none is created.
  name: ""
  # Annotations of the ServiceAccount.
  annotations: {}

operator:
  # Number of pods; run several for high availability (HA). They share the SealClusters, and fail over to one another within seconds. 0 stops the operator; jobs on hosts keep running.
  replicas: 1
  # Removals of hosts that wait for an approval in every cluster, whatever its spec.rollout.removalApproval says: Never, Large or Always.
  removalApproval: Never
  # Log level: DEBUG, INFO, WARNING or ERROR.
  logLevel: INFO
  # Log format: json or console.
  logFormat: json
  # Listen address for probes and metrics. Use `::` where pods have only IPv6 addresses.
  listenAddress: 0.0.0.0
  # Port for probes and metrics.
  listenPort: 8080
  # Maximum time for a shutdown, in seconds. The pod's grace period is 10 seconds longer.
  exitSeconds: 20
  # Registries of cluster images and S3 stores (`host:port`) to contact over plain HTTP.
  insecureRegistries: []
  # Replacements for the sources of built-in images: `URL` for all, `HOST=URL` for one, or an archive in the archive directory.
  mirror: []
  # Additional environment variables, as in a container.
  extraEnv: []

selfManaged:
  # The operator also manages the cluster in which it runs. Its pods then use the network of control-plane hosts, one pod on each at most.
  enabled: false
  # Name of that cluster's SealCluster, in the namespace of the release. SealCluster sets it when it installs the chart.
  cluster: ""
  # Port of the API server on each control-plane host. SealCluster sets it when it installs the chart.
  apiServerPort: 6443
  # Port for probes and metrics on these hosts. It replaces `operator.listenPort`.
  listenPort: 10280

contentStore:
  # Maximum size of the store for unpacked cluster images. The oldest content is removed first. Backups may take a quarter more, so keep the limit at 80% of the volume or below.
  limit: 40Gi
  # Size limit of the ephemeral volume.
  ephemeralSize: 50Gi
  persistence:
    # Keep the store in a PersistentVolumeClaim, so that a new pod does not download the images again, and has the backups of clusters with a single host.
    enabled: false
    # Name of an existing PVC. Empty: the chart creates one.
    existingClaim: ""
    # Storage class of the PVC. Empty: the cluster's default.
    storageClass: ""
    # Access modes of the PVC. More than one replica needs ReadWriteMany.
    accessModes: [ReadWriteOnce]
    # Size of the PVC.
    size: 50Gi
    # Annotations of the PVC.
    annotations: {}

archives:
  # PVC with image archives, mounted read-only by every replica, for references such as `oci-archive:kubernetes.tar`. Empty: none.
  existingClaim: ""

extraCA:
  # PEM certificates of additional CAs to trust for registries of cluster images.
  pem: ""
  configMap:
    # ConfigMap with such certificates, instead of `pem`.
    name: ""
    # Key in the ConfigMap.
    key: ca.crt
  secret:
    # Secret with such certificates, instead of `pem`.
    name: ""
    # Key in the Secret.
    key: ca.crt

proxy:
  # HTTP proxy for registries of cluster images, `http://HOST:PORT`. Hosts and API servers are always contacted directly.
  url: ""
  # Registries to contact without the proxy: hosts, domains (including subdomains) and networks.
  noProxy: []
  secret:
    # Secret with the proxy's URL, instead of `url`. Use it if the URL contains a user and password.
    name: ""
    # Key in the Secret.
    key: proxy

argocd:
  # Namespace of Argo CD. Ready SealClusters with the label `sealcluster.io/argocd=true` are registered there as destinations. Grants the operator
  # access to the Secrets of that namespace. Empty: no registration.
  namespace: ""
  # Keys of the labels that are copied from a SealCluster to its cluster Secret, where ApplicationSets select by them. Whoever may edit a
  # SealCluster chooses their values.
  labels: []

ui:
  # Serve the live page, which shows SealClusters in a browser. Viewers sign in with a token of the management cluster, and see what it may list.
  enabled: false
  # Secret with the certificate of the page (`tls.crt` and `tls.key`). Required: viewers send tokens, so there is no page without TLS.
  tlsSecret: ""
  # Port of the page in the pod. Its Service has the port 443.
  port: 8443
  # Annotations of the Service.
  annotations: {}
  # Allowed clients of the page, as `from` of a NetworkPolicy. Empty: all.
  from: []

networkPolicy:
  # Allow only ingress to the port for probes and metrics, and to the live page.
  enabled: true
  # Allowed clients of the port for probes and metrics, as `from` of a NetworkPolicy. Empty: all.
  from: []
  # Allowed destinations of the operator, as `egress` of a NetworkPolicy: hosts (SSH and 6443), registries, the API server, DNS. Empty: all.
  egress: []

metrics:
  service:
    # Create a Service for the metrics.
    enabled: true
    # Annotations of the Service.
    annotations: {}
  serviceMonitor:
    # Create a ServiceMonitor for the Prometheus operator.
    enabled: false
    # Labels by which your Prometheus selects the ServiceMonitor.
    labels: {}
    # Scrape interval. Empty: the default of Prometheus.
    interval: ""
  podMonitor:
    # Create a PodMonitor, instead of a ServiceMonitor.
    enabled: false
    # Labels by which your Prometheus selects the PodMonitor.
    labels: {}
    # Scrape interval. Empty: the default of Prometheus.
    interval: ""
  prometheusRule:
    # Create a PrometheusRule with the alerts of docs/runbooks.md.
    enabled: false
    # Labels by which your Prometheus selects the PrometheusRule.
    labels: {}
    # URL at which you publish docs/runbooks.md. Each alert then links to its section. Empty: no links.
    runbookUrl: ""
    # Names of alerts to leave out.
    disabled: []
  dashboard:
    # Create a ConfigMap with a Grafana dashboard.
    enabled: false
    # Labels by which Grafana's sidecar finds the ConfigMap.
    labels:
      grafana_dashboard: "1"
    # Annotations of the ConfigMap, such as the folder.
    annotations: {}

# Resource requests and limits of the operator.
resources:
  requests:
    cpu: 100m
    memory: 192Mi
  limits:
    memory: 1Gi
# Priority class of the pod.
priorityClassName: ""
# Node selector of the pod. The image is for amd64 and arm64.
nodeSelector:
  kubernetes.io/os: linux
# Tolerations of the pod. Unless one of them covers that taint, the pod leaves an unreachable node after 30 s.
tolerations: []
# Affinity of the pod.
affinity: {}
# Annotations of the pod.
podAnnotations: {}
# Labels of the pod.
podLabels: {}
# Security context of the pod. The default meets the `restricted` Pod Security Standard.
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
