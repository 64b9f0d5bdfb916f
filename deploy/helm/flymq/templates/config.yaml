apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
data:
  flymq.json: |
    {{- include "flymq.config" . | nindent 4 }}
