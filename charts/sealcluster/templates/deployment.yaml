{{- $replicated := include "sealcluster.replicated" . }}
{{- $selfManaged := include "sealcluster.selfManaged" . }}
{{- $store := .Values.contentStore.persistence }}
{{- if and $replicated $store.enabled (not (has "ReadWriteMany" $store.accessModes)) }}
{{- fail "operator.replicas: more than one replica needs a store that all can mount; set contentStore.persistence.accessModes to [ReadWriteMany], or disable contentStore.persistence" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "sealcluster.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "sealcluster.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  strategy:
    {{- if $replicated }}
    type: RollingUpdate
    rollingUpdate: # written out, so that a server-side apply of fewer replicas removes it
      {{- if $selfManaged }}
      maxSurge: 0 # there may be no further control-plane host
      maxUnavailable: 1
      {{- else }}
      maxSurge: 1
      maxUnavailable: 0
      {{- end }}
    {{- else }}
    # Stop the old operator before starting the new one: they do not share, and would fence each other.
    type: Recreate
    {{- end }}
  revisionHistoryLimit: 3
  selector:
    matchLabels: {{- include "sealcluster.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "sealcluster.selector" . | nindent 8 }}
        app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
        {{- with .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: operator
        {{- if $selfManaged }}
        sealcluster.io/self-managed: {{ if $replicated }}replicated{{ else }}alone{{ end }}
        {{- end }}
        {{- with .Values.extraCA.pem }}
        checksum/extra-ca: {{ sha256sum . }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "sealcluster.serviceAccount" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.operator.exitSeconds 10 }}
      {{- with .Values.priorityClassName | default (ternary "system-cluster-critical" "" (ne $selfManaged "")) }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 6 }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
      - name: operator
        image: {{ include "sealcluster.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        securityContext: {{- toYaml .Values.securityContext | nindent 10 }}
        env: {{- include "sealcluster.env" . | nindent 8 }}
        ports:
        - name: http
          containerPort: {{ include "sealcluster.listenPort" . }}
          protocol: TCP
        {{- if (.Values.ui).enabled }}
        - name: ui
          containerPort: {{ .Values.ui.port }}
          protocol: TCP
        {{- end }}
        {{- /* Python compiles its sources while the store is empty. That can take minutes on a control-plane host that has just booted. */}}
        startupProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 2
          timeoutSeconds: 5
          failureThreshold: {{ if $selfManaged }}240{{ else }}60{{ end }}
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 5
          timeoutSeconds: 5
        {{- with .Values.resources }}
        resources: {{- toYaml . | nindent 10 }}
        {{- end }}
        volumeMounts: {{- include "sealcluster.mounts" . | nindent 8 }}
      volumes: {{- include "sealcluster.volumes" . | nindent 6 }}
      {{- if $selfManaged }}
      {{- include "sealcluster.placement" . | nindent 6 }}
      {{- else }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations: {{- include "sealcluster.tolerations" . | nindent 6 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $replicated }}
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- include "sealcluster.selector" . | nindent 12 }}
        matchLabelKeys: [pod-template-hash]
      {{- end }}
