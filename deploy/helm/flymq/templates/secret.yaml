{{- if not .Values.existingSecret }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "flymq.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
  annotations:
    # The volumes outlast the release, and their admin has this password.
    helm.sh/resource-policy: keep
# Nodes with different secrets cannot talk to each other, so a rendering that has drawn a new one must fail.
immutable: true
data:
  cluster-secret: {{ get $kept "cluster-secret" | default (randAlphaNum 48 | b64enc) | quote }}
  admin-password: {{ get $kept "admin-password" | default (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
