# What FlyMQ's metrics can tell of trouble. Thresholds are beginnings: set them to what is normal for you.
#   critical: clients are without service, or records are about to be lost; warning: somebody should look today.
# A broker that is not ready has one alert, FlyMQNotReady. Alerts about what follows from that are silent meanwhile.
# Each alert has a paragraph in docs/runbooks.md. With --web.user-assets=docs Prometheus serves that page, and runbook_url leads there.
# alerts.test.yml shows each of them firing and not firing: promtool test rules alerts.test.yml
groups:
  - name: flymq-broker-alerts
    rules:
      - alert: FlyMQBrokerDown
        expr: up{job="flymq"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} does not answer"
          description: "Its metrics could not be read for a minute. Runbook: see whether the process runs and what its last log lines say; a broker that serves clients but not metrics has logged that the metrics port was taken."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqbrokerdown"

      - alert: FlyMQNotScraped
        expr: absent(up{job="flymq"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus scrapes no FlyMQ broker"
          description: "There is no target in the job flymq, so that no other alert can fire. Runbook: compare scrape_configs with the brokers there are."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqnotscraped"

      - alert: FlyMQBrokerRestarts
        expr: resets(flymq_server_uptime_seconds{job="flymq"}[30m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} restarted {{ $value }} times in 30 minutes"
          description: "Its uptime began again. Runbook: read the log lines before each start; memory that ran out is in the kernel's log and not in the broker's."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqbrokerrestarts"

      - alert: FlyMQNoLeader
        expr: max by (job, instance) (flymq_cluster_leader_known{job="flymq"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} knows no leader of the metadata quorum"
          description: "Topics cannot be created or changed without one. Runbook: see that a majority of the voters runs and reaches each other at metadata.listen."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqnoleader"

      - alert: FlyMQLeaderElections
        expr: increase(flymq_raft_elections_total{job="flymq"}[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} has seen {{ printf `%.0f` $value }} elections in 15 minutes"
          description: "A quorum at rest elects nobody. Runbook: look for restarts, slow flushes (FlyMQSyncLatencyHigh) and a network that loses packets between the voters."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqleaderelections"

      # The second half is for a broker that is ready and not ready by turns.
      - alert: FlyMQNotReady
        expr: |
          (
            flymq_health_ok{job="flymq", endpoint="ready"} == 0
              unless on (job, instance) flymq_health_problem{job="flymq", reason=~"starting|recovering|catching_up|draining|no_leader"} == 1
          ) or (
            changes(flymq_health_ok{job="flymq", endpoint="ready"}[15m]) >= 4
              unless on (job, instance) resets(flymq_server_uptime_seconds{job="flymq"}[20m]) > 0
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} is not ready for clients"
          description: "It runs, and does not serve as it should. Runbook: flymq_health_problem == 1 names the reason, and GET /health on the port of the health checks says it in a sentence; a start and a stop are no reason for this alert."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqnotready"

      - alert: FlyMQStartTakesLong
        expr: max by (job, instance) (flymq_health_problem{job="flymq", reason=~"starting|recovering"}) == 1
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} is still starting"
          description: "It has not served its clients for half an hour. Runbook: GET /health on the port of the health checks says how far the recovery is; a restart would begin it again."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqstarttakeslong"

      - alert: FlyMQUnhealthy
        expr: |
          max by (job, instance, reason) (flymq_health_problem{job="flymq", reason=~"storage_failed|groups_unavailable"}) == 1
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
            unless on (job, instance) flymq_health_problem{job="flymq", reason="storage_full"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} serves only a part of its clients: {{ $labels.reason }}"
          description: "It stays ready, because the others need it. Runbook: GET /health on the port of the health checks says what is wrong, and the broker's log says why."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqunhealthy"

      - alert: FlyMQMemoryHigh
        expr: max by (job, instance) (flymq_health_problem{job="flymq", reason="memory_high"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} uses over 90 % of its memory"
          description: "It has given back what it could. At the limit the kernel ends it. Runbook: compare flymq_connection_memory_bytes, flymq_request_memory_bytes and flymq_storage_tail_memory_bytes with their limits; lower those, or give the broker more."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqmemoryhigh"

      - alert: FlyMQGroupMemoryHigh
        expr: max by (job, instance) (flymq_health_problem{job="flymq", reason="group_memory_high"}) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The groups of FlyMQ at {{ $labels.instance }} use over 90 % of their memory"
          description: "At the limit new groups cannot commit or join, and their consumers may skip records after a restart. Runbook: GET /health on the port of the health checks names the setting. Delete groups that are not needed, or raise it."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqgroupmemoryhigh"

      - alert: FlyMQCanarySlow
        expr: |
          min_over_time(flymq_canary_seconds{job="flymq"}[5m]) > 1
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
            unless on (job, instance) flymq_health_problem{job="flymq", reason="storage_full"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} takes {{ $value | humanizeDuration }} to write a record and read it back"
          description: "Clients wait as long, even if none is there to show it. Runbook: see the processor time and the flushes on the dashboard, and /debug/slow on the port of the health checks."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqcanaryslow"

      - alert: FlyMQTransactionBlocksReaders
        expr: flymq_transaction_blocking_seconds{job="flymq"} > 5 * 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Producer {{ $labels.producer_id }} ({{ $labels.transactional_id }}) has had a transaction open in {{ $labels.topic }}-{{ $labels.partition }} for {{ $value | humanizeDuration }}"
          description: "Readers of committed records wait for it. Runbook: find the producer with flymq-cli transactions or kafka-transactions.sh, and end it or abort its transaction."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqtransactionblocksreaders"

      - alert: FlyMQTransactionMemoryHigh
        expr: flymq_transaction_memory_bytes{job="flymq"} / flymq_transaction_memory_limit_bytes{job="flymq"} > 0.8
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Transactions at {{ $labels.instance }} use {{ $value | humanizePercentage }} of their memory ({{ $labels.use }})"
          description: "At the limit new transactional ids, or new transactions, have to wait. Runbook: raise transactions.memory_bytes, or lower transactions.id_expiration_ms so that idle ids are forgotten sooner."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqtransactionmemoryhigh"

      - alert: FlyMQDeadLettersNotWritten
        expr: flymq_share_records{job="flymq", state="dying"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Dead letters of share group {{ $labels.group }} wait at {{ $labels.instance }}"
          description: "Their records stay unfinished until then. Runbook: the broker's log has the reason. Create the dead-letter topic, and give it errors.deadletterqueue.group.enable=true."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdeadlettersnotwritten"

      - alert: FlyMQDeadJobs
        expr: flymq_share_dead_jobs{job="flymq"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Share group {{ $labels.group }} has {{ $value | humanize }} dead jobs of {{ $labels.topic }}"
          description: "They stay listed until somebody decides. Runbook: flymq-cli queues describe shows their reasons; mend the cause, then redrive or discard them."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdeadjobs"

      # Also for a queue without workers, and for jobs that are delayed or dead, which are no lag.
      - alert: FlyMQJobsNearRetention
        expr: |
          flymq_share_retention_headroom_seconds{job="flymq"} < 24 * 60 * 60
            and flymq_share_retention_headroom_seconds{job="flymq"} < flymq_share_oldest_job_age_seconds{job="flymq"}
            and flymq_share_oldest_job_age_seconds{job="flymq"} > 2 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Retention deletes jobs of share group {{ $labels.group }} in {{ $labels.topic }} in {{ $value | humanizeDuration }}"
          description: "The oldest job that is unfinished or dead has used more than half of its time. Runbook: raise retention.ms or retention.bytes of the topic, then start workers, or redrive or discard the dead jobs."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqjobsnearretention"

      - alert: FlyMQConnectionsLeap
        expr: |
          flymq_server_connections_active{job="flymq"} > 100
            and flymq_server_connections_active{job="flymq"} > 3 * avg_over_time(flymq_server_connections_active{job="flymq"}[1h] offset 10m)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} has {{ $value | humanize }} connections, over three times the hour's average"
          description: "Most often a client that makes a new connection for each record, or a deployment that started twice. Runbook: count connections by peer address (ss -tn) and look at what that client changed."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqconnectionsleap"

      - alert: FlyMQProduceLatencyHigh
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(flymq_produce_latency_seconds_bucket{job="flymq"}[5m]))) > 0.5
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The slowest 1 % of produces at {{ $labels.instance }} take over {{ $value | humanizeDuration }}"
          description: "From a request's last byte to its answer, the flush included. Runbook: when the flushes are slow as well (FlyMQSyncLatencyHigh) it is the disk, otherwise see processor time and the size of requests."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqproducelatencyhigh"

      - alert: FlyMQFileHandlesNearLimit
        expr: instance:flymq_process_open_fds:ratio{job="flymq"} > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} has {{ $value | humanizePercentage }} of its file handles open"
          description: "At the limit it can neither take connections nor open segments. Runbook: raise LimitNOFILE (the broker takes the hard limit), and see whether connections or partitions have leapt."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqfilehandlesnearlimit"

      - alert: FlyMQConnectionsRefused
        expr: sum by (job, instance, reason) (increase(flymq_server_connections_refused_total{job="flymq"}[10m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} refuses connections: {{ $labels.reason }}"
          description: "Clients are turned away at network.{{ $labels.reason }}. Runbook: count connections by peer address (ss -tn); raise the limit when they are all wanted."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqconnectionsrefused"

      - alert: FlyMQThreadPoolStarved
        expr: min_over_time(flymq_runtime_thread_pool_queue_length{job="flymq"}[5m]) > 50
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} pieces of work wait for a thread at FlyMQ at {{ $labels.instance }}"
          description: "The thread pool's queue has not been shorter for five minutes, so every request is late. Runbook: see processor time (flymq_process_cpu_seconds_total): all cores busy is too few cores, idle ones are a disk or something else that blocks."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqthreadpoolstarved"

      # A full disk and an offline partition make errors too, and have alerts of their own.
      - alert: FlyMQRequestErrors
        expr: |
          instance:flymq_request_errors:ratio_rate5m{job="flymq"} > 0.05
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="health"} == 0
            unless on (job, instance) flymq_partitions_offline{job="flymq"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} answers {{ printf `%.2f` $value }} errors per request"
          description: "More than one for twenty requests for ten minutes; what belongs to how groups work is left out. Runbook: sum by (api, error) (rate(flymq_request_errors_total[5m])) says which, and flymq_client_connections what kinds of clients there are."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqrequesterrors"

      - alert: FlyMQSeriesLeftOut
        expr: flymq_metrics_series_left_out{job="flymq"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} leaves {{ $value | humanize }} series off its page"
          description: "There is more than observability.metrics.max_series or max_bytes, so that alerts may miss what they watch. Runbook: raise them, turn observability.metrics.partition_detail off, or delete topics and groups that nobody needs."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqseriesleftout"

      - alert: FlyMQSeriesRolledUp
        expr: sum by (job, instance) (flymq_metrics_rolled_up_topics{job="flymq"} + flymq_metrics_rolled_up_groups{job="flymq"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} topics and groups of FlyMQ at {{ $labels.instance }} have no series of their own"
          description: "They are counted together as <other>, and most alerts about groups do not see them. Runbook: raise observability.metrics.max_topics or max_groups and restart; many groups with made-up names are a client that makes a new one at each start."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqseriesrolledup"

  - name: flymq-consumer-alerts
    interval: 1m
    rules:
      # Ages count from the arrival at the broker, so old timestamps fool nobody. A group that replays a topic and will soon be done is left in peace.
      # A replay may read one partition after the other, so the trend of the whole topic counts too.
      - alert: FlyMQConsumerLagSecondsHigh
        expr: |
          group_topic:flymq_consumer_group_arrival_lag_seconds:max{job="flymq"} > 10 * 60
            and on (job, instance, group) group:flymq_consumer_group_last_commit_age_seconds:known{job="flymq"} < 20 * 60
            and on (job, instance, group) group:flymq_consumer_group_active:bool{job="flymq"}
            unless on (job, instance, group, topic) group_topic:flymq_consumer_group_lag:sum{job="flymq"}
              < on (job, instance, group, topic) -flymq_consumer_group_lag_trend{job="flymq"} * (60 * 60)
            unless on (job, instance, group, topic) flymq_consumer_group_catch_up_seconds{job="flymq"} <= 60 * 60
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
          description: "It commits, but its next record arrived over ten minutes ago, and it will not catch up within an hour. Runbook: see in the dashboard whether all partitions wait (add members, or make processing faster) or one (a hot key, or a record the consumer fails on)."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqconsumerlagsecondshigh"

      # A group that rested at this time yesterday is a nightly job.
      - alert: FlyMQGroupStopped
        expr: |
          group:flymq_consumer_group_arrival_lag_seconds:max{job="flymq"} > 10 * 60
            and on (job, instance, group) max_over_time(group:flymq_consumer_group_steady:bool{job="flymq"}[1d])
            unless on (job, instance, group) group:flymq_consumer_group_active:bool{job="flymq"}
            unless on (job, instance, group) (group:flymq_consumer_group_members:known{job="flymq"} offset 1d unless group:flymq_consumer_group_active:bool{job="flymq"} offset 1d)
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has stopped, and its next record has waited {{ $value | humanizeDuration }}"
          description: "It read without a pause for at least an hour, and now has neither members nor commits. The alert ends after a day. Runbook: start its consumers; a group that is not needed any more is deleted, and this alert with it."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqgroupstopped"

      # A rolling restart makes many rebalances too, and is over within twenty minutes.
      - alert: FlyMQGroupRebalancesOften
        expr: increase(flymq_consumer_group_rebalances_total{job="flymq"}[10m]) > 2
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} rebalanced {{ printf `%.0f` $value }} times in 10 minutes"
          description: "Members have come and gone for half an hour, and read little in between. Runbook: look for consumers that restart or take longer than max.poll.interval.ms for what one poll gives them."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqgrouprebalancesoften"

      # A node that has handed over partitions of the topic may rightly get no records.
      - alert: FlyMQProduceStopped
        expr: |
          max_over_time(topic:flymq_messages_produced:rate5m{job="flymq"}[10m]) == 0
            and max_over_time(topic:flymq_messages_produced_steady:bool{job="flymq"}[1d])
            unless topic:flymq_messages_produced:rate5m{job="flymq"} offset 1d == 0
            unless on (job, instance, topic) (
              flymq_topic_partitions{job="flymq"} < max_over_time(flymq_topic_partitions{job="flymq"}[1d])
                and on (job, instance) flymq_cluster_leader_known{job="flymq"}
            )
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="health"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Nothing is produced to {{ $labels.topic }} any more"
          description: "It got records without a pause for at least an hour, and none for a quarter of an hour. The alert ends after a day. Runbook: see whether the producers run, reach the broker, and what errors they report."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqproducestopped"

      # A record with an old timestamp has no headroom when it arrives. That is no risk for a group that reads it at once.
      - alert: FlyMQRetentionRisk
        expr: |
          min by (job, instance, group, topic) (
            flymq_consumer_group_retention_headroom_seconds{job="flymq"} < 60 * 60
              and flymq_consumer_group_retention_headroom_seconds{job="flymq"} < flymq_consumer_group_arrival_lag_seconds{job="flymq"}
              and flymq_consumer_group_arrival_lag_seconds{job="flymq"} > 2 * 60
          )
            and on (job, instance, group) group:flymq_consumer_group_used:bool{job="flymq"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} loses records of {{ $labels.topic }} in {{ $value | humanizeDuration }}"
          description: "Retention deletes the first record that the group has not read within the hour, and more than half of the time there was for it is over. Runbook: raise retention.ms or retention.bytes of the topic at once, then see why the group is behind."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqretentionrisk"

      # A consumer that crashes on a record and is restarted is a member only now and then.
      - alert: FlyMQGroupStuck
        expr: |
          max by (job, instance, group) (group:flymq_consumer_group_last_commit_age_seconds:known{job="flymq"}) > 15 * 60
            and group:flymq_consumer_group_arrival_lag_seconds:max{job="flymq"} > 10 * 60
            and on (job, instance, group) max_over_time(group:flymq_consumer_group_members:known{job="flymq"}[10m]) > 0
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has members and records to read, and has not committed for {{ $value | humanizeDuration }}"
          description: "Its members send heartbeats and get nowhere. Runbook: look for one that hangs in processing or fails on the same record again and again; the worst partition is at the top of flymq_consumer_group_arrival_lag_seconds."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqgroupstuck"

      - alert: FlyMQGroupNeverCommitted
        expr: |
          flymq_consumer_group_uncommitted_partitions{job="flymq"} > 0
            and on (job, instance, group) group:flymq_consumer_group_lag:sum{job="flymq"} > 0
            unless group:flymq_consumer_group_last_commit_age_seconds:known{job="flymq"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has records to read and has never committed"
          description: "It may be stuck from the first record: {{ $value | humanize }} of its partitions have no offset. Runbook: look for a consumer that fails on its first records, or has enable.auto.commit off and commits nothing; one that keeps its offsets elsewhere is to be left out of this rule."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqgroupnevercommitted"

      # A loss is told for an hour. A counter begins with its first loss, which increase() does not see.
      - alert: FlyMQRecordsLost
        expr: |
          sum by (job, instance, group, topic) (
            increase(flymq_consumer_group_records_lost_total{job="flymq"}[1h]) > 0
              or (flymq_consumer_group_records_lost_total{job="flymq"} unless flymq_consumer_group_records_lost_total{job="flymq"} offset 1h)
          )
            and on (job, instance, group) group:flymq_consumer_group_used:bool{job="flymq"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has lost {{ $value | humanize }} records of {{ $labels.topic }}"
          description: "They were deleted in the last hour, before the group had committed them, and its lag fell with them. Runbook: raise retention.ms or retention.bytes of the topic if the group is still behind, then send the records again from their source."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqrecordslost"

      - alert: FlyMQOffsetBeyondEnd
        expr: max by (job, instance, group, topic) (flymq_consumer_group_offset_beyond_end{job="flymq"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has an offset {{ $value | humanize }} records beyond the end of {{ $labels.topic }}"
          description: "Its lag reads 0, and its consumer fails or begins anew by its auto.offset.reset. Runbook: see whether records were lost in a crash or the offset was set by hand; then stop the consumers and reset the group's offsets."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqoffsetbeyondend"

      - alert: FlyMQOffsetsExpireSoon
        expr: |
          group:flymq_consumer_group_offsets_expire_seconds:known{job="flymq"} < 24 * 60 * 60
            and group:flymq_consumer_group_offsets_expire_seconds:known{job="flymq"} < group:flymq_consumer_group_last_commit_age_seconds:known{job="flymq"}
            and on (job, instance, group) group:flymq_consumer_group_lag:sum{job="flymq"} > 0
            and on (job, instance, group) group:flymq_consumer_group_used:bool{job="flymq"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The offsets of group {{ $labels.group }} expire in {{ $value | humanizeDuration }}"
          description: "Its consumers would then begin anew by their auto.offset.reset, and skip or repeat records. Runbook: start them, or commit the offsets again with flymq-cli groups reset --shift 0; delete a group that is not needed any more."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqoffsetsexpiresoon"

  - name: flymq-storage-alerts
    rules:
      - alert: FlyMQSyncLatencyHigh
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(flymq_storage_sync_latency_seconds_bucket{job="flymq"}[5m]))) > 0.1
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The slowest 1 % of flushes at {{ $labels.instance }} take over {{ $value | humanizeDuration }}"
          description: "Every produce with acks=all waits for a flush. Runbook: see what else writes to that disk (iostat -x), and whether the volume has used up a limit on its operations."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqsynclatencyhigh"

      - alert: FlyMQFlushStuck
        expr: |
          flymq_storage_unflushed_age_seconds{job="flymq"} > 30
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A record has waited {{ $value | humanizeDuration }} for its flush at FlyMQ at {{ $labels.instance }}"
          description: "The disk does not answer, and while a flush hangs the latency of flushes says nothing of it. Producers with acks=all wait. Runbook: see the kernel's log and the volume's state; with storage.sync=interval it may be that storage.sync_interval_ms is longer than this."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqflushstuck"

      - alert: FlyMQProducersWaitForMemory
        expr: |
          rate(flymq_storage_tail_memory_waits_total{job="flymq"}[5m]) > 0
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ printf `%.1f` $value }} produce requests a second wait for memory at FlyMQ at {{ $labels.instance }}"
          description: "More comes in than the settler moves into segments. Runbook: see what the disk does (iostat -x); raise storage.tail_memory_bytes only for load that comes in bursts."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqproducerswaitformemory"

      # Of the alerts about free space only the most urgent one fires.
      - alert: FlyMQDiskLow
        expr: |
          instance:flymq_storage_writable:ratio{job="flymq"} < 0.1 >= 0.03
            unless instance:flymq_storage_writable:seconds_left{job="flymq"} < 60 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of FlyMQ at {{ $labels.instance }} has {{ $value | humanizePercentage }} left for clients"
          description: "Less than a tenth, flymq_storage_min_free_bytes left aside. Runbook: find the topics that are large (topic:flymq_topic_bytes:sum) and set retention.ms or retention.bytes, or make the volume larger; others may write to it too."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdisklow"

      - alert: FlyMQDiskAlmostFull
        expr: |
          instance:flymq_storage_writable:ratio{job="flymq"} < 0.03
            unless on (job, instance) flymq_health_problem{job="flymq", reason="storage_full"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of FlyMQ at {{ $labels.instance }} has {{ $value | humanizePercentage }} left for clients"
          description: "The broker takes no more records when nothing is left but flymq_storage_min_free_bytes. Runbook: make the volume larger, or delete records: lower retention.ms of the largest topics and wait for storage.retention_check_interval_ms."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdiskalmostfull"

      - alert: FlyMQDiskFull
        expr: max by (job, instance) (flymq_health_problem{job="flymq", reason="storage_full"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} refuses records, because its disk is full"
          description: "Consumers are still served. Runbook: make the volume larger, or delete records: lower retention.ms of the largest topics and wait for storage.retention_check_interval_ms. Produces are accepted again by themselves."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdiskfull"

      - alert: FlyMQDiskFullSoon
        expr: |
          instance:flymq_storage_writable:seconds_left{job="flymq"} < 60 * 60
            unless instance:flymq_storage_writable:ratio{job="flymq"} < 0.03
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The disk of FlyMQ at {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: "As it filled up in the last half hour, produces will be refused then. Runbook: find the topic that grows (topic:flymq_messages_bytes_produced:rate5m) and stop its producer or lower its retention.ms or retention.bytes, or make the volume larger."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdiskfullsoon"

      - alert: FlyMQDiskWillBeFull
        expr: |
          -predict_linear(flymq_storage_writable_bytes{job="flymq"}[6h], 24 * 60 * 60) > 0
            and instance:flymq_storage_writable:ratio{job="flymq"} < 0.5 >= 0.1
            unless instance:flymq_storage_writable:seconds_left{job="flymq"} < 60 * 60
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The disk of FlyMQ at {{ $labels.instance }} will be full within a day"
          description: "As it filled up in the last six hours, {{ $value | humanize1024 }}B are missing in a day. Runbook: find the topics that grow (topic:flymq_topic_bytes:sum) and set retention.ms or retention.bytes, or make the volume larger."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqdiskwillbefull"

  - name: flymq-partition-alerts
    rules:
      - alert: FlyMQPartitionsOffline
        expr: |
          sum by (job, instance) (flymq_partitions_offline{job="flymq"}) > 0
            unless on (job, instance) flymq_health_ok{job="flymq", endpoint="ready"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanize }} partitions of FlyMQ at {{ $labels.instance }} take no records"
          description: "Their log is damaged or cannot be opened, or they have no leader. Runbook: the broker's log names each of them and the reason; a store that failed is well again after a restart."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqpartitionsoffline"

      - alert: FlyMQLogCannotBeCleaned
        expr: sum by (job, instance) (flymq_cleaner_uncleanable_partitions{job="flymq"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} cannot compact {{ $value | humanize }} partitions"
          description: "They keep growing, and their other replicas keep all tombstones. Runbook: the broker's log names each of them and the reason, such as an open transaction, a full disk or a damaged batch."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqlogcannotbecleaned"

      - alert: FlyMQLeaderLacksRecords
        expr: flymq_partitions_leader_lacks_records{job="flymq"} > 0
        labels:
          severity: critical
        annotations:
          summary: "The leaders of {{ $value | humanize }} partitions lack committed records that FlyMQ at {{ $labels.instance }} has"
          description: "The replicas here keep those records and do not follow. Runbook: the log of this node names the partitions; stop their leader, so that a replica with the records leads."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqleaderlacksrecords"

      - alert: FlyMQPartitionsUnderMinIsr
        expr: sum by (job, instance) (flymq_partitions_under_min_isr{job="flymq"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanize }} partitions of FlyMQ at {{ $labels.instance }} have too few replicas in sync"
          description: "Fewer than min.insync.replicas, so that producers with acks=all are refused. Runbook: see which brokers are down (FlyMQBrokerDown) or cannot keep up."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqpartitionsunderminisr"

      - alert: FlyMQPartitionsUnderReplicated
        expr: sum by (job, instance) (flymq_partitions_under_replicated{job="flymq"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} partitions of FlyMQ at {{ $labels.instance }} lack replicas in sync"
          description: "The next broker that fails may take them offline. Runbook: see which brokers are down (FlyMQBrokerDown), restarted, or have slow disks."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqpartitionsunderreplicated"

      # Only the leader of the quorum tells it, so that there is one alert.
      - alert: FlyMQNodesAway
        expr: |
          flymq_cluster_nodes{job="flymq"} - flymq_cluster_nodes_active{job="flymq"} > 0
            and on (job, instance) flymq_cluster_leader{job="flymq"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The cluster of FlyMQ at {{ $labels.instance }} lacks {{ $value | humanize }} of its nodes"
          description: "The controller has fenced them, or they were shut down. With two voters away the cluster stops. Runbook: GET /health on the port of the health checks names them; start them, or mend the network between the nodes."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqnodesaway"

      # A follower that is out of sync holds up nobody, and has FlyMQPartitionsUnderReplicated.
      - alert: FlyMQReplicaLagHigh
        expr: |
          flymq_replica_lag_seconds{job="flymq"} > 2
            unless flymq_replica_partitions_out_of_sync{job="flymq"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.replica }} is {{ $value | humanizeDuration }} behind FlyMQ at {{ $labels.instance }}"
          description: "It is still in sync, so producers with acks=all wait for it. Runbook: see that node's flushes (FlyMQSyncLatencyHigh) and processor time, and the network between the two."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqreplicalaghigh"

  - name: flymq-tiering-alerts
    rules:
      - alert: FlyMQBucketFails
        expr: |
          sum by (job, instance) (increase(flymq_tiering_failures_total{job="flymq"}[5m])) > 0
            unless on (job, instance) increase(flymq_tiering_bad_objects_total{job="flymq"}[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The bucket of FlyMQ at {{ $labels.instance }} fails"
          description: "Records stay on the disks, and old ones cannot be read. Runbook: the broker's log has the reason, and flymq config check tries the bucket."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqbucketfails"

      - alert: FlyMQUploadsBehind
        expr: |
          max by (job, instance, topic) (flymq_tiering_upload_lag_seconds{job="flymq"})
            > on (job, instance) group_left () (flymq_tiering_max_lag_seconds{job="flymq"} + 15 * 60)
            unless on (job, instance) flymq_tiering_stranger{job="flymq"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Records of {{ $labels.topic }} at {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for their upload"
          description: "They stay on the disks, and a restore from the bucket would lack them. Runbook: see whether the bucket fails, or is slower than the producers."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymquploadsbehind"

      - alert: FlyMQTieredObjectLost
        expr: increase(flymq_tiering_bad_objects_total{job="flymq"}[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} has found a missing or damaged object in its bucket"
          description: "The broker mends what it can. Runbook: the broker's log names the object; find out what has deleted or changed it."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqtieredobjectlost"

      # Only the leader of the quorum tells it, so that there is one alert.
      - alert: FlyMQBucketLacksRecords
        expr: |
          flymq_tiering_lost_offsets{job="flymq"} > 0
            and on (job, instance) flymq_cluster_leader{job="flymq"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The bucket of FlyMQ at {{ $labels.instance }} lacks {{ $value }} offsets"
          description: "Consumers stop at them, and a restore would lack them. Runbook: flymq-cli tiering status lists them; bring their objects back, or give them up."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqbucketlacksrecords"

      # Only the leader of the quorum tells it, so that there is one alert.
      - alert: FlyMQTieringStopped
        expr: |
          flymq_tiering_stranger{job="flymq"} == 1
            and on (job, instance) flymq_cluster_leader{job="flymq"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Another cluster's catalog stops the tiering of FlyMQ at {{ $labels.instance }}"
          description: "Uploads and retention of tiered topics stop, so the disks fill up. Runbook: stop the other cluster, and see flymq-cli tiering adopt --dry-run."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqtieringstopped"

  - name: flymq-mirror-alerts
    rules:
      - alert: FlyMQMirrorStopped
        expr: flymq_mirror_stopped_partitions{job="flymq"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions of the mirror {{ $labels.mirror }} have stopped at {{ $labels.instance }}"
          description: "They copy no more. Runbook: flymq-cli mirror status has the reason."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqmirrorstopped"

      - alert: FlyMQMirrorFails
        expr: flymq_mirror_problems{job="flymq"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The mirror {{ $labels.mirror }} at {{ $labels.instance }} cannot follow its source"
          description: "The copy gets older. Runbook: flymq-cli mirror status says what is in the way."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqmirrorfails"

      - alert: FlyMQMirrorSourceStillWritten
        expr: flymq_mirror_uncopied_records{job="flymq"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The source of the mirror {{ $labels.mirror }} has {{ $value }} records that its promoted topics lack"
          description: "A producer may still write there. Runbook: flymq-cli mirror status names the topics."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqmirrorsourcestillwritten"

      - alert: FlyMQMirrorBehind
        expr: |
          flymq_mirror_lag_seconds{job="flymq"} > 5 * 60
            unless delta(flymq_mirror_lag_records{job="flymq"}[5m]) < 0
            unless on (job, instance, mirror) (flymq_mirror_paused{job="flymq"} + flymq_mirror_problems{job="flymq"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The copy of {{ $labels.topic }} at {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          description: "The source takes records faster than the mirror {{ $labels.mirror }} copies them. Runbook: see its throttle, the network and the disks."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqmirrorbehind"

  - name: flymq-security-alerts
    rules:
      - alert: FlyMQCertificateExpires
        expr: flymq_tls_certificate_expiry_timestamp_seconds{job="flymq"} - time() < 14 * 86400 >= 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "A certificate of FlyMQ at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Less than two weeks are left. Runbook: renew it, and see why whatever renews it has not."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqcertificateexpires"

      - alert: FlyMQCertificateExpiresToday
        expr: flymq_tls_certificate_expiry_timestamp_seconds{job="flymq"} - time() < 86400
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A certificate of FlyMQ at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "When it has expired clients cannot connect any more. Runbook: renew it now."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqcertificateexpirestoday"

      - alert: FlyMQLoginsFail
        expr: rate(flymq_authentications_total{job="flymq", result="failure"}[5m]) > 0.2
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ printf `%.1f` $value }} logins a second fail at FlyMQ at {{ $labels.instance }}"
          description: "A program has an old password, or somebody guesses. Runbook: flymq-cli audit query --type auth.failure names the users and addresses."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqloginsfail"

      - alert: FlyMQAuditBroken
        expr: increase(flymq_audit_failures_total{job="flymq"}[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "FlyMQ at {{ $labels.instance }} could not write its audit trail {{ printf `%.0f` $value }} times"
          description: "Administrative changes are refused meanwhile, unless audit.on_failure is continue. Runbook: see the broker's log for the reason, and whether the disk is full."
          runbook_url: "{{ $externalURL }}/user/runbooks.md#flymqauditbroken"
