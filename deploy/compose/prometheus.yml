global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - flymq/recording.rules.yml
  - flymq/alerts.rules.yml

scrape_configs:
  - job_name: flymq
    static_configs:
      - targets: ["flymq-1:9094", "flymq-2:9094", "flymq-3:9094"]
