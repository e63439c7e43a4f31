# Prometheus alerts for a cluster that is scraped as the job "samsa" (docs/guides/operating/monitoring.md). The chart installs them too.
# Page someone for `critical`. A rolling restart raises no alert.
groups:
  - name: samsa
    rules:
      - alert: SamsaClusterDown
        expr: max by (job) (up{job="samsa"}) == 0 or absent(up{job="samsa"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node responds to Prometheus.
          runbook_url: docs/guides/operating/troubleshooting.md#the-broker-does-not-start
      - alert: SamsaNoController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job="samsa"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: There is no active controller. Start a majority of the controllers.
          runbook_url: docs/guides/operating/cluster.md#when-a-node-fails
      - alert: SamsaPartitionsOffline
        expr: >-
          max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="samsa"}) > 0
          or max by (job) (samsa_unavailable_partitions{job="samsa"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Partitions have no leader, or a missing or damaged log. `samsa cluster` names the fix.
          runbook_url: docs/guides/operating/troubleshooting.md#accept-a-loss
      - alert: SamsaWritesRejected
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job="samsa"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Partitions have too few in-sync replicas for acks=all. Start the missing brokers.
          runbook_url: docs/guides/operating/cluster.md#when-a-node-fails
      - alert: SamsaDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount{job="samsa"} > 0
        labels: { severity: critical }
        annotations:
          summary: A log directory on {{ $labels.instance }} is offline.
          runbook_url: docs/guides/operating/cluster.md#replace-a-lost-disk
      - alert: SamsaDiskStalled
        expr: samsa_disk_stalled{job="samsa"} > 0
        # One long flush on a slow volume looks like a stall, but ends by itself.
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.logdirectory }} on {{ $labels.instance }} completes no writes.
          runbook_url: docs/guides/operating/cluster.md#when-a-disk-stalls
      - alert: SamsaDiskFull
        expr: samsa_disk_usable_bytes{job="samsa"} / samsa_disk_total_bytes{job="samsa"} < 0.1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A disk on {{ $labels.instance }} is 90% full.
          runbook_url: docs/guides/operating/troubleshooting.md#the-disk-is-full
      - alert: SamsaRecordsLost
        expr: >-
          samsa_log_partitions_with_lost_records{job="samsa"} > 0
          or samsa_log_corrupt_segments{job="samsa"} > 0
          or increase(kafka_controller_controllerstats_uncleanleaderelections_total{job="samsa"}[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: Records may be lost. The log of {{ $labels.instance }} names the partition.
          runbook_url: docs/guides/operating/troubleshooting.md#damaged-files
      - alert: SamsaClockJumped
        expr: samsa_clock_jump_seconds{job="samsa"} > 0
        labels: { severity: critical }
        annotations:
          summary: The clock of {{ $labels.instance }} jumped. Correct it before records expire early.
          runbook_url: docs/guides/operating/operations.md#clock-jumps
      - alert: SamsaNodeDown
        expr: >-
          count by (job) (up{job="samsa"} == 0)
          or max by (job) (kafka_controller_kafkacontroller_fencedbrokercount{job="samsa"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A node is down. `samsa cluster` names it.
          runbook_url: docs/guides/operating/production.md#replace-a-machine
      - alert: SamsaReplicasBehind
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job="samsa"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Replicas are out of sync. Check the disk, CPU and network of the broker that `samsa cluster` names.
          runbook_url: docs/concepts/replication.md
      - alert: SamsaDiskFilling
        expr: samsa_disk_usable_bytes{job="samsa"} / samsa_disk_total_bytes{job="samsa"} < 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A disk on {{ $labels.instance }} is 80% full.
          runbook_url: docs/guides/operating/troubleshooting.md#the-disk-is-full
      - alert: SamsaOverloaded
        expr: nodejs_eventloop_lag_p99_seconds{job="samsa"} > 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is saturated. Add brokers and rebalance.'
          runbook_url: docs/guides/operating/cluster.md#balance
      - alert: SamsaLimitNear
        expr: samsa_limit_used{job="samsa",limit!~".*-memory|fetch-sessions|lag-.*|topic-histories"} / samsa_limit_max{job="samsa"} > 0.8 or samsa_limit_used{job="samsa",limit="heap"} / samsa_limit_max{job="samsa"} > 0.7
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is near its limit of {{ $labels.limit }}. `/health` names the fix.'
          runbook_url: docs/reference/network.md#limits
      - alert: SamsaTransactionStuck
        expr: >-
          samsa_coordinator_longest_transaction_seconds{job="samsa"} > 1200
          or kafka_server_replicamanager_partitionswithlatetransactionscount{job="samsa"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An open transaction blocks read_committed consumers.
          runbook_url: docs/guides/operating/monitoring.md#alerts
      # A replay of old records is far behind too, but its age shrinks. A group that is unused for an hour may be obsolete.
      - alert: SamsaConsumerBehind
        expr: >-
          max by (job, consumergroup, topic) (kafka_consumergroup_lag_seconds{job="samsa"}) > 900
          and max by (job, consumergroup, topic) (delta(kafka_consumergroup_lag_seconds{job="samsa"}[10m])) > 0
          and on (job, consumergroup) max_over_time(samsa_consumergroup_in_use{job="samsa"}[1h]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.consumergroup }} is more than 15 minutes behind in {{ $labels.topic }}, and is not catching up.
          runbook_url: docs/guides/operating/monitoring.md#check-consumer-lag
      - alert: SamsaDeadLettersBlocked
        expr: samsa_share_blocked_dead_letter_partitions{job="samsa"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A queue cannot write its dead letters. samsa cluster names the fix.
          runbook_url: docs/guides/developing/queues.md#dead-letters
      - alert: SamsaBackupOld
        expr: min by (job) (samsa_backup_age_seconds{job="samsa"}) > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: The last backup is more than two days old.
          runbook_url: docs/guides/operating/backup.md
      - alert: SamsaCertificateExpiring
        expr: samsa_certificate_expiration_timestamp_seconds{job="samsa"} - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: A certificate of {{ $labels.instance }} expires within 14 days.
          runbook_url: docs/guides/security/tls.md#renew-a-certificate
