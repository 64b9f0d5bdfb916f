apiVersion: 1
providers:
  - name: FlyMQ
    type: file
    options:
      path: /etc/grafana/flymq
