# Alert rules for Millrace. The action annotation of each alert gives the remedy.
#
# Only millrace_node_info has the cluster ID. The rules join it in from millrace:node, so that one
# Prometheus can monitor several clusters.
groups:
  - name: millrace
    rules:
      # The cluster ID and node ID of each target, kept after it can no longer be scraped.
      - record: millrace:node
        expr: |
          group by (job, instance, cluster_id, node_id) (millrace_node_info)
          or on (job, instance) (millrace:node and on (job, instance) up)
      # 1 while any scraped node is connected to that node.
      - record: millrace:node_linked
        expr: max by (cluster_id, node_id) (millrace_node_linked * on (job, instance) group_left (cluster_id) millrace:node)
      # Targets without metrics. Prometheus does not expose the cause: a node that is down looks like a wrong password.
      - record: millrace:not_scraped
        expr: |
          (up == 0) + on (job, instance) group_left (cluster_id, node_id) millrace:node
          or on (job, instance) (up{job="millrace"} == 0) + 1

      # Consumer group metrics, as reported by the stream's leader. After a leader change, these series continue from the next
      # scrape. Until then, alerts use the last value, so that "for" does not restart.
      - record: millrace:group_paused
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_paused * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_parked
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_parked * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_holds_retention
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_holds_retention * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_ack_wait_seconds
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_ack_wait_seconds * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_timing_out
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_timing_out * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_late
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_late * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_repeated_deliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_repeated_deliveries * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_unfinished_seconds # minus the lag: while a group catches up, every entry it receives is old
        expr: max by (job, cluster_id, db, stream, group) ((millrace_group_unfinished_seconds - millrace_group_lag_seconds) * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_deliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_deliveries_total * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_redeliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_redeliveries_total * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_missed
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_missed_total * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_dead_letters
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_dead_letters_total * on (job, instance) group_left (cluster_id) millrace:node)

      - alert: MillraceDown
        expr: millrace:not_scraped and on (cluster_id, node_id) millrace:node_linked == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down: no other node can reach it"
          action: Start the node. Its log shows why it stopped. Acknowledged writes are on its disk.
      - alert: MillraceNotScraped
        expr: millrace:not_scraped unless on (cluster_id, node_id) millrace:node_linked
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, and no other node reports whether it is up"
          action: Check that the node is running. If it is, the Prometheus Targets page shows the cause (401 is a wrong password, 503 a node that is still starting).
      - alert: MillraceNotScraped
        expr: millrace:not_scraped and on (cluster_id, node_id) millrace:node_linked == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, but other nodes can reach it"
          action: The Prometheus Targets page shows the cause (401 is a wrong password, 503 a node that is still starting).
      - alert: MillraceRefusesChanges
        expr: max without (why) (millrace_writes_refused{why!~"standby|replaced"}) * on (job, instance) group_left (cluster_id) millrace:node == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot accept writes"
          action: Run "millrace health" on that machine, or read the first line of the console, for the cause and the remedy.
      - alert: MillraceDiskNearlyFull
        expr: millrace_disk_nearly_full * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} may not have enough free space for the next snapshot"
          action: Free some space or enlarge the disk before writes are rejected. XTRIM and key expiration reduce the data size.
      # The leader may not be scraped, but the other nodes know it.
      - alert: MillracePartitionWithoutLeader
        expr: |
          max by (job, cluster_id, partition) (
            millrace_partition_has_leader * on (job, instance) group_left (cluster_id) millrace:node
          ) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "partition {{ $labels.partition }} of cluster {{ $labels.cluster_id }} has no leader"
          action: Start the nodes that are down to restore a quorum. "millrace cluster status" lists them.
      # Every node reports the faults of the whole cluster. A fault can alternate between conditions, which must not restart "for".
      - alert: MillraceDiskFault
        expr: max by (job, cluster_id, node_id, addr) (millrace_disk_fault * on (job, instance) group_left (cluster_id) millrace:node)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.addr }} is stalled, or much slower than those of the other nodes"
          action: Check that node's volume, or replace the node. Until then, "millrace cluster status" shows which nodes are safe to restart.
      # Slow links raise no alert, because they are permanent between regions.
      - alert: MillraceLinkFault
        expr: max by (job, cluster_id, from, to, direction) (millrace_link_fault{condition!="slow"} * on (job, instance) group_left (cluster_id) millrace:node)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'the link from {{ $labels.from }} to {{ $labels.to }} is {{ if eq $labels.direction "both" }}broken or flapping in both directions{{ else }}broken{{ end }}'
          action: Both nodes are running. Check firewalls, routes and packet loss between their cluster addresses.
      - alert: MillraceClockOffset
        expr: max by (job, cluster_id) (abs(millrace_clock_offset_seconds) * on (job, instance) group_left (cluster_id) millrace:node) > 5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: the clock of a partition differs from the system time by {{ $value | humanizeDuration }}
          action: If the system time is correct, run "millrace cluster sync-clock".
      - alert: MillraceSystemClockOffset
        expr: abs(millrace_system_clock_offset_seconds) * on (job, instance) group_left (cluster_id) millrace:node > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: the system clock of {{ $labels.instance }} differs from those of other nodes
          action: Check time synchronization on that machine.
      - alert: MillraceReplicasDiffer
        expr: millrace_replicas_differing * on (job, instance) group_left (cluster_id) millrace:node > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas have a state that differs from the other replicas"
          action: Test the memory of the machine named in the nodes' logs. Its replica is restored from the leader automatically.
      - alert: MillraceMemoryNearlyFull
        expr: millrace_memory_nearly_full * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of maxmemory"
          action: Trim streams with XTRIM, set a TTL on keys, or raise maxmemory. At the limit, commands that need more memory are rejected.
      - alert: MillraceClientsNearlyFull
        expr: (redis_connected_clients > 0.9 * redis_config_maxclients) * on (job, instance) group_left (cluster_id) millrace:node
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} clients, over 90% of maxclients"
          action: Use CLIENT LIST to find an application that leaks connections, or raise maxclients.
      - alert: MillraceSnapshotFails
        expr: millrace_snapshot_failed * on (job, instance) group_left (cluster_id) millrace:node == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write a snapshot"
          action: The node's log shows the cause. Until a snapshot succeeds, the write-ahead log keeps growing and restarts take longer.
      - alert: MillraceOldEntriesDamaged
        expr: millrace_pack_damaged * on (job, instance) group_left (cluster_id) millrace:node > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged pack files (cold stream entries)"
          action: The node's log shows the file and offset. A cluster node repairs them automatically. If the alert persists, keep your existing backups, stop the node, and run "millrace check".
      - alert: MillraceBackupLate
        expr: |
          min by (job, cluster_id) (millrace_backup_age_seconds * on (job, instance) group_left (cluster_id) millrace:node)
          > 2 * max by (job, cluster_id) (millrace_backup_every_seconds * on (job, instance) group_left (cluster_id) millrace:node)
        labels: {severity: warning}
        annotations:
          summary: "cluster {{ $labels.cluster_id }} of {{ $labels.job }} has not completed a backup for {{ $value | humanizeDuration }}"
          action: Search the nodes' logs for "backup failed". Usually the backup directory is full or missing, or the access key has expired. Retry with "redis-cli MILLRACE BACKUP NOW".
      # One node writes the archive and reports to the others. Each node of a standby follows the archive independently.
      - alert: MillraceArchiveLate
        expr: min by (job, cluster_id) (millrace_archive_behind_seconds * on (job, instance) group_left (cluster_id) millrace:node) > 30
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "the archive of cluster {{ $labels.cluster_id }} is {{ $value | humanizeDuration }} behind"
          action: Writes that are not archived yet would be lost with this cluster. The console and "millrace top" show the cause. Usually the object store is unreachable, or the access key has expired.
      - alert: MillraceArchiveGap
        expr: time() - max by (job, cluster_id) ((millrace_archive_last_gap_seconds > 0) * on (job, instance) group_left (cluster_id) millrace:node) < 3600
        labels: {severity: warning}
        annotations:
          summary: "the archive of cluster {{ $labels.cluster_id }} has a gap"
          action: Point-in-time recovery to a time within the gap is not possible. Check that the backup after the gap completes.
      - alert: MillraceArchiveLostFiles
        expr: time() - max by (job, cluster_id) ((millrace_archive_last_loss_seconds > 0) * on (job, instance) group_left (cluster_id) millrace:node) < 3600
        labels: {severity: critical}
        annotations:
          summary: "files are missing from the archive of cluster {{ $labels.cluster_id }}"
          action: If the current state can no longer be restored, a new backup starts immediately. Find what deletes the files, such as a bucket lifecycle rule. "millrace top" lists them.
      - alert: MillraceStreamsUnreadable
        expr: max by (job, cluster_id) (millrace_streams_unreadable * on (job, instance) group_left (cluster_id) millrace:node) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} streams of cluster {{ $labels.cluster_id }} have no metrics, so no alert covers their consumer groups"
          action: Grant the Prometheus user permission to read all keys with "ACL SETUSER name %R~*".
      - alert: MillraceShardsUnavailable
        expr: max by (job, cluster_id, db, stream) (millrace_topic_shards_unavailable * on (job, instance) group_left (cluster_id) millrace:node) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards of topic {{ $labels.stream }} are unavailable, so no alert covers its consumer groups"
          action: The topic's page in the console lists their partitions. Start the nodes that are down; "millrace cluster status" lists them.
      - alert: MillraceStandbyLate
        expr: millrace_standby_behind_seconds * on (job, instance) group_left (cluster_id) millrace:node > 45
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "standby {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          action: Check that the primary is still writing to the archive. If it is, this node's log shows why the standby is not following.
      - alert: MillraceReplaced
        expr: max without (why) (millrace_writes_refused{why="replaced"}) * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is fenced: another cluster was promoted to primary"
          action: Point clients to the new primary. Keep this cluster's data directories, which may have writes that the new primary does not have, and start its nodes with empty data directories and --follow.
      - alert: MillraceFallsBehind
        expr: millrace_partition_queued_bytes * on (job, instance) group_left (cluster_id) millrace:node > 16e6
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "writes are queuing for the log of partition {{ $labels.partition }} on {{ $labels.instance }}"
          action: Clients are writing faster than the disk can keep up. Check the load on the disk, and what else writes to it.
      - alert: MillraceGroupLate
        expr: last_over_time(millrace:group_late[3m]) == 1 unless last_over_time(millrace:group_paused[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} is lagging"
          action: XINFO CONSUMERS shows which consumers are idle while holding pending entries; XAUTOCLAIM transfers those entries to another consumer. If none is idle, start more consumers.
      - alert: MillraceEntryFails
        expr: last_over_time(millrace:group_repeated_deliveries[3m]) > 0 unless last_over_time(millrace:group_paused[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has an entry that was delivered {{ $value }} times"
          action: Consumers may be failing on this entry. The console lists it under "Warnings", and XPENDING shows its delivery count. Once you know the cause, XACK it.
      - alert: MillraceJobsTimeOut
        expr: last_over_time(millrace:group_timing_out[3m]) == 1 unless last_over_time(millrace:group_paused[3m]) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has jobs that keep outlasting ACKWAIT"
          action: A job can run on several workers at once. Raise ACKWAIT or extend long jobs with XQ.TOUCH, and check whether workers crash.
      - alert: MillraceJobsParked
        expr: last_over_time(millrace:group_parked[3m]) > 0 unless last_over_time(millrace:group_paused[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has {{ $value }} parked jobs"
          action: A worker rejected them with FATAL. Set DEADLETTER to move them to a dead-letter queue, retry them with XCLAIM, or discard them with XACK.
      - alert: MillraceRetentionHeld # also during a pause, because the stream grows
        expr: last_over_time(millrace:group_holds_retention[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} holds stream {{ $labels.stream }} beyond its retention limit"
          action: Retention keeps unfinished jobs, so the stream grows. Start or add workers, and retry parked jobs. REFUSE limits the backlog. EXPIRE with DEADLETTER moves old jobs to a dead-letter queue. If the group is abandoned, delete it.
      - alert: MillraceEntriesMissed # also during a pause, because the entries are gone
        expr: increase(millrace:group_missed[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "retention deleted entries of stream {{ $labels.stream }} before group {{ $labels.group }} had finished them"
          action: Start or add consumers, or raise the limit. To keep such entries, add ACKED to the stream's retention. If the group is abandoned, delete it.
      - alert: MillraceDeadLetters
        expr: increase(millrace:group_dead_letters[10m]) > 0 unless last_over_time(millrace:group_paused[3m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has dead-lettered {{ $value | printf \"%.0f\" }} entries"
          action: The console shows the dead-letter queue with the causes. After fixing them, redrive the entries from the console or with XQ.REDRIVE.
      - alert: MillraceRedeliversOften
        expr: increase(millrace:group_redeliveries[10m]) > 10 + 0.1 * increase(millrace:group_deliveries[10m]) unless last_over_time(millrace:group_paused[3m]) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} had {{ $value | printf \"%.0f\" }} redeliveries in 10 minutes"
          action: Its consumers are failing, exiting, or taking longer than the ACKWAIT of XQ.SET. Check their logs. A consumer can extend the deadline of a long job with XQ.TOUCH.
      - alert: MillraceEntryUnfinished
        expr: last_over_time(millrace:group_unfinished_seconds[3m]) > 3600 unless last_over_time(millrace:group_paused[3m]) == 1 unless last_over_time(millrace:group_unfinished_seconds[3m]) <= last_over_time(millrace:group_ack_wait_seconds[3m])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has an unacknowledged entry that is {{ $value | humanizeDuration }} old"
          action: XPENDING lists it first, with its consumer and delivery count. The DEADLETTER option of XQ.SET limits the number of delivery attempts.
      - alert: MillraceSlowDisk
        expr: (rate(millrace_sync_seconds_sum[5m]) > 0.05 * rate(millrace_sync_seconds_count[5m])) * on (job, instance) group_left (cluster_id) millrace:node
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "average log fsync latency on {{ $labels.instance }} is over 50 ms"
          action: Every write waits for an fsync. Check the health of the data directory's disk, and what else writes to it.
      - alert: MillraceCertificateEndsSoon
        expr: (millrace_tls_certificate_expires_seconds > 0 and millrace_tls_certificate_expires_seconds - time() < 14 * 86400) * on (job, instance) group_left (cluster_id) millrace:node
        labels: {severity: warning}
        annotations:
          summary: "the TLS certificate of {{ $labels.instance }} expires within two weeks"
          action: Write a new certificate and key to tls-cert-file and tls-key-file. The node reloads them within a minute, without a restart.
