apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "flymq.selector" . | nindent 6 }}
