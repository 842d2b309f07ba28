{{- define "sealcluster.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "sealcluster.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" }}
{{- else }}
{{- $name := include "sealcluster.name" . }}
{{- if contains $name .Release.Name }}
{{- .Release.Name | trunc 50 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" }}
{{- end }}
{{- end }}
{{- end }}

{{- define "sealcluster.selector" -}}
app.kubernetes.io/name: {{ include "sealcluster.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "sealcluster.labels" -}}
{{ include "sealcluster.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "sealcluster.serviceAccount" -}}
{{- if .Values.serviceAccount.create }}
{{- default (include "sealcluster.fullname" .) .Values.serviceAccount.name }}
{{- else }}
{{- default "default" .Values.serviceAccount.name }}
{{- end }}
{{- end }}

{{- define "sealcluster.image" -}}
{{- $image := .Values.image }}
{{- $name := required "image.repository: say where the operator's image is; make image builds it, push it to a registry of yours" $image.repository }}
{{- printf "%s:%s" $name (default .Chart.AppVersion $image.tag) }}
{{- with $image.digest }}@{{ . }}{{ end }}
{{- end }}

{{- /* Exactly the permissions that the operator uses in the management cluster. */}}
{{- define "sealcluster.rules" -}}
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
{{- end }}

{{- define "sealcluster.replicated" -}}
{{- if gt (int .Values.operator.replicas) 1 }}true{{ end }}
{{- end }}

{{- define "sealcluster.selfManaged" -}}
{{- if (.Values.selfManaged).enabled }}true{{ end }}
{{- end }}

{{- define "sealcluster.listenPort" -}}
{{- if include "sealcluster.selfManaged" . }}{{ .Values.selfManaged.listenPort }}{{ else }}{{ .Values.operator.listenPort }}{{ end }}
{{- end }}

{{- /* On control-plane hosts, and one pod on each at most, because they share the host's ports. */}}
{{- define "sealcluster.placement" -}}
hostNetwork: true
dnsPolicy: Default
nodeSelector: {{- toYaml (merge (dict "node-role.kubernetes.io/control-plane" "") .Values.nodeSelector) | nindent 2 }}
tolerations:
- {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
- {key: node-role.kubernetes.io/master, operator: Exists, effect: NoSchedule}
{{- if not (include "sealcluster.replicated" .) }}
# The only operator must also start on its own host while that is drained.
- {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}
{{- end }}
# A Node without a pod network is not Ready, and this pod repairs that.
- {key: node.kubernetes.io/not-ready, operator: Exists}
- {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 120}
{{- with .Values.tolerations }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- /* By default, a pod stays on a dead node for five minutes. A toleration of the user for that taint replaces ours. */}}
{{- define "sealcluster.tolerations" -}}
{{- $unreachable := "node.kubernetes.io/unreachable" }}
{{- $ours := list (dict "key" $unreachable "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 30) }}
{{- range .Values.tolerations }}
{{- if and (has (.key | default "") (list "" $unreachable)) (has (.effect | default "") (list "" "NoExecute")) }}
{{- $ours = list }}
{{- end }}
{{- end }}
{{- toYaml (concat (.Values.tolerations | default list) $ours) }}
{{- end }}

{{- define "sealcluster.hasExtraCA" -}}
{{- if or .Values.extraCA.pem .Values.extraCA.configMap.name .Values.extraCA.secret.name }}true{{ end }}
{{- end }}
