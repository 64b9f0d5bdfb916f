{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "flymq.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  # Alerts and dashboard look for the job flymq, and keep history by an instance that outlasts a restart.
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: metrics
      interval: 15s
      # Else the operator's label "endpoint" would displace that of flymq_health_ok.
      honorLabels: true
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_name, __meta_kubernetes_namespace]
          separator: "."
          targetLabel: instance
{{- end }}
