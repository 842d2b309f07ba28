{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sealcluster.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "sealcluster.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
  - name: sealcluster
    rules:
    {{- $disabled := .disabled }}
    {{- $runbooks := .runbookUrl }}
    {{- range $rule := $.Files.Get "files/alerts.yaml" | fromYamlArray }}
    {{- if not (has $rule.alert $disabled) }}
    {{- if and $runbooks (ne (toString $runbooks) "docs/runbooks.md") }}
    {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" $runbooks (lower $rule.alert)) }}
    {{- end }}
    - {{- toYaml $rule | nindent 6 }}
    {{- end }}
    {{- end }}
  {{- if not (has "FormerPhaseNames" $disabled) }}
  # Repeats the durations of renamed phases under their former names, for queries that still use those.
  - name: sealcluster-former-phase-names
    rules:
    {{- range $former, $phase := $.Files.Get "files/former-phases.yaml" | fromYaml }}
    {{- range $series := list "bucket" "count" "sum" }}
    - record: sealcluster_phase_duration_seconds_{{ $series }}
      expr: sealcluster_phase_duration_seconds_{{ $series }}{phase="{{ $phase }}"}
      labels: {phase: {{ $former }}, deprecated: "true"}
    {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
