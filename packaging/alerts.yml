# Prometheus alert rules. Scrape every node's --metrics address in a job named "fencepost", and list this file under rule_files.
# docs/reference/metrics.md describes the metrics. Adjust the thresholds to your workload.
groups:
  - name: fencepost-availability
    rules:
      - alert: FencepostNodeDown
        expr: up{job="fencepost"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not serve metrics."

      - alert: FencepostNoLeader
        expr: fencepost_cluster_leader == -1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no leader."
          description: A majority of the voters must be running and connected.

      - alert: FencepostShardUnreachable
        expr: fencepost_cluster_shard_leader == -1 and on (job, instance) fencepost_cluster_leader != -1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no leader of shard {{ $labels.shard }}."
          description: Transactions that involve both shards cannot complete. Without shard 0, ACLs and topics may be out of date.

      - alert: FencepostShardLinkBroken
        expr: max by (job, node, shard) (fencepost_cluster_broken_link) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} has a broken link to shard {{ $labels.shard }}."
          description: Transactions that involve both shards stop whenever that node leads, until it has handed over.

      - alert: FencepostRecoveryBlocked
        expr: fencepost_cluster_recovery_awaits == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A recovery on {{ $labels.instance }} waits for shard {{ $labels.shard }}."
          description: Transactions, or writes to the recovered partitions, are rejected until that shard is back.

      - alert: FencepostFrequentElections
        expr: delta(fencepost_cluster_term[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw more than five elections in 15 minutes."
          description: Check the peer network and fsync latency against cluster.election.timeout.ms.

      # In an idle cluster a stopped node has no lag, so silence needs its own alert.
      - alert: FencepostReplicaSilent
        expr: fencepost_cluster_replica_silence_seconds > 30
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} does not respond to the leader."
          description: Do not restart another node until it is back.

      - alert: FencepostReplicaLagging
        expr: fencepost_cluster_replica_in_sync == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} is out of sync with the leader."

  - name: fencepost-storage
    rules:
      - alert: FencepostDiskFilling
        expr: fencepost_disk_available_bytes / fencepost_disk_total_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."

      - alert: FencepostWritesRejected
        expr: fencepost_writes_rejected == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes: {{ $labels.reason }}."

      - alert: FencepostStorageErrors
        expr: sum by (job, instance) (rate(kafka_network_request_errors_total{error="KAFKA_STORAGE_ERROR"}[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects requests because its disk is full, slow or failing."

      - alert: FencepostSlowFsync
        expr: histogram_quantile(0.99, rate(kafka_log_flush_time_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One journal flush in a hundred takes over 500 ms on {{ $labels.instance }}."

      # The metric is 0 until the first backup, also on a cluster that has lost its data. Remove this rule if you take no backups.
      - alert: FencepostBackupOverdue
        expr: time() - max by (job) (fencepost_last_backup_timestamp_seconds) > 25 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has no complete backup from the last 25 hours."
          description: Check the schedule, and the output of `fencepost backup`.

  - name: fencepost-transactions
    rules:
      # 900 seconds is the default of transaction.max.timeout.ms.
      - alert: FencepostTransactionOpenTooLong
        expr: fencepost_oldest_open_transaction_age_seconds > 900
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}."
          description: It blocks read_committed consumers. Find it with `fencepost txn list`.

      - alert: FencepostConsumersBlocked
        expr: max by (job, topic) (kafka_cluster_partition_last_stable_offset_lag) > 100000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An open transaction hides {{ $value }} records of {{ $labels.topic }} from read_committed consumers."
          description: Run `fencepost txn list`, then `fencepost txn hanging`.

      # A new leader's usage jumps from zero, which looks like growth, so the first condition excludes low usage.
      - alert: FencepostClientStateFilling
        expr: >-
          fencepost_client_state_bytes / fencepost_client_state_capacity_bytes > 0.4
          and predict_linear(fencepost_client_state_bytes[1h], 3 * 86400) > fencepost_client_state_capacity_bytes
        for: 90m
        labels: { severity: warning }
        annotations:
          summary: "At this rate, {{ $labels.instance }} rejects new {{ $labels.kind }} within three days."
          description: Raise max.client.state.bytes, or let that state expire sooner.

      - alert: FencepostClientStateFull
        expr: fencepost_client_state_bytes / fencepost_client_state_capacity_bytes > 0.9
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its capacity for {{ $labels.kind }}."
          description: At 100%, new clients get POLICY_VIOLATION. Raise max.client.state.bytes.

  - name: fencepost-security
    rules:
      - alert: FencepostAuthenticationFailures
        expr: rate(kafka_network_authentications_total{result="failed"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients keep failing to authenticate on {{ $labels.listener }} of {{ $labels.instance }}."
          description: The broker's log gives the reason.

      - alert: FencepostAuthorizationDenials
        expr: rate(fencepost_authorization_denials_total[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps denying {{ $labels.request }} requests."
          description: The broker's log names the principal and the resource.
