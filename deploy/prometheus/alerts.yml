# Alerts for coordd. Each cluster needs its own job label, which can have any value.
groups:
  - name: coordd
    rules:
      # The other critical alerts need a node that reports. The second operand remembers for
      # a day a cluster whose nodes cannot be scraped or whose targets are gone.
      - alert: CoorddClusterDown
        expr: (max by (job) (coordd_serving) or 0 * max by (job) (last_over_time(coordd_serving[1d]))) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} is known to serve clients."
          description: Check the processes or pods, and whether Prometheus can reach them.

      - alert: CoorddNodeDown
        expr: (up and on (job, instance) last_over_time(coordd_build_info[1d])) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: Check the process and its log.

      - alert: CoorddNodeNotServing
        expr: coordd_serving == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not finished starting."
          description: Its log says what it is waiting for.

      - alert: CoorddNoLeader
        expr: max by (job, group) (coordd_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has no leader."
          description: Bring back a majority of the nodes.

      - alert: CoorddQuorumAtRisk
        expr: min by (job) (coordd_quorum_at_risk) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Unreachable voters have left {{ $labels.job }} with no voter to spare."
          description: Restart them, or replace them and run coordd cluster remove ID. coordd status prints the full command.

      - alert: CoorddFollowerUnreachable
        expr: min by (job, peer_addr) (coordd_raft_follower_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer_addr }} does not answer its leader."
          description: coordd status shows how many more failures the cluster tolerates.

      - alert: CoorddFollowerLagging
        expr: max by (job, peer_addr) (coordd_raft_follower_lag_entries) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer_addr }} is over 1000 entries behind."
          description: Check its disk and network.

      - alert: CoorddFrequentLeaderChanges
        expr: max by (job, group) (increase(coordd_raft_leader_changes_total[10m])) > 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} keeps changing leader."
          description: Check disks, CPU and network, or raise heartbeat-timeout and election-timeout.

      - alert: CoorddUnderReplicated
        expr: min by (job, group) (coordd_group_under_replicated) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has too few live replicas."
          description: Bring back the missing node or add one.

      - alert: CoorddReplicaMoveStuck
        expr: min by (job, group) (coordd_group_replicas_moving) == 1
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has not finished moving a replica."
          description: coordd status names the nodes. Check their disks and logs.

      - alert: CoorddReshardStalled
        expr: min by (job) (coordd_reshard_running - changes(coordd_reshard_slots_moved[5m])) == 1
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "The reshard of {{ $labels.job }} makes no progress."
          description: coordd status names the two groups. Check the logs of their leaders.

      - alert: CoorddSlowFsync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(coordd_raft_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 fsync latency on {{ $labels.instance }} is over 100 ms."
          description: Give the data directory a faster or dedicated disk.

      - alert: CoorddSlowCommits
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(coordd_raft_commit_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 commit latency on {{ $labels.instance }} is over 250 ms."
          description: Check fsync latency, the network and SLOWLOG.

      - alert: CoorddSnapshotFailing
        expr: increase(coordd_raft_snapshot_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot snapshot group {{ $labels.group }}."
          description: The log grows meanwhile. Check disk space.

      - alert: CoorddRequestsFailing
        expr: sum by (job, code) (rate(coordd_error_replies_total{code=~"CLUSTERDOWN|UNKNOWN|OOM|DISKFULL"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.job }} get {{ $labels.code }} errors."
          description: Check quorum, load, maxmemory and disk space.

      - alert: CoorddMemoryNearLimit
        expr: (coordd_memory_used_bytes / (coordd_memory_max_bytes > 0) unless coordd_memory_eviction_enabled == 1) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of maxmemory."
          description: Raise maxmemory or delete data before writes are refused.

      - alert: CoorddDiskNearReserve
        expr: 1 - (coordd_disk_free_bytes - coordd_disk_required_bytes) / coordd_disk_size_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has under 10% of its disk left for growth."
          description: Free or add disk space, or delete data, before writes are refused.

      - alert: CoorddDiskLow
        expr: coordd_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Growing writes fail because {{ $labels.instance }} is low on disk space."
          description: Free or add disk space, or delete data. No restart is needed.

      - alert: CoorddDataDirectoryLost
        expr: coordd_data_directory_lost == 1
        labels: {severity: critical}
        annotations:
          summary: "The data directory of {{ $labels.instance }} was deleted, moved or replaced."
          description: Run coordd backup before you stop any node. Then move the directory back, or replace the node.

      - alert: CoorddCertificateProblem
        expr: coordd_tls_certificate_problem == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an invalid certificate, or has rejected its new TLS files."
          description: coordd status names the cause. Correct the files before you restart the node.

      # In the last 14 days, or the last fifth of a short lifetime.
      - alert: CoorddCertificateExpiring
        expr: clamp_max(coordd_tls_certificate_lifetime_seconds / 5, 14 * 86400) - coordd_tls_certificate_remaining_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon."
          description: Renew it, its intermediate or its CA. The node reloads its files by itself.

      - alert: CoorddClientsNearLimit
        expr: coordd_clients_connected / coordd_clients_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of maxclients."
          description: Look for leaked connections in CLIENT LIST.

      - alert: CoorddClockOffset
        expr: abs(coordd_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by over a second."
          description: Check NTP.

      - alert: CoorddBackupTooOld
        expr: min by (job) (coordd_backup_age_seconds) / 3600 > 25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup of {{ $labels.job }} is over 25 hours old."
          description: Check the backup schedule.

      - alert: CoorddBackupFailed
        expr: increase(coordd_backup_failures_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A backup failed on {{ $labels.instance }}."
          description: Its log names the cause.

      - alert: CoorddDeadLettersGrowing
        expr: max by (job) (delta(coordd_queue_items{state="dead"}[15m])) > 0
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "Queue items of {{ $labels.job }} are exhausting MAXTRIES."
          description: The web dashboard shows which queue.

      # It needs metrics-queues. Unlike the sum above, it also fires while other dead letters are retried.
      - alert: CoorddNewDeadLetters
        expr: max by (job, db, queue) (coordd_named_queue_last_dead_letter_timestamp_seconds) + 15 * 60 - time() > 0
        labels: {severity: warning}
        annotations:
          summary: "The queue {{ $labels.queue }} of {{ $labels.job }} has new dead letters."
          description: coordd queue dead shows their errors.

      # It names the queue if metrics-queues selects it.
      - alert: CoorddQueueWithoutWorkers
        expr: (max by (job, db, queue) (coordd_named_queue_without_workers) > 0 or on (job) max by (job) (coordd_queues_without_workers)) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A queue of {{ $labels.job }} has a backlog, and no worker has asked for over 5 minutes."
          description: coordd queue list shows when a worker last asked.

      # Likewise. Raise the threshold for a queue whose rate makes jobs wait that long.
      - alert: CoorddQueueJobsOld
        expr: max by (job, db, queue) (coordd_named_queue_oldest_ready_seconds) > 1800 or on (job) max by (job) (coordd_queue_oldest_ready_seconds) > 1800
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A ready job of {{ $labels.job }} has waited for over 30 minutes."
          description: coordd queue list shows each queue's oldest job and its limits. Add workers, or raise a limit.

      # It names the pool if metrics-pools selects it.
      - alert: CoorddPoolUnavailable
        expr: (max by (job, db, pool) (coordd_named_pool_unavailable) > 0 or on (job) max by (job) (coordd_pools_unavailable)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A pool of {{ $labels.job }} has no member to pick."
          description: coordd pool list shows it, and coordd pool show says why. If the service is gone for good, use coordd pool retire.
