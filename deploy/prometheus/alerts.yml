# Alert rules for Millrace. Each says what to do in its annotation.
#
# Metrics of a node don't name its cluster, only millrace_node_info does. The rules find it in millrace:node, so that one
# Prometheus can watch several clusters.
groups:
  - name: millrace
    rules:
      # The cluster and the id of each node, by target. A node that can't be scraped any more keeps them. One of version 0.2
      # does not tell them: its job stands for its cluster.
      - record: millrace:node
        expr: |
          group by (job, instance, cluster_id, node_id) (millrace_node_info)
          or on (job, instance) (millrace:node and on (job, instance) up)
          or on (job, instance) group by (job, instance) (millrace_log_bytes)
      # 1 while any node that is scraped has a link with that one.
      - record: millrace:node_linked
        expr: max by (cluster_id, node_id) (millrace_node_linked * on (job, instance) group_left (cluster_id) millrace:node)
      # Targets without figures. Why that is, Prometheus does not tell: a node that is down looks like a wrong password.
      - record: millrace:not_scraped
        expr: |
          (up == 0) + on (job, instance) group_left (cluster_id, node_id) millrace:node
          or on (job, instance) (up{job="millrace"} == 0) + 1

      # What the leader of a stream tells of a group. These series go on when another node leads, from its next scrape on.
      # Until then alerts take the last value, so that "for" does not begin anew.
      - record: millrace:group_late
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_late * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_repeated_deliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_repeated_deliveries * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_unfinished_seconds # less the lag: while a group catches up, all that it gets is old
        expr: max by (job, cluster_id, db, stream, group) ((millrace_group_unfinished_seconds - millrace_group_lag_seconds) * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_deliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_deliveries_total * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_redeliveries
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_redeliveries_total * on (job, instance) group_left (cluster_id) millrace:node)
      - record: millrace:group_dead_letters
        expr: max by (job, cluster_id, db, stream, group) (millrace_group_dead_letters_total * on (job, instance) group_left (cluster_id) millrace:node)

      - alert: MillraceDown
        expr: millrace:not_scraped and on (cluster_id, node_id) millrace:node_linked == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down: no other node reaches it"
          action: Start the node. Its log says why it ended; what it acknowledged is on its disk.
      - alert: MillraceNotScraped
        expr: millrace:not_scraped unless on (cluster_id, node_id) millrace:node_linked
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't be scraped, and no other node tells whether it is up"
          action: See whether it runs. If it does, the page Targets of Prometheus has the cause. 401 is a wrong password, 503 a node that is still starting.
      - alert: MillraceNotScraped
        expr: millrace:not_scraped and on (cluster_id, node_id) millrace:node_linked == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't be scraped, but other nodes reach it"
          action: The page Targets of Prometheus has the cause. 401 is a wrong password, 503 a node that is still starting.
      - alert: MillraceRefusesChanges
        # Nodes of version 0.2.0 have only the second metric.
        expr: (max without (why) (millrace_writes_refused{why!~"standby|replaced"}) or millrace_log_refuses) * on (job, instance) group_left (cluster_id) millrace:node == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "clients can't write on {{ $labels.instance }}"
          action: '"millrace health" on that machine, and the first line of the console, say why and what to do.'
      - alert: MillraceDiskNearlyFull
        expr: millrace_disk_nearly_full * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} may lack room for the next snapshot"
          action: Free space or enlarge the disk before changes are refused. XTRIM and deadlines make the data smaller.
      # The leader may be a node that is not scraped, but all others know it. One of version 0.2 tells only whether it leads itself.
      - alert: MillracePartitionWithoutLeader
        expr: |
          max by (job, cluster_id, partition) (
            (millrace_partition_has_leader or millrace_partition_leads) * on (job, instance) group_left (cluster_id) millrace:node
          ) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "partition {{ $labels.partition }} of cluster {{ $labels.cluster_id }} has no leader"
          action: Bring nodes back until most of the cluster's nodes answer. "millrace cluster status" shows which are missing.
      - alert: MillraceReplicasDiffer
        expr: millrace_replicas_differing * on (job, instance) group_left (cluster_id) millrace:node > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas hold another state than the others"
          action: Check the memory of the machine that the log of the nodes names. Its replica gets the leader's state by itself.
      - alert: MillraceMemoryNearlyFull
        expr: millrace_memory_nearly_full * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses nine tenths of maxmemory"
          action: Trim streams with XTRIM, give keys a deadline, or raise maxmemory. At the limit commands that need memory are refused.
      - alert: MillraceClientsNearlyFull
        expr: (redis_connected_clients > 0.9 * redis_config_maxclients) * on (job, instance) group_left (cluster_id) millrace:node
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} clients, and hardly room for more"
          action: Look for a program that opens connections and keeps them with CLIENT LIST, or raise maxclients.
      - alert: MillraceSnapshotFails
        expr: millrace_snapshot_failed * on (job, instance) group_left (cluster_id) millrace:node == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't write a snapshot"
          action: The node's log says why. Until a snapshot succeeds the log grows, and a start takes longer.
      - alert: MillraceOldEntriesDamaged
        expr: millrace_pack_damaged * on (job, instance) group_left (cluster_id) millrace:node > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged files with old entries of streams"
          action: The node's log names file and offset. In a cluster it mends them. If the alert stays, keep the backups that there are, stop the node, and run "millrace check".
      - alert: MillraceBackupLate
        expr: |
          min by (job, cluster_id) (millrace_backup_age_seconds * on (job, instance) group_left (cluster_id) millrace:node)
          > 2 * max by (job, cluster_id) (millrace_backup_every_seconds * on (job, instance) group_left (cluster_id) millrace:node)
        labels: {severity: warning}
        annotations:
          summary: "cluster {{ $labels.cluster_id }} of {{ $labels.job }} has made no backup for {{ $value | humanizeDuration }}"
          action: The log of the nodes says why, in lines with "backup failed". Mostly the folder is full or gone, or the access key has ended. "redis-cli MILLRACE BACKUP NOW" tries again.
      # One node writes the archive, and the others hear of it. Each node of a standby follows by itself.
      - alert: MillraceArchiveLate
        expr: min by (job, cluster_id) (millrace_archive_behind_seconds * on (job, instance) group_left (cluster_id) millrace:node) > 30
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "the archive of cluster {{ $labels.cluster_id }} is {{ $value | humanizeDuration }} behind"
          action: The changes since would be lost with this cluster. The console and "millrace top" say why. Mostly the bucket can't be reached, or the access key has ended.
      - alert: MillraceArchiveGap
        expr: time() - max by (job, cluster_id) ((millrace_archive_last_gap_seconds > 0) * on (job, instance) group_left (cluster_id) millrace:node) < 3600
        labels: {severity: warning}
        annotations:
          summary: "the archive of cluster {{ $labels.cluster_id }} has a gap"
          action: No restore can go to the time in it. See that the backup behind it is made, and give the log more room to wait in.
      - alert: MillraceArchiveLostFiles
        expr: time() - max by (job, cluster_id) ((millrace_archive_last_loss_seconds > 0) * on (job, instance) group_left (cluster_id) millrace:node) < 3600
        labels: {severity: critical}
        annotations:
          summary: "files have vanished from the archive of cluster {{ $labels.cluster_id }}"
          action: If the present can no longer be restored, a backup follows at once. Find what deletes the files, such as a lifecycle rule of the bucket. "millrace top" names them.
      - alert: MillraceStreamsUnreadable
        expr: max by (job, cluster_id) (millrace_streams_unreadable * on (job, instance) group_left (cluster_id) millrace:node) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} streams of cluster {{ $labels.cluster_id }} have no metrics, so no alert covers their groups"
          action: Give the user of Prometheus the right to read all keys, by "ACL SETUSER name %R~*".
      - alert: MillraceStandbyLate
        expr: millrace_standby_behind_seconds * on (job, instance) group_left (cluster_id) millrace:node > 45
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the standby {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          action: Look whether the other side still writes the archive. If it does, the log of this node says why it does not follow.
      - alert: MillraceReplaced
        expr: max without (why) (millrace_writes_refused{why="replaced"}) * on (job, instance) group_left (cluster_id) millrace:node == 1
        labels: {severity: critical}
        annotations:
          summary: "another cluster has taken over from {{ $labels.instance }}"
          action: Send clients there. Keep the folders of this cluster, which may have changes that the other one lacks, and start its nodes with empty ones and --follow.
      - alert: MillraceFallsBehind
        expr: millrace_partition_queued_bytes * on (job, instance) group_left (cluster_id) millrace:node > 16e6
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "changes wait for the log of partition {{ $labels.partition }} on {{ $labels.instance }}"
          action: The disk is slower than what clients send. Look at its load, and at what else writes to it.
      - alert: MillraceGroupLate
        expr: last_over_time(millrace:group_late[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} is late"
          action: XINFO CONSUMERS shows which consumers are silent and hold entries; XAUTOCLAIM gives these to another. If none is silent, start more.
      - alert: MillraceEntryFails
        expr: last_over_time(millrace:group_repeated_deliveries[3m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} was given one entry {{ $value }} times"
          action: Its consumers may fail on that entry. The console shows it under "Worth a look", XPENDING with the count of deliveries. Once you know why, XACK it.
      - alert: MillraceDeadLetters
        expr: increase(millrace:group_dead_letters[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has given up {{ $value | printf \"%.0f\" }} entries"
          action: The console shows the dead-letter stream with the causes. Once they are mended, send the letters back there, or with XQ.REDRIVE.
      - alert: MillraceRedeliversOften
        expr: increase(millrace:group_redeliveries[10m]) > 10 + 0.1 * increase(millrace:group_deliveries[10m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} was given {{ $value | printf \"%.0f\" }} entries again in ten minutes"
          action: Its consumers fail or end, or need longer than the ACKWAIT of XQ.SET. Look at their logs; a consumer with long work says so with XQ.TOUCH.
      - alert: MillraceEntryUnfinished
        expr: last_over_time(millrace:group_unfinished_seconds[3m]) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} of stream {{ $labels.stream }} has an entry that is {{ $value | humanizeDuration }} old and not acknowledged"
          action: XPENDING shows it first, with its consumer and how often it was delivered. DEADLETTER of XQ.SET bounds how often that is tried.
      - alert: MillraceSlowDisk
        expr: (rate(millrace_sync_seconds_sum[5m]) > 0.05 * rate(millrace_sync_seconds_count[5m])) * on (job, instance) group_left (cluster_id) millrace:node
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a sync of the log takes {{ $labels.instance }} over 50 ms on average"
          action: Every change waits for a sync. Look at what else writes to the disk of the data folder, and at the health of that disk.
      - alert: MillraceCertificateEndsSoon
        expr: (millrace_tls_certificate_expires_seconds > 0 and millrace_tls_certificate_expires_seconds - time() < 14 * 86400) * on (job, instance) group_left (cluster_id) millrace:node
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends within two weeks"
          action: Write a new one to tls-cert-file and tls-key-file. The node reads it within a minute, no restart is needed.
