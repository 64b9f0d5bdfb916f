# Three nodes with Prometheus and Grafana, for this machine only. docs/install.md says how to start them.
name: flymq

x-node: &node
  image: flymq:0.2.0
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 45s
  mem_limit: 1g
  read_only: true
  cap_drop: [ALL]
  # Podman ignores the one in an OCI image.
  healthcheck:
    test: [CMD, /usr/bin/flymq, health]
    interval: 10s
    timeout: 5s
    start_period: 5m

x-settings: &settings
  FLYMQ_ADMIN_PASSWORD: ${FLYMQ_ADMIN_PASSWORD:?put a password into .env}
  FLYMQ_CLUSTER_SECRET: ${FLYMQ_CLUSTER_SECRET:?put 32 random characters or more into .env}
  FLYMQ_CLUSTER_NODES: 1=flymq-1:9093,2=flymq-2:9093,3=flymq-3:9093
  # Containers and programs of the host reach a node by different names, so each has a listener.
  FLYMQ_LISTENERS: clients=*:9092,host=*:19092
  FLYMQ_SECURITY_PROTOCOLS: clients=SASL_PLAINTEXT,host=SASL_PLAINTEXT
  FLYMQ_AUTHORIZATION_ENABLED: "true"
  FLYMQ_OBSERVABILITY_METRICS_LISTEN: "*:9094"
  FLYMQ_SECURITY_ALLOW_ANONYMOUS_MONITORING: "true"
  # For tiered storage, put these into .env. AWS needs the region, and any other store with S3's API the endpoint.
  # A folder (file://) needs one more volume, the same in all nodes.
  FLYMQ_TIERING_URL: ${FLYMQ_TIERING_URL:-}
  FLYMQ_TIERING_S3_BUCKET: ${FLYMQ_TIERING_S3_BUCKET:-}
  FLYMQ_TIERING_S3_REGION: ${FLYMQ_TIERING_S3_REGION:-}
  FLYMQ_TIERING_S3_ENDPOINT: ${FLYMQ_TIERING_S3_ENDPOINT:-}
  FLYMQ_TIERING_S3_ACCESS_KEY_ID: ${FLYMQ_TIERING_S3_ACCESS_KEY_ID:-}
  FLYMQ_TIERING_S3_SECRET_ACCESS_KEY: ${FLYMQ_TIERING_S3_SECRET_ACCESS_KEY:-}
  FLYMQ_TIERING_AZURE_ACCOUNT: ${FLYMQ_TIERING_AZURE_ACCOUNT:-}
  FLYMQ_TIERING_AZURE_ACCOUNT_KEY: ${FLYMQ_TIERING_AZURE_ACCOUNT_KEY:-}
  FLYMQ_TIERING_AZURE_SAS_TOKEN: ${FLYMQ_TIERING_AZURE_SAS_TOKEN:-}
  FLYMQ_TIERING_AZURE_ENDPOINT: ${FLYMQ_TIERING_AZURE_ENDPOINT:-}

services:
  flymq-1:
    <<: *node
    environment:
      <<: *settings
      FLYMQ_NODE_ID: "1"
      FLYMQ_ADVERTISED_LISTENERS: clients=flymq-1:9092,host=127.0.0.1:9092
    ports: ["127.0.0.1:9092:19092", "127.0.0.1:8080:8080", "127.0.0.1:8081:8081"]
    volumes: ["flymq-1:/var/lib/flymq"]

  flymq-2:
    <<: *node
    environment:
      <<: *settings
      FLYMQ_NODE_ID: "2"
      FLYMQ_ADVERTISED_LISTENERS: clients=flymq-2:9092,host=127.0.0.1:9192
    ports: ["127.0.0.1:9192:19092", "127.0.0.1:8180:8080", "127.0.0.1:8181:8081"]
    volumes: ["flymq-2:/var/lib/flymq"]

  flymq-3:
    <<: *node
    environment:
      <<: *settings
      FLYMQ_NODE_ID: "3"
      FLYMQ_ADVERTISED_LISTENERS: clients=flymq-3:9092,host=127.0.0.1:9292
    ports: ["127.0.0.1:9292:19092", "127.0.0.1:8280:8080", "127.0.0.1:8281:8081"]
    volumes: ["flymq-3:/var/lib/flymq"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../../examples/prometheus:/etc/prometheus/flymq:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${FLYMQ_ADMIN_PASSWORD}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/flymq/flymq-dashboard.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/datasources.yml:/etc/grafana/provisioning/datasources/flymq.yml:ro
      - ./grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/flymq.yml:ro
      - ../../examples/grafana:/etc/grafana/flymq:ro
      - grafana:/var/lib/grafana

volumes:
  flymq-1:
  flymq-2:
  flymq-3:
  prometheus:
  grafana:
