# Clients begin here, at any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "flymq.selector" . | nindent 4 }}
  ports:
    - name: kafka
      port: 9092
    - name: schemas
      port: 8081
---
# Gives each pod its host name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "flymq.name" . }}-nodes
  {{- include "flymq.metadata" . | nindent 2 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # A node becomes ready only after the others have reached it.
  publishNotReadyAddresses: true
  selector:
    {{- include "flymq.selector" . | nindent 4 }}
  ports:
    - name: kafka
      port: 9092
    - name: cluster
      port: 9093
    - name: metrics
      port: 9094
