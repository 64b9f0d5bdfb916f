# Each alert firing, and not firing, on series made up for it: promtool test rules alerts.test.yml
rule_files:
  - recording.rules.yml
  - alerts.rules.yml

evaluation_interval: 1m
# Alerts on what is recorded see this round's numbers.
group_eval_order:
  - flymq-messages
  - flymq-latency
  - flymq-requests
  - flymq-groups
  - flymq-habits
  - flymq-storage
  - flymq-broker-alerts
  - flymq-consumer-alerts
  - flymq-storage-alerts
  - flymq-partition-alerts
  - flymq-tiering-alerts
  - flymq-security-alerts

tests:
  # FlyMQBrokerDown: a broker that stops answering, and one that answers.
  - interval: 1m
    input_series:
      - series: 'up{job="flymq", instance="a:9094"}'
        values: '1x5 0x10'
      - series: 'up{job="flymq", instance="b:9094"}'
        values: '1x15'
      - series: 'up{job="other", instance="c:80"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 5m
        alertname: FlyMQBrokerDown
        exp_alerts: []
      - eval_time: 8m
        alertname: FlyMQBrokerDown
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 does not answer"
              description: "Its metrics could not be read for a minute. Runbook: see whether the process runs and what its last log lines say; a broker that serves clients but not metrics has logged that the metrics port was taken."
              runbook_url: "/user/runbooks.md#flymqbrokerdown"

  # FlyMQNotScraped: no target in the job.
  - interval: 1m
    input_series:
      - series: 'up{job="other", instance="c:80"}'
        values: '1x15'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQNotScraped
        exp_alerts: []
      - eval_time: 6m
        alertname: FlyMQNotScraped
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq }
            exp_annotations:
              summary: "Prometheus scrapes no FlyMQ broker"
              description: "There is no target in the job flymq, so that no other alert can fire. Runbook: compare scrape_configs with the brokers there are."
              runbook_url: "/user/runbooks.md#flymqnotscraped"

  # FlyMQNotScraped: a target in the job, though it is down.
  - interval: 1m
    input_series:
      - series: 'up{job="flymq", instance="a:9094"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQNotScraped
        exp_alerts: []

  # FlyMQBrokerRestarts: three restarts in half an hour; one on the other broker.
  - interval: 1m
    input_series:
      - series: 'flymq_server_uptime_seconds{job="flymq", instance="a:9094"}'
        values: '0+60x10 5+60x5 5+60x5 5+60x20'
      - series: 'flymq_server_uptime_seconds{job="flymq", instance="b:9094"}'
        values: '0+60x20 5+60x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQBrokerRestarts
        exp_alerts: []
      - eval_time: 24m
        alertname: FlyMQBrokerRestarts
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 restarted 3 times in 30 minutes"
              description: "Its uptime began again. Runbook: read the log lines before each start; memory that ran out is in the kernel's log and not in the broker's."
              runbook_url: "/user/runbooks.md#flymqbrokerrestarts"

  # FlyMQNoLeader: a node that loses its leader; another that follows one.
  - interval: 1m
    input_series:
      - series: 'flymq_cluster_leader_known{job="flymq", instance="a:9094"}'
        values: '1x5 0x10'
      - series: 'flymq_cluster_leader_known{job="flymq", instance="b:9094"}'
        values: '1x15'
      - series: 'flymq_cluster_leader{job="flymq", instance="b:9094", node_id="2"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 5m
        alertname: FlyMQNoLeader
        exp_alerts: []
      - eval_time: 8m
        alertname: FlyMQNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 knows no leader of the metadata quorum"
              description: "Topics cannot be created or changed without one. Runbook: see that a majority of the voters runs and reaches each other at metadata.listen."
              runbook_url: "/user/runbooks.md#flymqnoleader"

  # FlyMQLeaderElections: an election a minute; one on the other broker.
  - interval: 1m
    input_series:
      - series: 'flymq_raft_elections_total{job="flymq", instance="a:9094"}'
        values: '1x20 1+1x20'
      - series: 'flymq_raft_elections_total{job="flymq", instance="b:9094"}'
        values: '1x20 2x20'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQLeaderElections
        exp_alerts: []
      - eval_time: 40m
        alertname: FlyMQLeaderElections
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 has seen 15 elections in 15 minutes"
              description: "A quorum at rest elects nobody. Runbook: look for restarts, slow flushes (FlyMQSyncLatencyHigh) and a network that loses packets between the voters."
              runbook_url: "/user/runbooks.md#flymqleaderelections"

  # FlyMQNotReady: a disk that hangs; a broker that recovers; one that is well.
  - interval: 1m
    input_series:
      - series: 'flymq_health_ok{job="flymq", instance="a:9094", endpoint="ready"}'
        values: '1x5 0x15'
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="storage", reason="storage_silent"}'
        values: '0x5 1x15'
      - series: 'flymq_health_ok{job="flymq", instance="b:9094", endpoint="ready"}'
        values: '0x20'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="recovery", reason="recovering"}'
        values: '1x20'
      - series: 'flymq_health_ok{job="flymq", instance="c:9094", endpoint="ready"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 7m
        alertname: FlyMQNotReady
        exp_alerts: []
      - eval_time: 10m
        alertname: FlyMQNotReady
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", endpoint: ready }
            exp_annotations:
              summary: "FlyMQ at a:9094 is not ready for clients"
              description: "It runs, and does not serve as it should. Runbook: flymq_health_problem == 1 names the reason, and GET /health on the port of the health checks says it in a sentence; a start and a stop are no reason for this alert."
              runbook_url: "/user/runbooks.md#flymqnotready"

  # FlyMQNotReady: a disk that hangs for one minute in four; a broker that was restarted twice.
  - interval: 1m
    input_series:
      - series: 'flymq_health_ok{job="flymq", instance="a:9094", endpoint="ready"}'
        values: '1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1'
      - series: 'flymq_health_ok{job="flymq", instance="b:9094", endpoint="ready"}'
        values: '1x5 0 1x5 0 1x12'
      - series: 'flymq_server_uptime_seconds{job="flymq", instance="b:9094"}'
        values: '0+60x5 0+60x6 0+60x13'
    alert_rule_test:
      - eval_time: 8m
        alertname: FlyMQNotReady
        exp_alerts: []
      - eval_time: 17m
        alertname: FlyMQNotReady
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", endpoint: ready }
            exp_annotations:
              summary: "FlyMQ at a:9094 is not ready for clients"
              description: "It runs, and does not serve as it should. Runbook: flymq_health_problem == 1 names the reason, and GET /health on the port of the health checks says it in a sentence; a start and a stop are no reason for this alert."
              runbook_url: "/user/runbooks.md#flymqnotready"

  # FlyMQNotReady: a node that catches up after its start.
  - interval: 1m
    input_series:
      - series: 'flymq_health_ok{job="flymq", instance="a:9094", endpoint="ready"}'
        values: '0x20'
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="cluster", reason="catching_up"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQNotReady
        exp_alerts: []

  # FlyMQStartTakesLong: a recovery that does not end; one of ten minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="recovery", reason="recovering"}'
        values: '1x35'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="recovery", reason="recovering"}'
        values: '1x10 0x25'
    alert_rule_test:
      - eval_time: 9m
        alertname: FlyMQStartTakesLong
        exp_alerts: []
      - eval_time: 31m
        alertname: FlyMQStartTakesLong
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 is still starting"
              description: "It has not served its clients for half an hour. Runbook: GET /health on the port of the health checks says how far the recovery is; a restart would begin it again."
              runbook_url: "/user/runbooks.md#flymqstarttakeslong"

  # FlyMQUnhealthy: groups that cannot be loaded; a disk that is only slow; a full disk, which has an alert of its own.
  - interval: 1m
    input_series:
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="groups", reason="groups_unavailable"}'
        values: '0x5 1x15'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="storage", reason="storage_slow"}'
        values: '1x20'
      - series: 'flymq_health_problem{job="flymq", instance="c:9094", check="groups", reason="groups_unavailable"}'
        values: '1x20'
      - series: 'flymq_health_problem{job="flymq", instance="c:9094", check="storage", reason="storage_full"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 7m
        alertname: FlyMQUnhealthy
        exp_alerts: []
      - eval_time: 10m
        alertname: FlyMQUnhealthy
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", reason: groups_unavailable }
            exp_annotations:
              summary: "FlyMQ at a:9094 serves only a part of its clients: groups_unavailable"
              description: "It stays ready, because the others need it. Runbook: GET /health on the port of the health checks says what is wrong, and the broker's log says why."
              runbook_url: "/user/runbooks.md#flymqunhealthy"

  # FlyMQMemoryHigh: memory that stays high; a peak that the broker gives back.
  - interval: 1m
    input_series:
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="memory", reason="memory_high"}'
        values: '0x5 1x20'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="memory", reason="memory_high"}'
        values: '0x10 1x5 0x10'
    alert_rule_test:
      - eval_time: 14m
        alertname: FlyMQMemoryHigh
        exp_alerts: []
      - eval_time: 17m
        alertname: FlyMQMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 uses over 90 % of its memory"
              description: "It has given back what it could. At the limit the kernel ends it. Runbook: compare flymq_connection_memory_bytes, flymq_request_memory_bytes and flymq_storage_tail_memory_bytes with their limits; lower those, or give the broker more."
              runbook_url: "/user/runbooks.md#flymqmemoryhigh"

  # FlyMQGroupMemoryHigh: offsets that stay; members that leave again.
  - interval: 1m
    input_series:
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="groups", reason="group_memory_high"}'
        values: '0x5 1x10'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="groups", reason="group_memory_high"}'
        values: '0x8 1 0x6'
    alert_rule_test:
      - eval_time: 7m
        alertname: FlyMQGroupMemoryHigh
        exp_alerts: []
      - eval_time: 9m
        alertname: FlyMQGroupMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The groups of FlyMQ at a:9094 use over 90 % of their memory"
              description: "At the limit new groups cannot commit or join, and their consumers may skip records after a restart. Runbook: GET /health on the port of the health checks names the setting. Delete groups that are not needed, or raise it."
              runbook_url: "/user/runbooks.md#flymqgroupmemoryhigh"

  # FlyMQCanarySlow: every round is slow; one round now and then is.
  - interval: 1m
    input_series:
      - series: 'flymq_canary_seconds{job="flymq", instance="a:9094"}'
        values: '0.002x5 3x20'
      - series: 'flymq_canary_seconds{job="flymq", instance="b:9094"}'
        values: '0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002 3 3 0.002'
    alert_rule_test:
      - eval_time: 12m
        alertname: FlyMQCanarySlow
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQCanarySlow
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 takes 3s to write a record and read it back"
              description: "Clients wait as long, even if none is there to show it. Runbook: see the processor time and the flushes on the dashboard, and /debug/slow on the port of the health checks."
              runbook_url: "/user/runbooks.md#flymqcanaryslow"

  # FlyMQTransactionBlocksReaders: one transaction stays open; another producer commits every two minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_transaction_blocking_seconds{job="flymq", instance="a:9094", topic="orders", partition="0", producer_id="7", transactional_id="billing"}'
        values: '0+60x10'
      - series: 'flymq_transaction_blocking_seconds{job="flymq", instance="a:9094", topic="orders", partition="1", producer_id="8", transactional_id="slow"}'
        values: '60 120 60 120 60 120 60 120 60 120 60'
    alert_rule_test:
      - eval_time: 5m
        alertname: FlyMQTransactionBlocksReaders
        exp_alerts: []
      - eval_time: 8m
        alertname: FlyMQTransactionBlocksReaders
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", topic: orders, partition: "0", producer_id: "7", transactional_id: billing }
            exp_annotations:
              summary: "Producer 7 (billing) has had a transaction open in orders-0 for 8m 0s"
              description: "Readers of committed records wait for it. Runbook: find the producer with flymq-cli transactions or kafka-transactions.sh, and end it or abort its transaction."
              runbook_url: "/user/runbooks.md#flymqtransactionblocksreaders"

  # FlyMQTransactionMemoryHigh: idle ids that stay; a burst of open transactions.
  - interval: 1m
    input_series:
      - series: 'flymq_transaction_memory_bytes{job="flymq", instance="a:9094", use="ids"}'
        values: '700x5 850x10'
      - series: 'flymq_transaction_memory_limit_bytes{job="flymq", instance="a:9094", use="ids"}'
        values: '1000x16'
      - series: 'flymq_transaction_memory_bytes{job="flymq", instance="a:9094", use="open"}'
        values: '10x8 240 10x6'
      - series: 'flymq_transaction_memory_limit_bytes{job="flymq", instance="a:9094", use="open"}'
        values: '250x16'
    alert_rule_test:
      - eval_time: 7m
        alertname: FlyMQTransactionMemoryHigh
        exp_alerts: []
      - eval_time: 9m
        alertname: FlyMQTransactionMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", use: ids }
            exp_annotations:
              summary: "Transactions at a:9094 use 85% of their memory (ids)"
              description: "At the limit new transactional ids, or new transactions, have to wait. Runbook: raise transactions.memory_bytes, or lower transactions.id_expiration_ms so that idle ids are forgotten sooner."
              runbook_url: "/user/runbooks.md#flymqtransactionmemoryhigh"

  # FlyMQDeadLettersNotWritten: one group's letters stay; another's are caught on their way now and then.
  - interval: 1m
    input_series:
      - series: 'flymq_share_records{job="flymq", instance="a:9094", group="mails", state="dying"}'
        values: '0 3x10'
      - series: 'flymq_share_records{job="flymq", instance="a:9094", group="images", state="dying"}'
        values: '1 0 2 1 0 0 5 1 0 1 0'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQDeadLettersNotWritten
        exp_alerts: []
      - eval_time: 7m
        alertname: FlyMQDeadLettersNotWritten
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: mails, state: dying }
            exp_annotations:
              summary: "Dead letters of share group mails wait at a:9094"
              description: "Their records stay unfinished until then. Runbook: the broker's log has the reason. Create the dead-letter topic, and give it errors.deadletterqueue.group.enable=true."
              runbook_url: "/user/runbooks.md#flymqdeadlettersnotwritten"

  # FlyMQDeadJobs: one group's dead jobs stay; another's are redriven within minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_share_dead_jobs{job="flymq", instance="a:9094", group="mails", topic="mails"}'
        values: '0 3x10'
      - series: 'flymq_share_dead_jobs{job="flymq", instance="a:9094", group="images", topic="images"}'
        values: '1 1 1 0 0 2 2 0 0 0 0'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQDeadJobs
        exp_alerts: []
      - eval_time: 7m
        alertname: FlyMQDeadJobs
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: mails, topic: mails }
            exp_annotations:
              summary: "Share group mails has 3 dead jobs of mails"
              description: "They stay listed until somebody decides. Runbook: flymq-cli queues describe shows their reasons; mend the cause, then redrive or discard them."
              runbook_url: "/user/runbooks.md#flymqdeadjobs"

  # FlyMQJobsNearRetention: a job has waited six days of seven. Another topic keeps an hour, and its jobs are young. A third has old timestamps, and a fourth has ten days of thirty left.
  - interval: 1m
    input_series:
      - series: 'flymq_share_retention_headroom_seconds{job="flymq", instance="a:9094", group="mails", topic="mails"}'
        values: '82800x10'
      - series: 'flymq_share_oldest_job_age_seconds{job="flymq", instance="a:9094", group="mails", topic="mails"}'
        values: '522000x10'
      - series: 'flymq_share_retention_headroom_seconds{job="flymq", instance="a:9094", group="images", topic="images"}'
        values: '3300x10'
      - series: 'flymq_share_oldest_job_age_seconds{job="flymq", instance="a:9094", group="images", topic="images"}'
        values: '300x10'
      - series: 'flymq_share_retention_headroom_seconds{job="flymq", instance="a:9094", group="imports", topic="imports"}'
        values: '0x10'
      - series: 'flymq_share_oldest_job_age_seconds{job="flymq", instance="a:9094", group="imports", topic="imports"}'
        values: '5x10'
      - series: 'flymq_share_retention_headroom_seconds{job="flymq", instance="a:9094", group="reports", topic="reports"}'
        values: '864000x10'
      - series: 'flymq_share_oldest_job_age_seconds{job="flymq", instance="a:9094", group="reports", topic="reports"}'
        values: '1728000x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQJobsNearRetention
        exp_alerts: []
      - eval_time: 7m
        alertname: FlyMQJobsNearRetention
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: mails, topic: mails }
            exp_annotations:
              summary: "Retention deletes jobs of share group mails in mails in 23h 0m 0s"
              description: "The oldest job that is unfinished or dead has used more than half of its time. Runbook: raise retention.ms or retention.bytes of the topic, then start workers, or redrive or discard the dead jobs."
              runbook_url: "/user/runbooks.md#flymqjobsnearretention"

  # FlyMQConnectionsLeap: 200 connections where there were 50; another broker always has 200.
  - interval: 1m
    input_series:
      - series: 'flymq_server_connections_active{job="flymq", instance="a:9094"}'
        values: '50x80 200x20'
      - series: 'flymq_server_connections_active{job="flymq", instance="b:9094"}'
        values: '200x100'
    alert_rule_test:
      - eval_time: 80m
        alertname: FlyMQConnectionsLeap
        exp_alerts: []
      - eval_time: 88m
        alertname: FlyMQConnectionsLeap
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 has 200 connections, over three times the hour's average"
              description: "Most often a client that makes a new connection for each record, or a deployment that started twice. Runbook: count connections by peer address (ss -tn) and look at what that client changed."
              runbook_url: "/user/runbooks.md#flymqconnectionsleap"

  # FlyMQConnectionsLeap: thirty connections where there were five are no leap.
  - interval: 1m
    input_series:
      - series: 'flymq_server_connections_active{job="flymq", instance="a:9094"}'
        values: '5x80 30x20'
    alert_rule_test:
      - eval_time: 88m
        alertname: FlyMQConnectionsLeap
        exp_alerts: []

  # FlyMQProduceLatencyHigh: one produce in fifty takes over 250 ms.
  - interval: 1m
    input_series:
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="0.25"}'
        values: '0+98x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="1"}'
        values: '0+100x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 9m
        alertname: FlyMQProduceLatencyHigh
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQProduceLatencyHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The slowest 1 % of produces at a:9094 take over 625ms"
              description: "From a request's last byte to its answer, the flush included. Runbook: when the flushes are slow as well (FlyMQSyncLatencyHigh) it is the disk, otherwise see processor time and the size of requests."
              runbook_url: "/user/runbooks.md#flymqproducelatencyhigh"

  # FlyMQProduceLatencyHigh: one produce in a thousand does.
  - interval: 1m
    input_series:
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="0.25"}'
        values: '0+999x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="1"}'
        values: '0+1000x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="+Inf"}'
        values: '0+1000x60'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQProduceLatencyHigh
        exp_alerts: []

  # FlyMQProduceLatencyHigh: a broker at rest has no percentile.
  - interval: 1m
    input_series:
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="0.25"}'
        values: '0+0x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="1"}'
        values: '0+0x60'
      - series: 'flymq_produce_latency_seconds_bucket{job="flymq", instance="a:9094", topic="orders", le="+Inf"}'
        values: '0+0x60'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQProduceLatencyHigh
        exp_alerts: []

  # FlyMQFileHandlesNearLimit: sockets leak; another broker has as many as ever.
  - interval: 1m
    input_series:
      - series: 'flymq_process_open_fds{job="flymq", instance="a:9094"}'
        values: '500x10 900x20'
      - series: 'flymq_process_max_fds{job="flymq", instance="a:9094"}'
        values: '1000x30'
      - series: 'flymq_process_open_fds{job="flymq", instance="b:9094"}'
        values: '500x30'
      - series: 'flymq_process_max_fds{job="flymq", instance="b:9094"}'
        values: '1000x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQFileHandlesNearLimit
        exp_alerts: []
      - eval_time: 14m
        alertname: FlyMQFileHandlesNearLimit
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQFileHandlesNearLimit
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 has 90% of its file handles open"
              description: "At the limit it can neither take connections nor open segments. Runbook: raise LimitNOFILE (the broker takes the hard limit), and see whether connections or partitions have leapt."
              runbook_url: "/user/runbooks.md#flymqfilehandlesnearlimit"

  # FlyMQConnectionsRefused: clients are turned away for ten minutes; a limit that nobody meets.
  - interval: 1m
    input_series:
      - series: 'flymq_server_connections_refused_total{job="flymq", instance="a:9094", reason="max_connections"}'
        values: '0x10 1+1x20'
      - series: 'flymq_server_connections_refused_total{job="flymq", instance="a:9094", reason="max_connections_per_ip"}'
        values: '7x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQConnectionsRefused
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQConnectionsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", reason: max_connections }
            exp_annotations:
              summary: "FlyMQ at a:9094 refuses connections: max_connections"
              description: "Clients are turned away at network.max_connections. Runbook: count connections by peer address (ss -tn); raise the limit when they are all wanted."
              runbook_url: "/user/runbooks.md#flymqconnectionsrefused"

  # FlyMQThreadPoolStarved: a queue that stays, and one that is long for a moment each minute.
  - interval: 1m
    input_series:
      - series: 'flymq_runtime_thread_pool_queue_length{job="flymq", instance="a:9094"}'
        values: '0x10 200x20'
      - series: 'flymq_runtime_thread_pool_queue_length{job="flymq", instance="b:9094"}'
        values: '200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0 200 0'
    alert_rule_test:
      - eval_time: 12m
        alertname: FlyMQThreadPoolStarved
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQThreadPoolStarved
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "200 pieces of work wait for a thread at FlyMQ at a:9094"
              description: "The thread pool's queue has not been shorter for five minutes, so every request is late. Runbook: see processor time (flymq_process_cpu_seconds_total): all cores busy is too few cores, idle ones are a disk or something else that blocks."
              runbook_url: "/user/runbooks.md#flymqthreadpoolstarved"

  # FlyMQRequestErrors: one answer in ten is an error; another broker's are those of groups that rebalance.
  - interval: 1m
    input_series:
      - series: 'flymq_requests_total{job="flymq", instance="a:9094", api="Produce", version="12"}'
        values: '0+600x40'
      - series: 'flymq_request_errors_total{job="flymq", instance="a:9094", api="Produce", error="NOT_LEADER_OR_FOLLOWER"}'
        values: '0x10 60+60x30'
      - series: 'flymq_requests_total{job="flymq", instance="b:9094", api="JoinGroup", version="9"}'
        values: '0+600x40'
      - series: 'flymq_request_errors_total{job="flymq", instance="b:9094", api="JoinGroup", error="MEMBER_ID_REQUIRED"}'
        values: '0+300x40'
      - series: 'flymq_request_errors_total{job="flymq", instance="b:9094", api="Fetch", error="OFFSET_OUT_OF_RANGE"}'
        values: '0+6x40'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQRequestErrors
        exp_alerts: []
      - eval_time: 18m
        alertname: FlyMQRequestErrors
        exp_alerts: []
      - eval_time: 35m
        alertname: FlyMQRequestErrors
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 answers 0.10 errors per request"
              description: "More than one for twenty requests for ten minutes; what belongs to how groups work is left out. Runbook: sum by (api, error) (rate(flymq_request_errors_total[5m])) says which, and flymq_client_connections what kinds of clients there are."
              runbook_url: "/user/runbooks.md#flymqrequesterrors"

  # FlyMQSeriesLeftOut: topics grow over the bound; a page with room.
  - interval: 1m
    input_series:
      - series: 'flymq_metrics_series_left_out{job="flymq", instance="a:9094"}'
        values: '0x10 1500x30'
      - series: 'flymq_metrics_series_left_out{job="flymq", instance="b:9094"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQSeriesLeftOut
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQSeriesLeftOut
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQSeriesLeftOut
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 leaves 1.5k series off its page"
              description: "There is more than observability.metrics.max_series or max_bytes, so that alerts may miss what they watch. Runbook: raise them, turn observability.metrics.partition_detail off, or delete topics and groups that nobody needs."
              runbook_url: "/user/runbooks.md#flymqseriesleftout"

  # FlyMQSeriesRolledUp: three topics and two groups too many.
  - interval: 1m
    input_series:
      - series: 'flymq_metrics_rolled_up_topics{job="flymq", instance="a:9094"}'
        values: '0x10 3x30'
      - series: 'flymq_metrics_rolled_up_groups{job="flymq", instance="a:9094"}'
        values: '0x10 2x30'
      - series: 'flymq_metrics_rolled_up_topics{job="flymq", instance="b:9094"}'
        values: '0x40'
      - series: 'flymq_metrics_rolled_up_groups{job="flymq", instance="b:9094"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQSeriesRolledUp
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQSeriesRolledUp
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQSeriesRolledUp
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "5 topics and groups of FlyMQ at a:9094 have no series of their own"
              description: "They are counted together as <other>, and most alerts about groups do not see them. Runbook: raise observability.metrics.max_topics or max_groups and restart; many groups with made-up names are a client that makes a new one at each start."
              runbook_url: "/user/runbooks.md#flymqseriesrolledup"

  # FlyMQConsumerLagSecondsHigh: a group that falls behind; a replay that will soon be done; old timestamps that are read at once; an hourly job between two runs.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '0+30x90'
      - series: 'flymq_consumer_group_catch_up_seconds{job="flymq", instance="a:9094", group="readers", topic="orders"}'
        values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '5x90'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="replay", topic="orders", partition="0"}'
        values: '86400-1500x55'
      - series: 'flymq_consumer_group_catch_up_seconds{job="flymq", instance="a:9094", group="replay", topic="orders"}'
        values: '3300-60x55'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="replay"}'
        values: '5x55'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="devices", topic="orders", partition="0"}'
        values: '2x90'
      - series: 'flymq_consumer_group_catch_up_seconds{job="flymq", instance="a:9094", group="devices", topic="orders"}'
        values: '0x90'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="devices"}'
        values: '5x90'
      - series: 'flymq_consumer_group_lag_seconds{job="flymq", instance="a:9094", group="devices", topic="orders", partition="0"}'
        values: '86400x90'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="hourly", topic="orders", partition="0"}'
        values: '0+60x55 0x4 0+60x30'
      - series: 'flymq_consumer_group_catch_up_seconds{job="flymq", instance="a:9094", group="hourly", topic="orders"}'
        values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="hourly"}'
        values: '0+60x55 0x4 0+60x30'
    alert_rule_test:
      - eval_time: 30m
        alertname: FlyMQConsumerLagSecondsHigh
        exp_alerts: []
      - eval_time: 50m
        alertname: FlyMQConsumerLagSecondsHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers is 25m 0s behind on orders"
              description: "It commits, but its next record arrived over ten minutes ago, and it will not catch up within an hour. Runbook: see in the dashboard whether all partitions wait (add members, or make processing faster) or one (a hot key, or a record the consumer fails on)."
              runbook_url: "/user/runbooks.md#flymqconsumerlagsecondshigh"

  # FlyMQConsumerLagSecondsHigh: a slow group that commits every 12 minutes, and whose pace is not known, at a target with a further label; one look with kcat at a backlog; a replay that reads its partitions in turn.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", env="prod", topic="orders", partition="0"}'
        values: '0+30x50'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers", env="prod"}'
        values: '0+60x11 0+60x11 0+60x11 0+60x11 0+60x2'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers", env="prod"}'
        values: '1x50'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat", env="prod"}'
        values: '_x11 1 0x38'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="kcat", env="prod"}'
        values: '_x11 0+60x39'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="kcat", env="prod", topic="orders", partition="0"}'
        values: '_x11 900+60x39'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="replay", env="prod"}'
        values: '1x50'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="replay", env="prod"}'
        values: '5x50'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="replay", env="prod", topic="orders", partition="0"}'
        values: '3000+60x50'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="replay", env="prod", topic="orders", partition="0"}'
        values: '9000-150x50'
      - series: 'flymq_consumer_group_lag_trend{job="flymq", instance="a:9094", group="replay", env="prod", topic="orders"}'
        values: '-2.5x50'
    alert_rule_test:
      - eval_time: 30m
        alertname: FlyMQConsumerLagSecondsHigh
        exp_alerts: []
      - eval_time: 50m
        alertname: FlyMQConsumerLagSecondsHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers is 25m 0s behind on orders"
              description: "It commits, but its next record arrived over ten minutes ago, and it will not catch up within an hour. Runbook: see in the dashboard whether all partitions wait (add members, or make processing faster) or one (a hot key, or a record the consumer fails on)."
              runbook_url: "/user/runbooks.md#flymqconsumerlagsecondshigh"

  # FlyMQGroupStopped: a service that dies, and one that assigned itself; the same group at an unrelated broker; an hourly job; one look with kcat; a consumer that assigns itself and runs.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '2x69 0x109'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '5x69 0+60x109'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '1x69 0+60x109'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="assigned"}'
        values: '0x179'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="assigned"}'
        values: '5x69 0+60x109'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="assigned", topic="orders", partition="0"}'
        values: '1x69 0+60x109'
      - series: 'flymq_consumer_group_members{job="flymq", instance="b:9094", group="readers"}'
        values: '2x179'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="b:9094", group="readers"}'
        values: '5x179'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="b:9094", group="readers", topic="orders", partition="0"}'
        values: '1x179'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="hourly"}'
        values: '1x9 0x49 1x9 0x49 1x9 0x49'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="hourly"}'
        values: '5x9 0+60x49 5x9 0+60x49 5x9 0+60x49'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="hourly", topic="orders", partition="0"}'
        values: '0x9 0+60x49 0x9 0+60x49 0x9 0+60x49'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat"}'
        values: '1x2 0x176'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="kcat"}'
        values: '5x2 0+60x176'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '0x2 0+60x176'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="flink"}'
        values: '0x179'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="flink"}'
        values: '300x179'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="flink", topic="orders", partition="0"}'
        values: '300x179'
    alert_rule_test:
      - eval_time: 59m
        alertname: FlyMQGroupStopped
        exp_alerts: []
      - eval_time: 85m
        alertname: FlyMQGroupStopped
        exp_alerts: []
      - eval_time: 119m
        alertname: FlyMQGroupStopped
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers has stopped, and its next record has waited 49m 0s"
              description: "It read without a pause for at least an hour, and now has neither members nor commits. The alert ends after a day. Runbook: start its consumers; a group that is not needed any more is deleted, and this alert with it."
              runbook_url: "/user/runbooks.md#flymqgroupstopped"
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: assigned }
            exp_annotations:
              summary: "Group assigned has stopped, and its next record has waited 49m 0s"
              description: "It read without a pause for at least an hour, and now has neither members nor commits. The alert ends after a day. Runbook: start its consumers; a group that is not needed any more is deleted, and this alert with it."
              runbook_url: "/user/runbooks.md#flymqgroupstopped"

  # FlyMQGroupRebalancesOften: a rebalance each minute; a rolling restart of 12 consumers, which takes 12 minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_rebalances_total{job="flymq", instance="a:9094", group="readers"}'
        values: '1x20 1+1x50'
      - series: 'flymq_consumer_group_rebalances_total{job="flymq", instance="a:9094", group="rolled"}'
        values: '1x20 1+2x12 25x40'
    alert_rule_test:
      - eval_time: 35m
        alertname: FlyMQGroupRebalancesOften
        exp_alerts: []
      - eval_time: 45m
        alertname: FlyMQGroupRebalancesOften
        exp_alerts: []
      - eval_time: 60m
        alertname: FlyMQGroupRebalancesOften
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers rebalanced 10 times in 10 minutes"
              description: "Members have come and gone for half an hour, and read little in between. Runbook: look for consumers that restart or take longer than max.poll.interval.ms for what one poll gives them."
              runbook_url: "/user/runbooks.md#flymqgrouprebalancesoften"

  # FlyMQProduceStopped: ten records a second end; the same topic at an unrelated broker; an hourly job; a topic that never had any.
  - interval: 1m
    input_series:
      - series: 'flymq_messages_produced_total{job="flymq", instance="a:9094", topic="orders"}'
        values: '0+600x70 42000x110'
      - series: 'flymq_messages_produced_total{job="flymq", instance="b:9094", topic="orders"}'
        values: '0+600x180'
      - series: 'flymq_messages_produced_total{job="flymq", instance="a:9094", topic="hourly"}'
        values: '0+60000x9 600000x49 600000+60000x9 1200000x49 1200000+60000x9 1800000x49'
      - series: 'flymq_messages_produced_total{job="flymq", instance="a:9094", topic="idle"}'
        values: '0x180'
    alert_rule_test:
      - eval_time: 59m
        alertname: FlyMQProduceStopped
        exp_alerts: []
      - eval_time: 80m
        alertname: FlyMQProduceStopped
        exp_alerts: []
      - eval_time: 119m
        alertname: FlyMQProduceStopped
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", topic: orders }
            exp_annotations:
              summary: "Nothing is produced to orders any more"
              description: "It got records without a pause for at least an hour, and none for a quarter of an hour. The alert ends after a day. Runbook: see whether the producers run, reach the broker, and what errors they report."
              runbook_url: "/user/runbooks.md#flymqproducestopped"

  # FlyMQProduceStopped: a node that has led a partition for another, and has given it back.
  - interval: 1m
    input_series:
      - series: 'flymq_messages_produced_total{job="flymq", instance="a:9094", topic="orders"}'
        values: '0+600x80 48000x40'
      - series: 'flymq_topic_partitions{job="flymq", instance="a:9094", topic="orders"}'
        values: '1x80 0x40'
      - series: 'flymq_cluster_leader_known{job="flymq", instance="a:9094"}'
        values: '1x120'
    alert_rule_test:
      - eval_time: 115m
        alertname: FlyMQProduceStopped
        exp_alerts: []

  # FlyMQRetentionRisk: half an hour is left of a day; a topic that keeps an hour, of which its group is five minutes behind; days are left; old timestamps that are read at once; one look with kcat.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_retention_headroom_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '5400-60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '81000+60x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '1x60'
      - series: 'flymq_consumer_group_retention_headroom_seconds{job="flymq", instance="a:9094", group="short", topic="orders", partition="0"}'
        values: '3300x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="short", topic="orders", partition="0"}'
        values: '300x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="short"}'
        values: '1x60'
      - series: 'flymq_consumer_group_retention_headroom_seconds{job="flymq", instance="a:9094", group="others", topic="orders", partition="0"}'
        values: '200000-60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="others", topic="orders", partition="0"}'
        values: '404800+60x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="others"}'
        values: '1x60'
      - series: 'flymq_consumer_group_retention_headroom_seconds{job="flymq", instance="a:9094", group="devices", topic="orders", partition="0"}'
        values: '0x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="devices", topic="orders", partition="0"}'
        values: '3x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="devices"}'
        values: '1x60'
      - series: 'flymq_consumer_group_retention_headroom_seconds{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '5400-60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '81000+60x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat"}'
        values: '1x2 0x58'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQRetentionRisk
        exp_alerts: []
      - eval_time: 33m
        alertname: FlyMQRetentionRisk
        exp_alerts: []
      - eval_time: 60m
        alertname: FlyMQRetentionRisk
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers loses records of orders in 30m 0s"
              description: "Retention deletes the first record that the group has not read within the hour, and more than half of the time there was for it is over. Runbook: raise retention.ms or retention.bytes of the topic at once, then see why the group is behind."
              runbook_url: "/user/runbooks.md#flymqretentionrisk"

  # FlyMQGroupStuck: members that commit no more with records to read; a quiet topic whose first record has just come; a group without members.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '2x60'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '0+60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '0+60x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="quiet"}'
        values: '1x60'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="quiet"}'
        values: '0+60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="quiet", topic="orders", partition="0"}'
        values: '3x60'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="gone"}'
        values: '0x60'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="gone"}'
        values: '0+60x60'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="gone", topic="orders", partition="0"}'
        values: '0+60x60'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQGroupStuck
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQGroupStuck
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQGroupStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers has members and records to read, and has not committed for 30m 0s"
              description: "Its members send heartbeats and get nowhere. Runbook: look for one that hangs in processing or fails on the same record again and again; the worst partition is at the top of flymq_consumer_group_arrival_lag_seconds."
              runbook_url: "/user/runbooks.md#flymqgroupstuck"

  # FlyMQGroupStuck: a consumer that crashes on a record, and is a member for one minute in six.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers", env="prod"}'
        values: '1 0x4 1 0x4 1 0x4 1 0x4 1 0x4 1'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers", env="prod"}'
        values: '0+60x30'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", env="prod", topic="orders", partition="0"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQGroupStuck
        exp_alerts: []
      - eval_time: 28m
        alertname: FlyMQGroupStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers has members and records to read, and has not committed for 28m 0s"
              description: "Its members send heartbeats and get nowhere. Runbook: look for one that hangs in processing or fails on the same record again and again; the worst partition is at the top of flymq_consumer_group_arrival_lag_seconds."
              runbook_url: "/user/runbooks.md#flymqgroupstuck"

  # FlyMQGroupStuck: in a cluster, where b coordinates the group and a leads its partition.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_members{job="flymq", instance="b:9094", group="readers"}'
        values: '2x30'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="b:9094", group="readers"}'
        values: '0+60x30'
      - series: 'flymq_cluster_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '2x30'
      - series: 'flymq_cluster_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '0+60x30'
      - series: 'flymq_cluster_group_members{job="flymq", instance="b:9094", group="readers"}'
        values: '2x30'
      - series: 'flymq_cluster_group_last_commit_age_seconds{job="flymq", instance="b:9094", group="readers"}'
        values: '0+60x30'
      - series: 'flymq_consumer_group_arrival_lag_seconds{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQGroupStuck
        exp_alerts: []
      - eval_time: 28m
        alertname: FlyMQGroupStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers has members and records to read, and has not committed for 28m 0s"
              description: "Its members send heartbeats and get nowhere. Runbook: look for one that hangs in processing or fails on the same record again and again; the worst partition is at the top of flymq_consumer_group_arrival_lag_seconds."
              runbook_url: "/user/runbooks.md#flymqgroupstuck"

  # FlyMQGroupNeverCommitted: stuck from the first record; a group that has committed, and one that has nothing to read.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_uncommitted_partitions{job="flymq", instance="a:9094", group="readers"}'
        values: '3x60'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '_x10 40x50'
      - series: 'flymq_consumer_group_uncommitted_partitions{job="flymq", instance="a:9094", group="others"}'
        values: '1x60'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="others", topic="orders", partition="0"}'
        values: '40x60'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="others"}'
        values: '5x60'
      - series: 'flymq_consumer_group_uncommitted_partitions{job="flymq", instance="a:9094", group="idle"}'
        values: '3x60'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQGroupNeverCommitted
        exp_alerts: []
      - eval_time: 24m
        alertname: FlyMQGroupNeverCommitted
        exp_alerts: []
      - eval_time: 40m
        alertname: FlyMQGroupNeverCommitted
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "Group readers has records to read and has never committed"
              description: "It may be stuck from the first record: 3 of its partitions have no offset. Runbook: look for a consumer that fails on its first records, or has enable.auto.commit off and commits nothing; one that keeps its offsets elsewhere is to be left out of this rule."
              runbook_url: "/user/runbooks.md#flymqgroupnevercommitted"

  # FlyMQRecordsLost: a first loss and a second one in another partition; a group whose losses are old; one look with kcat.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_records_lost_total{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '_x80 500x100'
      - series: 'flymq_consumer_group_records_lost_total{job="flymq", instance="a:9094", group="others", topic="orders", partition="0"}'
        values: '500x180'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '1x180'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="others"}'
        values: '1x180'
      - series: 'flymq_consumer_group_records_lost_total{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '_x80 500x100'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat"}'
        values: '1x2 0x178'
    alert_rule_test:
      - eval_time: 79m
        alertname: FlyMQRecordsLost
        exp_alerts: []
      - eval_time: 90m
        alertname: FlyMQRecordsLost
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers has lost 500 records of orders"
              description: "They were deleted in the last hour, before the group had committed them, and its lag fell with them. Runbook: raise retention.ms or retention.bytes of the topic if the group is still behind, then send the records again from their source."
              runbook_url: "/user/runbooks.md#flymqrecordslost"
      - eval_time: 160m
        alertname: FlyMQRecordsLost
        exp_alerts: []

  # The same for a group that has lost records before.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_records_lost_total{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '500x100 900x30'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '1x180'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="others"}'
        values: '1x180'
      - series: 'flymq_consumer_group_records_lost_total{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '_x80 500x100'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat"}'
        values: '1x2 0x178'
    alert_rule_test:
      - eval_time: 99m
        alertname: FlyMQRecordsLost
        exp_alerts: []
      - eval_time: 120m
        alertname: FlyMQRecordsLost
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers has lost 400 records of orders"
              description: "They were deleted in the last hour, before the group had committed them, and its lag fell with them. Runbook: raise retention.ms or retention.bytes of the topic if the group is still behind, then send the records again from their source."
              runbook_url: "/user/runbooks.md#flymqrecordslost"

  # FlyMQOffsetBeyondEnd: one that stays, and one that was set right within minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_offset_beyond_end{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '_x10 15x20'
      - series: 'flymq_consumer_group_offset_beyond_end{job="flymq", instance="a:9094", group="others", topic="orders", partition="0"}'
        values: '_x10 15x2 _x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: FlyMQOffsetBeyondEnd
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQOffsetBeyondEnd
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers, topic: orders }
            exp_annotations:
              summary: "Group readers has an offset 15 records beyond the end of orders"
              description: "Its lag reads 0, and its consumer fails or begins anew by its auto.offset.reset. Runbook: see whether records were lost in a crash or the offset was set by hand; then stop the consumers and reset the group's offsets."
              runbook_url: "/user/runbooks.md#flymqoffsetbeyondend"

  # FlyMQOffsetsExpireSoon: a group that was used; one look with kcat; a group that has read everything; one that commits, where offsets are kept for an hour.
  - interval: 1m
    input_series:
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="readers"}'
        values: '1x40 0x50'
      - series: 'flymq_consumer_group_offsets_expire_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '_x41 7200-60x49'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="readers"}'
        values: '500000x90'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="readers", topic="orders", partition="0"}'
        values: '7x90'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="kcat"}'
        values: '1x2 0x88'
      - series: 'flymq_consumer_group_offsets_expire_seconds{job="flymq", instance="a:9094", group="kcat"}'
        values: '7200-60x90'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="kcat"}'
        values: '500000x90'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="kcat", topic="orders", partition="0"}'
        values: '7x90'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="done"}'
        values: '1x40 0x50'
      - series: 'flymq_consumer_group_offsets_expire_seconds{job="flymq", instance="a:9094", group="done"}'
        values: '7200-60x90'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="done"}'
        values: '500000x90'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="done", topic="orders", partition="0"}'
        values: '0x90'
      - series: 'flymq_consumer_group_members{job="flymq", instance="a:9094", group="flink"}'
        values: '0x90'
      - series: 'flymq_consumer_group_offsets_expire_seconds{job="flymq", instance="a:9094", group="flink"}'
        values: '3595x90'
      - series: 'flymq_consumer_group_last_commit_age_seconds{job="flymq", instance="a:9094", group="flink"}'
        values: '5x90'
      - series: 'flymq_consumer_group_lag{job="flymq", instance="a:9094", group="flink", topic="orders", partition="0"}'
        values: '7x90'
    alert_rule_test:
      - eval_time: 45m
        alertname: FlyMQOffsetsExpireSoon
        exp_alerts: []
      - eval_time: 61m
        alertname: FlyMQOffsetsExpireSoon
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", group: readers }
            exp_annotations:
              summary: "The offsets of group readers expire in 1h 40m 0s"
              description: "Its consumers would then begin anew by their auto.offset.reset, and skip or repeat records. Runbook: start them, or commit the offsets again with flymq-cli groups reset --shift 0; delete a group that is not needed any more."
              runbook_url: "/user/runbooks.md#flymqoffsetsexpiresoon"

  # FlyMQSyncLatencyHigh: one flush in fifty takes over 50 ms.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="0.05"}'
        values: '0+98x60'
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="1"}'
        values: '0+100x60'
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 9m
        alertname: FlyMQSyncLatencyHigh
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQSyncLatencyHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The slowest 1 % of flushes at a:9094 take over 525ms"
              description: "Every produce with acks=all waits for a flush. Runbook: see what else writes to that disk (iostat -x), and whether the volume has used up a limit on its operations."
              runbook_url: "/user/runbooks.md#flymqsynclatencyhigh"

  # FlyMQSyncLatencyHigh: one flush in a thousand does.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="0.05"}'
        values: '0+999x60'
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="1"}'
        values: '0+1000x60'
      - series: 'flymq_storage_sync_latency_seconds_bucket{job="flymq", instance="a:9094", le="+Inf"}'
        values: '0+1000x60'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQSyncLatencyHigh
        exp_alerts: []

  # FlyMQFlushStuck: a flush that hangs; one that is done within the second.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_unflushed_age_seconds{job="flymq", instance="a:9094"}'
        values: '0x10 0+60x10'
      - series: 'flymq_storage_unflushed_age_seconds{job="flymq", instance="b:9094"}'
        values: '0.4x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQFlushStuck
        exp_alerts: []
      - eval_time: 12m
        alertname: FlyMQFlushStuck
        exp_alerts: []
      - eval_time: 15m
        alertname: FlyMQFlushStuck
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "A record has waited 4m 0s for its flush at FlyMQ at a:9094"
              description: "The disk does not answer, and while a flush hangs the latency of flushes says nothing of it. Producers with acks=all wait. Runbook: see the kernel's log and the volume's state; with storage.sync=interval it may be that storage.sync_interval_ms is longer than this."
              runbook_url: "/user/runbooks.md#flymqflushstuck"

  # FlyMQProducersWaitForMemory: a request a second waits; another broker's waited long ago.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_tail_memory_waits_total{job="flymq", instance="a:9094"}'
        values: '0x10 60+60x30'
      - series: 'flymq_storage_tail_memory_waits_total{job="flymq", instance="b:9094"}'
        values: '90x40'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQProducersWaitForMemory
        exp_alerts: []
      - eval_time: 19m
        alertname: FlyMQProducersWaitForMemory
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQProducersWaitForMemory
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "1.0 produce requests a second wait for memory at FlyMQ at a:9094"
              description: "More comes in than the settler moves into segments. Runbook: see what the disk does (iostat -x); raise storage.tail_memory_bytes only for load that comes in bursts."
              runbook_url: "/user/runbooks.md#flymqproducerswaitformemory"

  # FlyMQDiskLow: a disk that fills up; one with room.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="a:9094"}'
        values: '10100000000x10 9900000000x20'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="a:9094"}'
        values: '100000000000x30'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="b:9094"}'
        values: '50000000000x30'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="b:9094"}'
        values: '100000000000x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQDiskLow
        exp_alerts: []
      - eval_time: 14m
        alertname: FlyMQDiskLow
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The disk of FlyMQ at a:9094 has 9.9% left for clients"
              description: "Less than a tenth, flymq_storage_min_free_bytes left aside. Runbook: find the topics that are large (topic:flymq_topic_bytes:sum) and set retention.ms or retention.bytes, or make the volume larger; others may write to it too."
              runbook_url: "/user/runbooks.md#flymqdisklow"

  # FlyMQDiskAlmostFull: a disk that fills up; one with room.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="a:9094"}'
        values: '8x10 2x20'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="a:9094"}'
        values: '100x30'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="b:9094"}'
        values: '50x30'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="b:9094"}'
        values: '100x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQDiskAlmostFull
        exp_alerts: []
      - eval_time: 11m
        alertname: FlyMQDiskAlmostFull
        exp_alerts: []
      - eval_time: 13m
        alertname: FlyMQDiskAlmostFull
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The disk of FlyMQ at a:9094 has 2% left for clients"
              description: "The broker takes no more records when nothing is left but flymq_storage_min_free_bytes. Runbook: make the volume larger, or delete records: lower retention.ms of the largest topics and wait for storage.retention_check_interval_ms."
              runbook_url: "/user/runbooks.md#flymqdiskalmostfull"

  # FlyMQDiskFull: a broker that refuses records; one that has another problem.
  - interval: 1m
    input_series:
      - series: 'flymq_health_problem{job="flymq", instance="a:9094", check="storage", reason="storage_full"}'
        values: '0x5 1x15'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="storage", reason="storage_full"}'
        values: '0x20'
      - series: 'flymq_health_problem{job="flymq", instance="b:9094", check="storage", reason="storage_slow"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 6m
        alertname: FlyMQDiskFull
        exp_alerts: []
      - eval_time: 8m
        alertname: FlyMQDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 refuses records, because its disk is full"
              description: "Consumers are still served. Runbook: make the volume larger, or delete records: lower retention.ms of the largest topics and wait for storage.retention_check_interval_ms. Produces are accepted again by themselves."
              runbook_url: "/user/runbooks.md#flymqdiskfull"

  # FlyMQDiskFullSoon: 60 GB that become 1 GB less each minute; a disk that fills and is emptied by retention every ten minutes; one that is at rest.
  - interval: 1m
    input_series:
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="a:9094"}'
        values: '60000000000x30 59000000000-1000000000x59'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="b:9094"}'
        values: '60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9 60000000000-1000000000x9'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="c:9094"}'
        values: '1000000000x90'
    alert_rule_test:
      - eval_time: 30m
        alertname: FlyMQDiskFullSoon
        exp_alerts: []
      - eval_time: 75m
        alertname: FlyMQDiskFullSoon
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The disk of FlyMQ at a:9094 will be full in 15m 0s"
              description: "As it filled up in the last half hour, produces will be refused then. Runbook: find the topic that grows (topic:flymq_messages_bytes_produced:rate5m) and stop its producer or lower its retention.ms or retention.bytes, or make the volume larger."
              runbook_url: "/user/runbooks.md#flymqdiskfullsoon"

  # FlyMQDiskWillBeFull: 40 GB free that become 2 GB less each hour; one that fills more slowly, one that has more than half free.
  - interval: 5m
    input_series:
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="a:9094"}'
        values: '40000000000-166666666x100'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="a:9094"}'
        values: '100000000000x100'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="b:9094"}'
        values: '40000000000-16666666x100'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="b:9094"}'
        values: '100000000000x100'
      - series: 'flymq_storage_writable_bytes{job="flymq", instance="c:9094"}'
        values: '40000000000-166666666x100'
      - series: 'flymq_storage_disk_bytes{job="flymq", instance="c:9094"}'
        values: '50000000000x100'
    alert_rule_test:
      - eval_time: 30m
        alertname: FlyMQDiskWillBeFull
        exp_alerts: []
      - eval_time: 6h
        alertname: FlyMQDiskWillBeFull
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The disk of FlyMQ at a:9094 will be full within a day"
              description: "As it filled up in the last six hours, 18.63GiB are missing in a day. Runbook: find the topics that grow (topic:flymq_topic_bytes:sum) and set retention.ms or retention.bytes, or make the volume larger."
              runbook_url: "/user/runbooks.md#flymqdiskwillbefull"

  # FlyMQPartitionsOffline: two of them; a broker that is well.
  - interval: 1m
    input_series:
      - series: 'flymq_partitions_offline{job="flymq", instance="a:9094"}'
        values: '0x10 2x20'
      - series: 'flymq_partitions_offline{job="flymq", instance="b:9094"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQPartitionsOffline
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQPartitionsOffline
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "2 partitions of FlyMQ at a:9094 take no records"
              description: "Their log is damaged or cannot be opened, or they have no leader. Runbook: the broker's log names each of them and the reason; a store that failed is well again after a restart."
              runbook_url: "/user/runbooks.md#flymqpartitionsoffline"

  # FlyMQLogCannotBeCleaned: a log that fails for good; one whose cleaning fails for a few minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_cleaner_uncleanable_partitions{job="flymq", instance="a:9094"}'
        values: '0x10 2x30'
      - series: 'flymq_cleaner_uncleanable_partitions{job="flymq", instance="b:9094"}'
        values: '0x20 1x9 0x10'
    alert_rule_test:
      - eval_time: 20m
        alertname: FlyMQLogCannotBeCleaned
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQLogCannotBeCleaned
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 cannot compact 2 partitions"
              description: "They keep growing, and their other replicas keep all tombstones. Runbook: the broker's log names each of them and the reason, such as an open transaction, a full disk or a damaged batch."
              runbook_url: "/user/runbooks.md#flymqlogcannotbecleaned"

  # FlyMQPartitionsUnderMinIsr: two of them; a broker that is well.
  - interval: 1m
    input_series:
      - series: 'flymq_partitions_under_min_isr{job="flymq", instance="a:9094"}'
        values: '0x10 2x20'
      - series: 'flymq_partitions_under_min_isr{job="flymq", instance="b:9094"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQPartitionsUnderMinIsr
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQPartitionsUnderMinIsr
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "2 partitions of FlyMQ at a:9094 have too few replicas in sync"
              description: "Fewer than min.insync.replicas, so that producers with acks=all are refused. Runbook: see which brokers are down (FlyMQBrokerDown) or cannot keep up."
              runbook_url: "/user/runbooks.md#flymqpartitionsunderminisr"

  # FlyMQPartitionsUnderReplicated: two of them; a broker that is well.
  - interval: 1m
    input_series:
      - series: 'flymq_partitions_under_replicated{job="flymq", instance="a:9094"}'
        values: '0x10 2x20'
      - series: 'flymq_partitions_under_replicated{job="flymq", instance="b:9094"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQPartitionsUnderReplicated
        exp_alerts: []
      - eval_time: 15m
        alertname: FlyMQPartitionsUnderReplicated
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQPartitionsUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "2 partitions of FlyMQ at a:9094 lack replicas in sync"
              description: "The next broker that fails may take them offline. Runbook: see which brokers are down (FlyMQBrokerDown), restarted, or have slow disks."
              runbook_url: "/user/runbooks.md#flymqpartitionsunderreplicated"

  # FlyMQNodesAway: a node that stays away, as the leader and a follower see it; a restart in another cluster.
  - interval: 1m
    input_series:
      - series: 'flymq_cluster_nodes{job="flymq", instance="a:9094"}'
        values: '3x30'
      - series: 'flymq_cluster_nodes{job="flymq", instance="b:9094"}'
        values: '3x30'
      - series: 'flymq_cluster_nodes{job="flymq", instance="c:9094"}'
        values: '3x30'
      - series: 'flymq_cluster_nodes_active{job="flymq", instance="a:9094"}'
        values: '3x10 2x19'
      - series: 'flymq_cluster_nodes_active{job="flymq", instance="b:9094"}'
        values: '3x10 2x19'
      - series: 'flymq_cluster_nodes_active{job="flymq", instance="c:9094"}'
        values: '3x10 2x2 3x16'
      - series: 'flymq_cluster_leader{job="flymq", instance="a:9094", node_id="1"}'
        values: '1x30'
      - series: 'flymq_cluster_leader{job="flymq", instance="b:9094", node_id="2"}'
        values: '0x30'
      - series: 'flymq_cluster_leader{job="flymq", instance="c:9094", node_id="1"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 13m
        alertname: FlyMQNodesAway
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQNodesAway
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The cluster of FlyMQ at a:9094 lacks 1 of its nodes"
              description: "The controller has fenced them, or they were shut down. With two voters away the cluster stops. Runbook: GET /health on the port of the health checks names them; start them, or mend the network between the nodes."
              runbook_url: "/user/runbooks.md#flymqnodesaway"

  # FlyMQLeaderLacksRecords: one node keeps records from its leader; another is only out of sync.
  - interval: 1m
    input_series:
      - series: 'flymq_partitions_leader_lacks_records{job="flymq", instance="a:9094"}'
        values: '0x5 2x5'
      - series: 'flymq_partitions_leader_lacks_records{job="flymq", instance="b:9094"}'
        values: '0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQLeaderLacksRecords
        exp_alerts: []
      - eval_time: 7m
        alertname: FlyMQLeaderLacksRecords
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The leaders of 2 partitions lack committed records that FlyMQ at a:9094 has"
              description: "The replicas here keep those records and do not follow. Runbook: the log of this node names the partitions; stop their leader, so that a replica with the records leads."
              runbook_url: "/user/runbooks.md#flymqleaderlacksrecords"

  # FlyMQReplicaLagHigh: a slow follower that stays in sync; one that is out of sync and copies.
  - interval: 1m
    input_series:
      - series: 'flymq_replica_lag_seconds{job="flymq", instance="a:9094", replica="2"}'
        values: '0x5 8x20'
      - series: 'flymq_replica_partitions_out_of_sync{job="flymq", instance="a:9094", replica="2"}'
        values: '0x26'
      - series: 'flymq_replica_lag_seconds{job="flymq", instance="a:9094", replica="3"}'
        values: '600x26'
      - series: 'flymq_replica_partitions_out_of_sync{job="flymq", instance="a:9094", replica="3"}'
        values: '4x26'
    alert_rule_test:
      - eval_time: 12m
        alertname: FlyMQReplicaLagHigh
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQReplicaLagHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", replica: "2" }
            exp_annotations:
              summary: "Node 2 is 8s behind FlyMQ at a:9094"
              description: "It is still in sync, so producers with acks=all wait for it. Runbook: see that node's flushes (FlyMQSyncLatencyHigh) and processor time, and the network between the two."
              runbook_url: "/user/runbooks.md#flymqreplicalaghigh"

  # FlyMQMirrorStopped: a topic was created again at the source; another mirror is well.
  - interval: 1m
    input_series:
      - series: 'flymq_mirror_stopped_partitions{job="flymq", instance="a:9094", mirror="old"}'
        values: '0x5 2x10'
      - series: 'flymq_mirror_stopped_partitions{job="flymq", instance="a:9094", mirror="well"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 5m
        alertname: FlyMQMirrorStopped
        exp_alerts: []
      - eval_time: 10m
        alertname: FlyMQMirrorStopped
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", mirror: old }
            exp_annotations:
              summary: "2 partitions of the mirror old have stopped at a:9094"
              description: "They copy no more. Runbook: flymq-cli mirror status has the reason."
              runbook_url: "/user/runbooks.md#flymqmirrorstopped"

  # FlyMQMirrorSourceStillWritten: a producer was forgotten at one source; the other is switched off.
  - interval: 1m
    input_series:
      - series: 'flymq_mirror_uncopied_records{job="flymq", instance="a:9094", mirror="old"}'
        values: '0x5 40x10'
      - series: 'flymq_mirror_uncopied_records{job="flymq", instance="a:9094", mirror="gone"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 5m
        alertname: FlyMQMirrorSourceStillWritten
        exp_alerts: []
      - eval_time: 10m
        alertname: FlyMQMirrorSourceStillWritten
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094", mirror: old }
            exp_annotations:
              summary: "The source of the mirror old has 40 records that its promoted topics lack"
              description: "A producer may still write there. Runbook: flymq-cli mirror status names the topics."
              runbook_url: "/user/runbooks.md#flymqmirrorsourcestillwritten"

  # FlyMQMirrorFails: a source that stays away; one that restarts.
  - interval: 1m
    input_series:
      - series: 'flymq_mirror_problems{job="flymq", instance="a:9094", mirror="old"}'
        values: '3x20'
      - series: 'flymq_mirror_problems{job="flymq", instance="a:9094", mirror="restarted"}'
        values: '0x10 3x3 0x7'
    alert_rule_test:
      - eval_time: 9m
        alertname: FlyMQMirrorFails
        exp_alerts: []
      - eval_time: 14m
        alertname: FlyMQMirrorFails
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", mirror: old }
            exp_annotations:
              summary: "The mirror old at a:9094 cannot follow its source"
              description: "The copy gets older. Runbook: flymq-cli mirror status says what is in the way."
              runbook_url: "/user/runbooks.md#flymqmirrorfails"

  # FlyMQMirrorBehind: a throttle that is too low; a first copy that catches up; a paused mirror.
  - interval: 1m
    input_series:
      - series: 'flymq_mirror_lag_seconds{job="flymq", instance="a:9094", mirror="old", topic="orders"}'
        values: '0+30x30'
      - series: 'flymq_mirror_lag_records{job="flymq", instance="a:9094", mirror="old", topic="orders"}'
        values: '0+1000x30'
      - series: 'flymq_mirror_lag_seconds{job="flymq", instance="a:9094", mirror="old", topic="history"}'
        values: '86400-600x30'
      - series: 'flymq_mirror_lag_records{job="flymq", instance="a:9094", mirror="old", topic="history"}'
        values: '900000-1000x30'
      - series: 'flymq_mirror_lag_seconds{job="flymq", instance="a:9094", mirror="paused", topic="logs"}'
        values: '0+60x30'
      - series: 'flymq_mirror_paused{job="flymq", instance="a:9094", mirror="paused"}'
        values: '1x30'
      - series: 'flymq_mirror_problems{job="flymq", instance="a:9094", mirror="paused"}'
        values: '0x30'
      - series: 'flymq_mirror_paused{job="flymq", instance="a:9094", mirror="old"}'
        values: '0x30'
      - series: 'flymq_mirror_problems{job="flymq", instance="a:9094", mirror="old"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: FlyMQMirrorBehind
        exp_alerts: []
      - eval_time: 24m
        alertname: FlyMQMirrorBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", mirror: old, topic: orders }
            exp_annotations:
              summary: "The copy of orders at a:9094 is 12m 0s old"
              description: "The source takes records faster than the mirror old copies them. Runbook: see its throttle, the network and the disks."
              runbook_url: "/user/runbooks.md#flymqmirrorbehind"

  # FlyMQCertificateExpires: less than two weeks are left in the end; another certificate has two months.
  - interval: 5m
    input_series:
      - series: 'flymq_tls_certificate_expiry_timestamp_seconds{job="flymq", instance="a:9094"}'
        values: '1216800x80'
      - series: 'flymq_tls_certificate_expiry_timestamp_seconds{job="flymq", instance="b:9094"}'
        values: '5184000x80'
    alert_rule_test:
      - eval_time: 1h
        alertname: FlyMQCertificateExpires
        exp_alerts: []
      - eval_time: 2h30m
        alertname: FlyMQCertificateExpires
        exp_alerts: []
      - eval_time: 4h
        alertname: FlyMQCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "A certificate of FlyMQ at a:9094 expires in 13d 22h 0m 0s"
              description: "Less than two weeks are left. Runbook: renew it, and see why whatever renews it has not."
              runbook_url: "/user/runbooks.md#flymqcertificateexpires"

  # FlyMQCertificateExpiresToday: less than a day is left in the end; another certificate has three days.
  - interval: 5m
    input_series:
      - series: 'flymq_tls_certificate_expiry_timestamp_seconds{job="flymq", instance="a:9094"}'
        values: '93600x80'
      - series: 'flymq_tls_certificate_expiry_timestamp_seconds{job="flymq", instance="b:9094"}'
        values: '259200x80'
    alert_rule_test:
      - eval_time: 1h
        alertname: FlyMQCertificateExpiresToday
        exp_alerts: []
      - eval_time: 3h
        alertname: FlyMQCertificateExpiresToday
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "A certificate of FlyMQ at a:9094 expires in 23h 0m 0s"
              description: "When it has expired clients cannot connect any more. Runbook: renew it now."
              runbook_url: "/user/runbooks.md#flymqcertificateexpirestoday"

  # FlyMQBucketFails: an outage; a few requests that fail; a lost object, which has an alert of its own.
  - interval: 1m
    input_series:
      - series: 'flymq_tiering_failures_total{job="flymq", instance="a:9094", work="upload"}'
        values: '0+2x30'
      - series: 'flymq_tiering_failures_total{job="flymq", instance="b:9094", work="upload"}'
        values: '0x10 3x20'
      - series: 'flymq_tiering_failures_total{job="flymq", instance="c:9094", work="download"}'
        values: '0+2x30'
      - series: 'flymq_tiering_bad_objects_total{job="flymq", instance="c:9094"}'
        values: '0+2x30'
    alert_rule_test:
      - eval_time: 12m
        alertname: FlyMQBucketFails
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQBucketFails
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The bucket of FlyMQ at a:9094 fails"
              description: "Records stay on the disks, and old ones cannot be read. Runbook: the broker's log has the reason, and flymq config check tries the bucket."
              runbook_url: "/user/runbooks.md#flymqbucketfails"

  # FlyMQUploadsBehind: uploads that stand still; a quiet topic with a long tiering.max_lag_ms; a cluster whose tiering is stopped.
  - interval: 1m
    input_series:
      - series: 'flymq_tiering_upload_lag_seconds{job="flymq", instance="a:9094", topic="orders"}'
        values: '3600+60x30'
      - series: 'flymq_tiering_max_lag_seconds{job="flymq", instance="a:9094"}'
        values: '3600x30'
      - series: 'flymq_tiering_upload_lag_seconds{job="flymq", instance="b:9094", topic="orders"}'
        values: '3600+60x30'
      - series: 'flymq_tiering_max_lag_seconds{job="flymq", instance="b:9094"}'
        values: '86400x30'
      - series: 'flymq_tiering_upload_lag_seconds{job="flymq", instance="c:9094", topic="orders"}'
        values: '3600+60x30'
      - series: 'flymq_tiering_max_lag_seconds{job="flymq", instance="c:9094"}'
        values: '3600x30'
      - series: 'flymq_tiering_stranger{job="flymq", instance="c:9094"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 18m
        alertname: FlyMQUploadsBehind
        exp_alerts: []
      - eval_time: 25m
        alertname: FlyMQUploadsBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", topic: orders }
            exp_annotations:
              summary: "Records of orders at a:9094 have waited 1h 25m 0s for their upload"
              description: "They stay on the disks, and a restore from the bucket would lack them. Runbook: see whether the bucket fails, or is slower than the producers."
              runbook_url: "/user/runbooks.md#flymquploadsbehind"

  # FlyMQTieredObjectLost: an object that is gone; one that was mended long ago.
  - interval: 1m
    input_series:
      - series: 'flymq_tiering_bad_objects_total{job="flymq", instance="a:9094"}'
        values: '0x10 2x10'
      - series: 'flymq_tiering_bad_objects_total{job="flymq", instance="b:9094"}'
        values: '7x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: FlyMQTieredObjectLost
        exp_alerts: []
      - eval_time: 12m
        alertname: FlyMQTieredObjectLost
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 has found a missing or damaged object in its bucket"
              description: "The broker mends what it can. Runbook: the broker's log names the object; find out what has deleted or changed it."
              runbook_url: "/user/runbooks.md#flymqtieredobjectlost"

  # FlyMQBucketLacksRecords: a loss that stays; another node of that cluster; a loss that is mended in two minutes.
  - interval: 1m
    input_series:
      - series: 'flymq_tiering_lost_offsets{job="flymq", instance="a:9094"}'
        values: '0x5 300x10'
      - series: 'flymq_cluster_leader{job="flymq", instance="a:9094"}'
        values: '1x16'
      - series: 'flymq_tiering_lost_offsets{job="flymq", instance="b:9094"}'
        values: '0x5 300x10'
      - series: 'flymq_cluster_leader{job="flymq", instance="b:9094"}'
        values: '0x16'
      - series: 'flymq_tiering_lost_offsets{job="flymq", instance="c:9094"}'
        values: '0x5 300x1 0x8'
      - series: 'flymq_cluster_leader{job="flymq", instance="c:9094"}'
        values: '1x16'
    alert_rule_test:
      - eval_time: 7m
        alertname: FlyMQBucketLacksRecords
        exp_alerts: []
      - eval_time: 13m
        alertname: FlyMQBucketLacksRecords
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "The bucket of FlyMQ at a:9094 lacks 300 offsets"
              description: "Consumers stop at them, and a restore would lack them. Runbook: flymq-cli tiering status lists them; bring their objects back, or give them up."
              runbook_url: "/user/runbooks.md#flymqbucketlacksrecords"

  # FlyMQTieringStopped: the controller of a stopped cluster; another of its nodes; a cluster that works.
  - interval: 1m
    input_series:
      - series: 'flymq_tiering_stranger{job="flymq", instance="a:9094"}'
        values: '0x5 1x10'
      - series: 'flymq_cluster_leader{job="flymq", instance="a:9094"}'
        values: '1x15'
      - series: 'flymq_tiering_stranger{job="flymq", instance="b:9094"}'
        values: '0x5 1x10'
      - series: 'flymq_cluster_leader{job="flymq", instance="b:9094"}'
        values: '0x15'
      - series: 'flymq_tiering_stranger{job="flymq", instance="c:9094"}'
        values: '0x15'
      - series: 'flymq_cluster_leader{job="flymq", instance="c:9094"}'
        values: '1x15'
    alert_rule_test:
      - eval_time: 4m
        alertname: FlyMQTieringStopped
        exp_alerts: []
      - eval_time: 10m
        alertname: FlyMQTieringStopped
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "Another cluster's catalog stops the tiering of FlyMQ at a:9094"
              description: "Uploads and retention of tiered topics stop, so the disks fill up. Runbook: stop the other cluster, and see flymq-cli tiering adopt --dry-run."
              runbook_url: "/user/runbooks.md#flymqtieringstopped"

  # FlyMQLoginsFail: a program with an old password; a person who mistypes.
  - interval: 1m
    input_series:
      - series: 'flymq_authentications_total{job="flymq", instance="a:9094", result="failure"}'
        values: '0+60x30'
      - series: 'flymq_authentications_total{job="flymq", instance="b:9094", result="failure"}'
        values: '0x10 3x20'
    alert_rule_test:
      - eval_time: 14m
        alertname: FlyMQLoginsFail
        exp_alerts: []
      - eval_time: 20m
        alertname: FlyMQLoginsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: flymq, instance: "a:9094", result: failure }
            exp_annotations:
              summary: "1.0 logins a second fail at FlyMQ at a:9094"
              description: "A program has an old password, or somebody guesses. Runbook: flymq-cli audit query --type auth.failure names the users and addresses."
              runbook_url: "/user/runbooks.md#flymqloginsfail"

  # FlyMQAuditBroken: records that could not be written; a broker that failed long ago.
  - interval: 1m
    input_series:
      - series: 'flymq_audit_failures_total{job="flymq", instance="a:9094"}'
        values: '0x10 5x5 5x20'
      - series: 'flymq_audit_failures_total{job="flymq", instance="b:9094"}'
        values: '3x35'
    alert_rule_test:
      - eval_time: 10m
        alertname: FlyMQAuditBroken
        exp_alerts: []
      - eval_time: 30m
        alertname: FlyMQAuditBroken
        exp_alerts: []
      - eval_time: 12m
        alertname: FlyMQAuditBroken
        exp_alerts:
          - exp_labels: { severity: critical, job: flymq, instance: "a:9094" }
            exp_annotations:
              summary: "FlyMQ at a:9094 could not write its audit trail 5 times"
              description: "Administrative changes are refused meanwhile, unless audit.on_failure is continue. Runbook: see the broker's log for the reason, and whether the disk is full."
              runbook_url: "/user/runbooks.md#flymqauditbroken"
