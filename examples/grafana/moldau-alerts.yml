# Prometheus alert rules for moldau clusters, with one job per cluster. Add this file to rule_files; see METRICS.md.
groups:
  - name: moldau-outages
    rules:
      - alert: MoldauNodeDown
        expr: up == 0 and on (job, instance) (max_over_time(moldau_node_ready[1d]) or max_over_time(ALERTS{alertname="MoldauNodeDown"}[1d]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} does not respond"
          description: Start it again, or read its log.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauClusterMissing
        expr: count by (job) (max_over_time(moldau_node_ready[7d])) unless on (job) up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Service discovery finds no node of cluster {{ $labels.job }}"
          description: Start its nodes. If the cluster was removed on purpose, silence this alert for a week.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has no active controller"
          description: No leaders can be elected. Start controllers until a majority runs, and check that all of them are scraped.
          runbook_url: docs/INCIDENTS.md#no-controller-is-active
      - alert: MoldauPartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has partitions without a leader"
          description: They can neither be read nor written. moldau doctor names the brokers to start.
          runbook_url: docs/INCIDENTS.md#partitions-have-no-leader
      - alert: MoldauPartitionsBelowMinimum
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has partitions below min.insync.replicas"
          description: They reject writes with acks=all. moldau doctor names the cause.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauStorageFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount + kafka_server_replicamanager_offlinereplicacount > 0
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} has a log directory or replicas offline"
          description: Its log names the disk.
          runbook_url: docs/INCIDENTS.md#a-disk-has-failed
      - alert: MoldauReplicaDamaged
        expr: moldau_partition_fenced{reason=~"damaged|read_error"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} cannot read records of {{ $labels.topic }}-{{ $labels.partition }}"
          description: Consumers stop at them. Its log names the file and the offset.
          runbook_url: docs/INCIDENTS.md#a-disk-has-failed
      - alert: MoldauUncleanElection
        # An election just after a start comes before the first sample, so the counter never seems to rise.
        expr: >-
          sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
          or sum by (job) (kafka_controller_controllerstats_uncleanleaderelections_total
          and on (job, instance) time() - process_start_time_seconds < 600) > 0
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has elected a leader that may lack records"
          description: Search the log of any node for "unclean election".
          runbook_url: docs/INCIDENTS.md#partitions-have-no-leader
      - alert: MoldauMetadataStuck
        expr: moldau_metadata_stuck == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot write the metadata log"
          description: Its disk is full or stalled.
          runbook_url: docs/INCIDENTS.md#a-disk-is-full
      - alert: MoldauConnectionsRefused
        expr: moldau_listener_full == 1 or rate(moldau_connections_refused_total[5m]) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Listener {{ $labels.listener }} at {{ $labels.instance }} refuses connections"
          description: Its log names the limit.
          runbook_url: docs/INCIDENTS.md#clients-cannot-connect
  - name: moldau-early-warnings
    rules:
      - alert: MoldauNodeNotReady
        expr: moldau_node_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is not ready"
          description: Its route /health/ready gives the reason.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauPartitionsUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has replicas that are out of sync"
          description: moldau doctor names the brokers.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauCertificateExpiresSoon
        expr: moldau_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate in the {{ $labels.store }} store of listener {{ $labels.listener }} at {{ $labels.instance }} expires within 14 days"
          description: Replace the store. The node reloads it by itself.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauReloadFailing
        expr: moldau_failing_reloads > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reload certificates, users, keys or policies"
          description: Access that was removed may still work. The node's log names the file.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauDiskFullSoon
        expr: moldau_disk_full_in_seconds < 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} at {{ $labels.instance }} will be full within a day"
          description: Find the writers with moldau top, shorten retention, or move partitions with moldau balance.
          runbook_url: docs/INCIDENTS.md#a-disk-is-full
      - alert: MoldauDiskNearlyFull
        expr: moldau_disk_usable_bytes / moldau_disk_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} at {{ $labels.instance }} is more than 90 % full"
          description: Shorten retention, or move partitions with moldau balance.
          runbook_url: docs/INCIDENTS.md#a-disk-is-full
      - alert: MoldauQuorumOfTwo
        expr: max by (job) (moldau_quorum_voters) == 2
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The quorum of cluster {{ $labels.job }} has two voters"
          description: It stops if either fails. Add a third with moldau metadata-quorum add-controller.
          runbook_url: docs/INCIDENTS.md#a-controller-has-no-vote
      - alert: MoldauThrottleLeftBehind
        expr: sum by (job) (moldau_replication_throttles) > 0 and sum by (job) (moldau_reassigning_partitions) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has a replication throttle, but no reassignment"
          description: It slows down replicas that have to catch up. moldau doctor prints the commands that remove it.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauTieredStorageFailing
        expr: moldau_remote_failing_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload or delete segments of {{ $value }} tiered partitions"
          description: Its disks fill up meanwhile. moldau doctor names the cause, and says how long they will last.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauBrokerFenced
        expr: sum by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has a fenced broker"
          description: Start it again, or drain and unregister it.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauVoterBehind
        expr: sum by (job) (moldau_quorum_lagging_voters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A voter of cluster {{ $labels.job }} does not follow the metadata log"
          description: The quorum survives one failure less. moldau doctor names the controller.
          runbook_url: docs/INCIDENTS.md#a-node-is-down-or-behind
      - alert: MoldauControllerWithoutVote
        expr: moldau_quorum_vote_lost == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} has a new disk and no vote"
          description: Run moldau metadata-quorum replace-controller.
          runbook_url: docs/INCIDENTS.md#a-controller-has-no-vote
      - alert: MoldauNodeRestarting
        expr: changes(process_start_time_seconds[30m]) >= 3 and on (job, instance) max_over_time(moldau_node_ready[30m]) >= 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} keeps restarting"
          description: Search its log for "crash".
          runbook_url: docs/INCIDENTS.md#a-node-has-crashed
      - alert: MoldauClockSkew
        expr: abs(moldau_time_seconds - timestamp(moldau_time_seconds)) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and Prometheus differ"
          description: Synchronize both with an NTP client.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauMirrorFailing
        expr: sum by (job, mirror) (moldau_mirror_problems) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} of cluster {{ $labels.job }} has a problem"
          description: moldau doctor names it.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauMirrorLagUnknown
        expr: sum by (job, mirror) (moldau_mirror_lag_unknown) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The lag of mirror {{ $labels.mirror }} of cluster {{ $labels.job }} is not known"
          description: It is paused, or a topic has no copy. moldau mirror --describe says which.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
  # These need a regular run of moldau doctor --metrics-file.
  - name: moldau-doctor
    rules:
      - alert: MoldauDoctorFindsProblem
        expr: moldau_doctor_problems{alert="MoldauDoctorFindsProblem"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster_id }} has a problem of the kind {{ $labels.problem }}"
          description: moldau doctor names it and its remedy.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
      - alert: MoldauDoctorOverdue
        expr: time() - moldau_doctor_timestamp_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "moldau doctor has not examined cluster {{ $labels.cluster_id }} for an hour"
          description: Check the job that runs it.
          runbook_url: docs/INCIDENTS.md#another-warning-fires
