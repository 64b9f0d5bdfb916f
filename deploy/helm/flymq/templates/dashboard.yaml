{{- if .Values.dashboard.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flymq.name" . }}-dashboard
  {{- include "flymq.metadata" . | nindent 2 }}
    {{- with .Values.dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  {{- /* Only an import by hand fills in DS_PROMETHEUS. With its white space the file is too large for kubectl apply. */}}
  flymq.json: |
    {{ .Files.Get "files/flymq-dashboard.json" | replace "${DS_PROMETHEUS}" "default" | mustFromJson | toRawJson }}
{{- end }}
