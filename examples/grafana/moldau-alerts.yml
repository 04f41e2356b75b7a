# Prometheus alert rules for moldau clusters, with one job per cluster. Add this file to rule_files; see METRICS.md.
groups:
  - name: moldau-outages
    rules:
      - alert: MoldauNodeDown
        expr: up == 0 and on (job, instance) max_over_time(moldau_node_ready[1d]) >= 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} does not respond"
          description: Start it again, or read its log.
      - alert: MoldauNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has no active controller"
          description: No leaders can be elected. Start controllers until a majority runs, and check that all of them are scraped.
      - alert: MoldauPartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has partitions without a leader"
          description: They can neither be read nor written. moldau doctor names the brokers to start.
      - alert: MoldauPartitionsBelowMinimum
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has partitions below min.insync.replicas"
          description: They reject writes with acks=all. moldau doctor names the cause.
      - alert: MoldauStorageFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount + kafka_server_replicamanager_offlinereplicacount > 0
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} has a log directory or replicas offline"
          description: Its log names the disk; see FAULTS.md.
      - alert: MoldauUncleanElection
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has elected a leader that may lack records"
          description: Search the log of any node for "unclean election".
  - name: moldau-early-warnings
    rules:
      - alert: MoldauNodeNotReady
        expr: moldau_node_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is not ready"
          description: Its route /health/ready gives the reason.
      - alert: MoldauPartitionsUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has replicas that are out of sync"
          description: moldau doctor names the brokers.
      - alert: MoldauCertificateExpiresSoon
        expr: moldau_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate in the {{ $labels.store }} store of listener {{ $labels.listener }} at {{ $labels.instance }} expires within 14 days"
          description: Replace the store. The node reloads it by itself.
      - alert: MoldauDiskFullSoon
        expr: moldau_disk_full_in_seconds < 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} at {{ $labels.instance }} will be full within a day"
          description: Find the writers with moldau top, shorten retention, or move partitions with moldau balance.
      - alert: MoldauDiskNearlyFull
        expr: moldau_disk_usable_bytes / moldau_disk_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} at {{ $labels.instance }} is more than 90 % full"
          description: Shorten retention, or move partitions with moldau balance.
      - alert: MoldauQuorumOfTwo
        expr: max by (job) (moldau_quorum_voters) == 2
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The quorum of cluster {{ $labels.job }} has two voters"
          description: It stops if either fails. Add a third with moldau metadata-quorum add-controller.
      - alert: MoldauThrottleLeftBehind
        expr: sum by (job) (moldau_replication_throttles) > 0 and sum by (job) (moldau_reassigning_partitions) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has a replication throttle, but no reassignment"
          description: It slows down replicas that have to catch up. moldau doctor prints the commands that remove it.
      - alert: MoldauTieredStorageFailing
        expr: moldau_remote_failing_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload or delete segments of {{ $value }} tiered partitions"
          description: Its disks fill up meanwhile. moldau doctor names the cause, and says how long they will last.
