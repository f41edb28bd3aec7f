# Run with: promtool test rules alerts_test.yml
# Each input is healthy for 30 minutes and then fails.
rule_files: [alerts.yml]
evaluation_interval: 5m
tests:
  # A failed scrape and a removed target both make the series stale.
  - interval: 1m
    input_series:
      - {series: 'coordd_serving{job="gone",instance="a"}', values: 1x30 stale}
      - {series: 'coordd_serving{job="starting",instance="a"}', values: 1x30 0x30}
      - {series: 'coordd_serving{job="one-left",instance="a"}', values: 1x30 stale}
      - {series: 'coordd_serving{job="one-left",instance="b"}', values: 1x60}
    alert_rule_test:
      - {alertname: CoorddClusterDown, eval_time: 30m}
      - alertname: CoorddClusterDown
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, job: gone}
            exp_annotations: {summary: "No node of gone is known to serve clients.", description: "Check the processes or pods, and whether Prometheus can reach them."}
          - exp_labels: {severity: critical, job: starting}
            exp_annotations: {summary: "No node of starting is known to serve clients.", description: "Check the processes or pods, and whether Prometheus can reach them."}

  - interval: 1m
    input_series:
      - {series: 'up{job="c",instance="a"}', values: 1x30 0x30}
      - {series: 'coordd_build_info{job="c",instance="a"}', values: 1x30}
      - {series: 'up{job="other",instance="a"}', values: 0x60}
    alert_rule_test:
      - {alertname: CoorddNodeDown, eval_time: 30m}
      - alertname: CoorddNodeDown
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "a cannot be scraped.", description: "Check the process and its log."}

  - interval: 1m
    input_series:
      - {series: 'coordd_serving{job="c",instance="a"}', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: CoorddNodeNotServing, eval_time: 30m}
      - alertname: CoorddNodeNotServing
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "a has not finished starting.", description: "Its log says what it is waiting for."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_has_leader{job="c",instance="a",group="1"}', values: 1x30 0x30}
      - {series: 'coordd_raft_has_leader{job="c",instance="b",group="1"}', values: 0x60}
    alert_rule_test:
      - {alertname: CoorddNoLeader, eval_time: 30m}
      - alertname: CoorddNoLeader
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, job: "c", group: "1"}
            exp_annotations: {summary: "Group 1 of c has no leader.", description: "Bring back a majority of the nodes."}

  - interval: 1m
    input_series:
      - {series: 'coordd_quorum_at_risk{job="c",instance="a"}', values: 0x30 1x30}
      - {series: 'coordd_quorum_at_risk{job="c",instance="cut-off"}', values: 1x60}
    alert_rule_test:
      - {alertname: CoorddQuorumAtRisk, eval_time: 30m}
      - alertname: CoorddQuorumAtRisk
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: {summary: "Unreachable voters have left c with no voter to spare.", description: "Restart them, or replace them and run coordd cluster remove ID. coordd status prints the full command."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_follower_up{job="c",instance="a",peer_addr="b:1"}', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: CoorddFollowerUnreachable, eval_time: 30m}
      - alertname: CoorddFollowerUnreachable
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", peer_addr: "b:1"}
            exp_annotations: {summary: "b:1 does not answer its leader.", description: "coordd status shows how many more failures the cluster tolerates."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_follower_lag_entries{job="c",instance="a",peer_addr="b:1"}', values: 10x30 5000x30}
    alert_rule_test:
      - {alertname: CoorddFollowerLagging, eval_time: 30m}
      - alertname: CoorddFollowerLagging
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", peer_addr: "b:1"}
            exp_annotations: {summary: "b:1 is over 1000 entries behind.", description: "Check its disk and network."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_leader_changes_total{job="c",instance="a",group="1"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: CoorddFrequentLeaderChanges, eval_time: 30m}
      - alertname: CoorddFrequentLeaderChanges
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", group: "1"}
            exp_annotations: {summary: "Group 1 of c keeps changing leader.", description: "Check disks, CPU and network, or raise heartbeat-timeout and election-timeout."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_fsync_duration_seconds_bucket{job="c",instance="a",le="0.01"}', values: 0+60x30 1800x30}
      - {series: 'coordd_raft_fsync_duration_seconds_bucket{job="c",instance="a",le="2"}', values: 0+60x61}
      - {series: 'coordd_raft_fsync_duration_seconds_bucket{job="c",instance="a",le="+Inf"}', values: 0+60x61}
    alert_rule_test:
      - {alertname: CoorddSlowFsync, eval_time: 30m}
      - alertname: CoorddSlowFsync
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "p99 fsync latency on a is over 100 ms.", description: "Give the data directory a faster or dedicated disk."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_commit_duration_seconds_bucket{job="c",instance="a",le="0.01"}', values: 0+60x30 1800x30}
      - {series: 'coordd_raft_commit_duration_seconds_bucket{job="c",instance="a",le="2"}', values: 0+60x61}
      - {series: 'coordd_raft_commit_duration_seconds_bucket{job="c",instance="a",le="+Inf"}', values: 0+60x61}
    alert_rule_test:
      - {alertname: CoorddSlowCommits, eval_time: 30m}
      - alertname: CoorddSlowCommits
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "p99 commit latency on a is over 250 ms.", description: "Check fsync latency, the network and SLOWLOG."}

  - interval: 1m
    input_series:
      - {series: 'coordd_raft_snapshot_failures_total{job="c",instance="a",group="1"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: CoorddSnapshotFailing, eval_time: 30m}
      - alertname: CoorddSnapshotFailing
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a", group: "1"}
            exp_annotations: {summary: "a cannot snapshot group 1.", description: "The log grows meanwhile. Check disk space."}

  - interval: 1m
    input_series:
      - {series: 'coordd_error_replies_total{job="c",instance="a",code="OOM"}', values: 0x30 1+1x30}
      - {series: 'coordd_error_replies_total{job="c",instance="a",code="ERR"}', values: 0+1x60}
    alert_rule_test:
      - {alertname: CoorddRequestsFailing, eval_time: 30m}
      - alertname: CoorddRequestsFailing
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, job: "c", code: "OOM"}
            exp_annotations: {summary: "Clients of c get OOM errors.", description: "Check quorum, load, maxmemory and disk space."}

  - interval: 1m
    input_series:
      - {series: 'coordd_memory_used_bytes{job="c",instance="a"}', values: 50x30 95x30}
      - {series: 'coordd_memory_max_bytes{job="c",instance="a"}', values: 100x60}
      - {series: 'coordd_memory_used_bytes{job="cache",instance="a"}', values: 99x60}
      - {series: 'coordd_memory_max_bytes{job="cache",instance="a"}', values: 100x60}
      - {series: 'coordd_memory_eviction_enabled{job="cache",instance="a"}', values: 1x60}
      - {series: 'coordd_memory_used_bytes{job="unlimited",instance="a"}', values: 99x60}
      - {series: 'coordd_memory_max_bytes{job="unlimited",instance="a"}', values: 0x60}
    alert_rule_test:
      - {alertname: CoorddMemoryNearLimit, eval_time: 30m}
      - alertname: CoorddMemoryNearLimit
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "a uses over 90% of maxmemory.", description: "Raise maxmemory or delete data before writes are refused."}

  - interval: 1m
    input_series:
      - {series: 'coordd_clients_connected{job="c",instance="a"}', values: 50x30 95x30}
      - {series: 'coordd_clients_max{job="c",instance="a"}', values: 100x60}
    alert_rule_test:
      - {alertname: CoorddClientsNearLimit, eval_time: 30m}
      - alertname: CoorddClientsNearLimit
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "a uses over 90% of maxclients.", description: "Look for leaked connections in CLIENT LIST."}

  - interval: 1m
    input_series:
      - {series: 'coordd_disk_free_bytes{job="c",instance="a"}', values: 500x20 250x20 100x20}
      - {series: 'coordd_disk_required_bytes{job="c",instance="a"}', values: 200x60}
      - {series: 'coordd_disk_size_bytes{job="c",instance="a"}', values: 1000x60}
      - {series: 'coordd_disk_low{job="c",instance="a"}', values: 0x41 1x20}
    alert_rule_test:
      - {alertname: CoorddDiskNearReserve, eval_time: 20m}
      - alertname: CoorddDiskNearReserve
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "a has under 10% of its disk left for growth.", description: "Free or add disk space, or delete data, before writes are refused."}
      - {alertname: CoorddDiskLow, eval_time: 40m}
      - alertname: CoorddDiskLow
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, job: "c", instance: "a"}
            exp_annotations: {summary: "Growing writes fail because a is low on disk space.", description: "Free or add disk space, or delete data. No restart is needed."}

  - interval: 1m
    input_series:
      - {series: 'coordd_data_directory_lost{job="c",instance="a"}', values: 0x4 1x4}
    alert_rule_test:
      - {alertname: CoorddDataDirectoryLost, eval_time: 4m}
      - alertname: CoorddDataDirectoryLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: "c", instance: "a"}
            exp_annotations: {summary: "The data directory of a was deleted, moved or replaced.", description: "Run coordd backup before you stop any node. Then move the directory back, or replace the node."}

  - interval: 1m
    input_series:
      - {series: 'coordd_tls_certificate_problem{job="c",instance="a"}', values: 0x30 1x30}
      - {series: 'coordd_tls_certificate_remaining_seconds{job="c",instance="a"}', values: 2000000x30 1000000x30}
      - {series: 'coordd_tls_certificate_lifetime_seconds{job="c",instance="a"}', values: 31536000x60}
      - {series: 'coordd_tls_certificate_remaining_seconds{job="c",instance="daily"}', values: 28800x60}
      - {series: 'coordd_tls_certificate_lifetime_seconds{job="c",instance="daily"}', values: 86400x60}
    alert_rule_test:
      - {alertname: CoorddCertificateProblem, eval_time: 30m}
      - {alertname: CoorddCertificateExpiring, eval_time: 30m}
      - alertname: CoorddCertificateProblem
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: "c", instance: "a"}
            exp_annotations: {summary: "a has an invalid certificate, or has rejected its new TLS files.", description: "coordd status names the cause. Correct the files before you restart the node."}
      - alertname: CoorddCertificateExpiring
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "A certificate of a expires soon.", description: "Renew it, its intermediate or its CA. The node reloads its files by itself."}

  - interval: 1m
    input_series:
      - {series: 'coordd_clock_offset_seconds{job="c",instance="a"}', values: 0x30 -2x30}
    alert_rule_test:
      - {alertname: CoorddClockOffset, eval_time: 30m}
      - alertname: CoorddClockOffset
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "The clock of a is off by over a second.", description: "Check NTP."}

  - interval: 1m
    input_series:
      - {series: 'coordd_backup_age_seconds{job="c",instance="a"}', values: 88000+60x60}
      - {series: 'coordd_backup_age_seconds{job="c",instance="b"}', values: 999999x60}
    alert_rule_test:
      - {alertname: CoorddBackupTooOld, eval_time: 30m}
      - alertname: CoorddBackupTooOld
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: {summary: "The newest backup of c is over 25 hours old.", description: "Check the backup schedule."}

  - interval: 1m
    input_series:
      - {series: 'coordd_backup_failures_total{job="c",instance="a"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: CoorddBackupFailed, eval_time: 30m}
      - alertname: CoorddBackupFailed
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", instance: "a"}
            exp_annotations: {summary: "A backup failed on a.", description: "Its log names the cause."}

  - interval: 1m
    input_series:
      - {series: 'coordd_queue_items{job="c",instance="a",state="dead"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: CoorddDeadLettersGrowing, eval_time: 30m}
      - alertname: CoorddDeadLettersGrowing
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: info, job: "c"}
            exp_annotations: {summary: "Queue items of c are exhausting MAXTRIES.", description: "The web dashboard shows which queue."}

  - interval: 1m
    input_series:
      - {series: 'coordd_named_queue_last_dead_letter_timestamp_seconds{job="c",instance="a",db="0",queue="mail"}', values: 0x29 1800x30}
    alert_rule_test:
      - {alertname: CoorddNewDeadLetters, eval_time: 20m}
      - alertname: CoorddNewDeadLetters
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", db: "0", queue: mail}
            exp_annotations: {summary: "The queue mail of c has new dead letters.", description: "coordd queue dead shows their errors."}
      - {alertname: CoorddNewDeadLetters, eval_time: 50m}

  - interval: 1m
    input_series:
      - {series: 'coordd_queues_without_workers{job="c",instance="a",group="1"}', values: 0x10 1x30 0x20}
      - {series: 'coordd_named_queue_without_workers{job="c",instance="a",db="0",queue="mail"}', values: 0x25 1x15 0x20}
    alert_rule_test:
      - {alertname: CoorddQueueWithoutWorkers, eval_time: 10m}
      - alertname: CoorddQueueWithoutWorkers
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: &no-workers
              summary: A queue of c has a backlog, and no worker has asked for over 5 minutes.
              description: coordd queue list shows when a worker last asked.
      - alertname: CoorddQueueWithoutWorkers
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", db: "0", queue: mail}
            exp_annotations: *no-workers
      - {alertname: CoorddQueueWithoutWorkers, eval_time: 50m}

  - interval: 1m
    input_series:
      - {series: 'coordd_queue_oldest_ready_seconds{job="c",instance="a",group="1"}', values: 0+60x60 0x10}
      - {series: 'coordd_named_queue_oldest_ready_seconds{job="c",instance="a",db="0",queue="mail"}', values: 0x10 0+60x49 0x10}
    alert_rule_test:
      - {alertname: CoorddQueueJobsOld, eval_time: 30m}
      - alertname: CoorddQueueJobsOld
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: &old-jobs
              summary: A ready job of c has waited for over 30 minutes.
              description: coordd queue list shows each queue's oldest job and its limits. Add workers, or raise a limit.
      - alertname: CoorddQueueJobsOld
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", db: "0", queue: mail}
            exp_annotations: *old-jobs
      - {alertname: CoorddQueueJobsOld, eval_time: 65m}

  - interval: 1m
    input_series:
      - {series: 'coordd_group_under_replicated{job="c",instance="a",group="1"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: CoorddUnderReplicated, eval_time: 30m}
      - alertname: CoorddUnderReplicated
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", group: "1"}
            exp_annotations: {summary: "Group 1 of c has too few live replicas.", description: "Bring back the missing node or add one."}

  - interval: 1m
    input_series:
      - {series: 'coordd_group_replicas_moving{job="c",instance="a",group="1"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: CoorddReplicaMoveStuck, eval_time: 30m}
      - alertname: CoorddReplicaMoveStuck
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", group: "1"}
            exp_annotations: {summary: "Group 1 of c has not finished moving a replica.", description: "coordd status names the nodes. Check their disks and logs."}

  - interval: 1m
    input_series:
      - {series: 'coordd_reshard_running{job="c",instance="a"}', values: 1x60}
      - {series: 'coordd_reshard_slots_moved{job="c",instance="a"}', values: 0+1x30 30x30}
    alert_rule_test:
      - {alertname: CoorddReshardStalled, eval_time: 30m}
      - alertname: CoorddReshardStalled
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: {summary: "The reshard of c makes no progress.", description: "coordd status names the two groups. Check the logs of their leaders."}

  - interval: 1m
    input_series:
      - {series: 'coordd_pools_unavailable{job="c",instance="a",group="1"}', values: 0x10 1x30 0x20}
      - {series: 'coordd_named_pool_unavailable{job="c",instance="a",db="0",pool="web"}', values: 0x25 1x15 0x20}
    alert_rule_test:
      - {alertname: CoorddPoolUnavailable, eval_time: 10m}
      - alertname: CoorddPoolUnavailable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c"}
            exp_annotations: &no-member
              summary: A pool of c has no member to pick.
              description: coordd pool list shows it, and coordd pool show says why. If the service is gone for good, use coordd pool retire.
      - alertname: CoorddPoolUnavailable
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: "c", db: "0", pool: web}
            exp_annotations: *no-member
      - {alertname: CoorddPoolUnavailable, eval_time: 50m}
