{{- if .Values.alerts.enabled }}
{{- $alerts := .Files.Get "files/alerts.rules.yml" }}
{{- with .Values.alerts.runbooksUrl }}
{{- $alerts = replace "{{ $externalURL }}/user/runbooks.md" . $alerts }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
    {{- with .Values.alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- concat (.Files.Get "files/recording.rules.yml" | fromYaml).groups (fromYaml $alerts).groups | toYaml | nindent 4 }}
{{- end }}
