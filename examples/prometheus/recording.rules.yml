# Sums and rates that dashboards and alerts ask for again and again. Names are level:metric:operation; the level says which labels are left beside job and instance.
# Every rule keeps those two, because brokers in one job may have nothing to do with each other.
groups:
  - name: flymq-messages
    rules:
      - record: instance:flymq_messages_produced:rate5m
        expr: sum by (job, instance) (rate(flymq_messages_produced_total[5m]))
      - record: topic:flymq_messages_produced:rate5m
        expr: sum by (job, instance, topic) (rate(flymq_messages_produced_total[5m]))
      - record: topic:flymq_messages_bytes_produced:rate5m
        expr: sum by (job, instance, topic) (rate(flymq_messages_bytes_produced_total[5m]))
      - record: group_topic:flymq_messages_consumed:rate5m
        expr: sum by (job, instance, group, topic) (rate(flymq_messages_consumed_total[5m]))
      - record: group_topic:flymq_messages_bytes_consumed:rate5m
        expr: sum by (job, instance, group, topic) (rate(flymq_messages_bytes_consumed_total[5m]))

  - name: flymq-latency
    rules:
      - record: instance:flymq_produce_latency_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(flymq_produce_latency_seconds_bucket[5m])))
      - record: instance:flymq_consume_latency_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(flymq_consume_latency_seconds_bucket[5m])))
      - record: instance:flymq_storage_sync_latency_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(flymq_storage_sync_latency_seconds_bucket[5m])))

  - name: flymq-requests
    rules:
      - record: api:flymq_requests:rate5m
        expr: sum by (job, instance, api) (rate(flymq_requests_total[5m]))
      - record: instance:flymq_request_errors:ratio_rate5m
        expr: sum by (job, instance) (rate(flymq_request_errors_total{error!~"MEMBER_ID_REQUIRED|REBALANCE_IN_PROGRESS"}[5m])) / (sum by (job, instance) (rate(flymq_requests_total[5m])) > 0)
      - record: api_stage:flymq_request_stage_seconds:mean5m
        expr: sum by (job, instance, api, stage) (rate(flymq_request_stage_seconds_sum[5m])) / (sum by (job, instance, api, stage) (rate(flymq_request_stage_seconds_count[5m])) > 0)

  - name: flymq-groups
    rules:
      # In a cluster a partition's leader has the lag, and the group's coordinator may be another node. So each node has its own copy of these three.
      - record: group:flymq_consumer_group_members:known
        expr: flymq_consumer_group_members or flymq_cluster_group_members
      - record: group:flymq_consumer_group_last_commit_age_seconds:known
        expr: flymq_consumer_group_last_commit_age_seconds or flymq_cluster_group_last_commit_age_seconds
      - record: group:flymq_consumer_group_offsets_expire_seconds:known
        expr: flymq_consumer_group_offsets_expire_seconds or flymq_cluster_group_offsets_expire_seconds
      - record: group:flymq_consumer_group_lag:sum
        expr: sum by (job, instance, group) (flymq_consumer_group_lag)
      - record: group_topic:flymq_consumer_group_lag:sum
        expr: sum by (job, instance, group, topic) (flymq_consumer_group_lag)
      - record: group:flymq_consumer_group_lag_seconds:max
        expr: max by (job, instance, group) (flymq_consumer_group_lag_seconds)
      - record: group_topic:flymq_consumer_group_lag_seconds:max
        expr: max by (job, instance, group, topic) (flymq_consumer_group_lag_seconds)
      - record: group:flymq_consumer_group_arrival_lag_seconds:max
        expr: max by (job, instance, group) (flymq_consumer_group_arrival_lag_seconds)
      - record: group_topic:flymq_consumer_group_arrival_lag_seconds:max
        expr: max by (job, instance, group, topic) (flymq_consumer_group_arrival_lag_seconds)
      - record: group_topic:flymq_consumer_group_retention_headroom_seconds:min
        expr: min by (job, instance, group, topic) (flymq_consumer_group_retention_headroom_seconds)

  # The habits of groups and topics tell a service that has died from a job between two runs. These rules count samples, so keep their interval at a minute.
  - name: flymq-habits
    interval: 1m
    rules:
      # A consumer that assigns itself is no member, and shows only by its commits.
      - record: group:flymq_consumer_group_active:bool
        expr: clamp((group:flymq_consumer_group_members:known > 0) or (group:flymq_consumer_group_last_commit_age_seconds:known < 10 * 60), 1, 1)
      # Active all through the last hour. A service is, and an hourly job is not.
      - record: group:flymq_consumer_group_steady:bool
        expr: clamp(count_over_time(group:flymq_consumer_group_active:bool[1h]) >= 55, 1, 1)
      # Somebody relies on the group: it has members, or was active for more than half an hour in the last eight days. One look with kcat is less.
      - record: group:flymq_consumer_group_used:bool
        expr: clamp((group:flymq_consumer_group_members:known > 0) or (count_over_time(group:flymq_consumer_group_active:bool[8d]) > 30), 1, 1)
      # Neither active now, nor steady in the last day. Such a group is expected to be behind.
      - record: group:flymq_consumer_group_resting:bool
        expr: |
          clamp(group:flymq_consumer_group_members:known, 1, 1)
            unless group:flymq_consumer_group_active:bool
            unless max_over_time(group:flymq_consumer_group_steady:bool[1d])
      - record: topic:flymq_messages_produced_active:bool
        expr: clamp(topic:flymq_messages_produced:rate5m > 0.1, 1, 1)
      - record: topic:flymq_messages_produced_steady:bool
        expr: clamp(count_over_time(topic:flymq_messages_produced_active:bool[1h]) >= 55, 1, 1)

  - name: flymq-storage
    rules:
      - record: instance:flymq_topic_bytes:sum
        expr: sum by (job, instance) (flymq_topic_bytes_total or flymq_topic_follower_bytes)
      - record: topic:flymq_topic_bytes:sum
        expr: sum by (job, instance, topic) (flymq_topic_bytes_total or flymq_topic_follower_bytes)
      - record: instance:flymq_storage_disk_free:ratio
        expr: flymq_storage_disk_free_bytes / flymq_storage_disk_bytes
      # What clients may still write. At 0 produces are refused.
      - record: instance:flymq_storage_writable:ratio
        expr: flymq_storage_writable_bytes / flymq_storage_disk_bytes
      # Until then, if it goes on as in the last half hour; a year at most.
      - record: instance:flymq_storage_writable:seconds_left
        expr: clamp_max(flymq_storage_writable_bytes / clamp_min(-deriv(flymq_storage_writable_bytes[30m]), 1), 31536000)
      - record: instance:flymq_process_open_fds:ratio
        expr: flymq_process_open_fds / flymq_process_max_fds
