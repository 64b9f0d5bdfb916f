{{- with include "flymq.accountAnnotations" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "flymq.name" $ }}
  {{- include "flymq.metadata" $ | nindent 2 }}
  annotations:
    {{- . | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
