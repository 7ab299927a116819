# Tests the alerts in cases that are hard to reproduce: promtool test rules alerts_test.yml
#
# Targets are a1, a2 and a3 of the cluster "a", b1 of "b", and alone, a standalone node. Series of a target that cannot be
# scraped end with "stale", as Prometheus writes it.
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: two clusters in one job, with the same names in both
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x80}
      - {series: 'millrace_node_info{job="millrace",instance="b1",cluster_id="b",node_id="4"}', values: 1x80}
      - {series: 'millrace_partition_has_leader{job="millrace",instance="a1",partition="0"}', values: 1x80}
      - {series: 'millrace_partition_has_leader{job="millrace",instance="b1",partition="0"}', values: 0x80}
      - {series: 'millrace_backup_age_seconds{job="millrace",instance="a1"}', values: 60x80}
      - {series: 'millrace_backup_age_seconds{job="millrace",instance="b1"}', values: 9000x80}
      - {series: 'millrace_backup_every_seconds{job="millrace",instance="a1"}', values: 3600x80}
      - {series: 'millrace_backup_every_seconds{job="millrace",instance="b1"}', values: 3600x80}
      - {series: 'millrace_group_late{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x80}
      - {series: 'millrace_group_late{job="millrace",instance="b1",db="db0",stream="jobs",group="crew"}', values: 0x80}
      - {series: 'millrace_group_deliveries_total{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 0+1000x80}
      - {series: 'millrace_group_deliveries_total{job="millrace",instance="b1",db="db0",stream="jobs",group="crew"}', values: 0+1x80}
      - {series: 'millrace_group_redeliveries_total{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 0x80}
      - {series: 'millrace_group_redeliveries_total{job="millrace",instance="b1",db="db0",stream="jobs",group="crew"}', values: 0+1x80}
    alert_rule_test:
      - eval_time: 2m
        alertname: MillracePartitionWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, cluster_id: b, partition: 0}
            exp_annotations:
              summary: partition 0 of cluster b has no leader
              action: Start the nodes that are down to restore a quorum. "millrace cluster status" lists them.
      - eval_time: 2m
        alertname: MillraceBackupLate
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: b}
            exp_annotations:
              summary: cluster b of millrace has not completed a backup for 2h 30m 0s
              action: Search the nodes' logs for "backup failed". Usually the backup directory is full or missing, or the access key has expired. Retry with "redis-cli MILLRACE BACKUP NOW".
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, cluster_id, alertstate) (ALERTS{alertname=~"MillraceGroupLate|MillraceRedeliversOften"})
        exp_samples:
          - {labels: '{alertname="MillraceGroupLate",cluster_id="a",alertstate="firing"}', value: 1}
          - {labels: '{alertname="MillraceRedeliversOften",cluster_id="b",alertstate="firing"}', value: 1}

  - name: alerts about a node name its cluster
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x80}
      - {series: 'millrace_disk_nearly_full{job="millrace",instance="a1"}', values: 1x80}
      - {series: 'millrace_memory_nearly_full{job="millrace",instance="a1"}', values: 1x80}
      - {series: 'millrace_replicas_differing{job="millrace",instance="a1"}', values: 1x80}
      - {series: 'millrace_pack_damaged{job="millrace",instance="a1"}', values: 1x80}
      - {series: 'millrace_snapshot_failed{job="millrace",instance="a1"}', values: 1x80}
      - {series: 'millrace_partition_queued_bytes{job="millrace",instance="a1",partition="0"}', values: 17000000x80}
      - {series: 'redis_connected_clients{job="millrace",instance="a1"}', values: 95x80}
      - {series: 'redis_config_maxclients{job="millrace",instance="a1"}', values: 100x80}
      - {series: 'millrace_sync_seconds_sum{job="millrace",instance="a1"}', values: 0+1x80}
      - {series: 'millrace_sync_seconds_count{job="millrace",instance="a1"}', values: 0+10x80}
      - {series: 'millrace_tls_certificate_expires_seconds{job="millrace",instance="a1"}', values: 86400x80}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname) (ALERTS{instance="a1",cluster_id="a",alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MillraceDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="MillraceMemoryNearlyFull"}', value: 1}
          - {labels: '{alertname="MillraceReplicasDiffer"}', value: 1}
          - {labels: '{alertname="MillraceOldEntriesDamaged"}', value: 1}
          - {labels: '{alertname="MillraceSnapshotFails"}', value: 1}
          - {labels: '{alertname="MillraceFallsBehind"}', value: 1}
          - {labels: '{alertname="MillraceClientsNearlyFull"}', value: 1}
          - {labels: '{alertname="MillraceSlowDisk"}', value: 1}
          - {labels: '{alertname="MillraceCertificateEndsSoon"}', value: 1}

  - name: a3 rejects the scraper's password, and the others reach it
    interval: 15s
    input_series:
      - {series: 'up{job="millrace",instance="a1"}', values: 1x60}
      - {series: 'up{job="millrace",instance="a3"}', values: 1x4 0x60}
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x60}
      - {series: 'millrace_node_info{job="millrace",instance="a3",cluster_id="a",node_id="3"}', values: 1x4 stale}
      - {series: 'millrace_node_linked{job="millrace",instance="a1",node_id="1"}', values: 1x60}
      - {series: 'millrace_node_linked{job="millrace",instance="a1",node_id="3"}', values: 1x60}
      - {series: 'millrace_node_linked{job="millrace",instance="a3",node_id="3"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 10m, alertname: MillraceDown, exp_alerts: []}
      - eval_time: 10m
        alertname: MillraceNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, instance: a3, cluster_id: a, node_id: 3}
            exp_annotations:
              summary: a3 cannot be scraped, but other nodes can reach it
              action: The Prometheus Targets page shows the cause (401 is a wrong password, 503 a node that is still starting).

  - name: all nodes reject the scraper's password, so none reports on the others
    interval: 15s
    input_series:
      - {series: 'up{job="millrace",instance="a1"}', values: 1x4 0x60}
      - {series: 'up{job="millrace",instance="alone"}', values: 0x60}
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x4 stale}
      - {series: 'millrace_node_linked{job="millrace",instance="a1",node_id="1"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 10m, alertname: MillraceDown, exp_alerts: []}
      - eval_time: 10m
        alertname: MillraceNotScraped
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, instance: a1, cluster_id: a, node_id: 1}
            exp_annotations:
              summary: a1 cannot be scraped, and no other node reports whether it is up
              action: Check that the node is running. If it is, the Prometheus Targets page shows the cause (401 is a wrong password, 503 a node that is still starting).
          - exp_labels: {severity: critical, job: millrace, instance: alone}
            exp_annotations:
              summary: alone cannot be scraped, and no other node reports whether it is up
              action: Check that the node is running. If it is, the Prometheus Targets page shows the cause (401 is a wrong password, 503 a node that is still starting).

  - name: a3 is down
    interval: 15s
    input_series:
      - {series: 'up{job="millrace",instance="a1"}', values: 1x60}
      - {series: 'up{job="millrace",instance="a3"}', values: 1x4 0x60}
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x60}
      - {series: 'millrace_node_info{job="millrace",instance="a3",cluster_id="a",node_id="3"}', values: 1x4 stale}
      - {series: 'millrace_node_linked{job="millrace",instance="a1",node_id="1"}', values: 1x60}
      - {series: 'millrace_node_linked{job="millrace",instance="a1",node_id="3"}', values: 1x4 0x60}
      - {series: 'millrace_node_linked{job="millrace",instance="a3",node_id="3"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 10m, alertname: MillraceNotScraped, exp_alerts: []}
      - eval_time: 10m
        alertname: MillraceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, instance: a3, cluster_id: a, node_id: 3}
            exp_annotations:
              summary: "a3 is down: no other node can reach it"
              action: Start the node. Its log shows why it stopped. Acknowledged writes are on its disk.

  - name: a new node leads partition 0, and is no target yet
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x60}
      - {series: 'millrace_node_info{job="millrace",instance="a2",cluster_id="a",node_id="2"}', values: 1x60}
      - {series: 'millrace_partition_has_leader{job="millrace",instance="a1",partition="0"}', values: 1x60}
      - {series: 'millrace_partition_has_leader{job="millrace",instance="a2",partition="0"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 10m, alertname: MillracePartitionWithoutLeader, exp_alerts: []}

  # The leader of the stream's partition is a1, from 3:00 on a2, from 12:00 on a1 again. Between the last scrape of the one and
  # the first of the other nobody tells of the group for a minute.
  - name: a group stays late when the leader moves
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x100}
      - {series: 'millrace_node_info{job="millrace",instance="a2",cluster_id="a",node_id="2"}', values: 1x100}
      - {series: 'millrace_group_late{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x11 stale _x38 1x8 0x30}
      - {series: 'millrace_group_late{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 1x31 stale}
      - {series: 'millrace_group_repeated_deliveries{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 7x11 stale}
      - {series: 'millrace_group_parked{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 7x11 stale}
      - {series: 'millrace_group_repeated_deliveries{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 7x80}
      - {series: 'millrace_group_parked{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 7x80}
      - {series: 'millrace_group_unfinished_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 4000x11 stale}
      - {series: 'millrace_group_unfinished_seconds{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 4000x80}
      - {series: 'millrace_group_lag_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 0x11 stale}
      - {series: 'millrace_group_lag_seconds{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 0x80}
      # An entry has become a dead letter after the last scrape of a1 as the leader.
      - {series: 'millrace_group_dead_letters_total{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 5x11 stale}
      - {series: 'millrace_group_dead_letters_total{job="millrace",instance="a2",db="db0",stream="jobs",group="crew"}', values: _x15 6x80}
    alert_rule_test:
      - eval_time: 5m
        alertname: MillraceGroupLate
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, db: db0, stream: jobs, group: crew}
            exp_annotations:
              summary: group crew of stream jobs is lagging
              action: XINFO CONSUMERS shows which consumers are idle while holding pending entries; XAUTOCLAIM transfers those entries to another consumer. If none is idle, start more consumers.
      - {eval_time: 16m, alertname: MillraceGroupLate, exp_alerts: []} # it has caught up
    promql_expr_test:
      # One alert without a gap: at each of the evaluations from 5:00 to 14:00.
      - eval_time: 14m
        expr: count_over_time(ALERTS{alertname="MillraceGroupLate",alertstate="firing"}[9m])
        exp_samples:
          - {labels: '{alertname="MillraceGroupLate",alertstate="firing",severity="warning",job="millrace",cluster_id="a",db="db0",stream="jobs",group="crew"}', value: 37}
      - eval_time: 5m
        expr: count by (alertname, cluster_id) (ALERTS{alertname=~"Millrace(EntryFails|EntryUnfinished|DeadLetters|JobsParked)",alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MillraceJobsParked",cluster_id="a"}', value: 1}
          - {labels: '{alertname="MillraceEntryFails",cluster_id="a"}', value: 1}
          - {labels: '{alertname="MillraceEntryUnfinished",cluster_id="a"}', value: 1}
          - {labels: '{alertname="MillraceDeadLetters",cluster_id="a"}', value: 1}

  - name: a paused queue that holds its stream beyond a limit is named
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x60}
      - {series: 'millrace_group_paused{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x60}
      - {series: 'millrace_group_holds_retention{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x30 0x30}
    alert_rule_test:
      - eval_time: 6m
        alertname: MillraceRetentionHeld
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, db: db0, stream: jobs, group: crew}
            exp_annotations:
              summary: group crew holds stream jobs beyond its retention limit
              action: Retention keeps unfinished jobs, so the stream grows. Start or add workers, and retry parked jobs. REFUSE limits the backlog. EXPIRE with DEADLETTER moves old jobs to a dead-letter queue. If the group is abandoned, delete it.
      - {eval_time: 12m, alertname: MillraceRetentionHeld, exp_alerts: []}

  - name: a group that misses entries is named, also during a pause
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x80}
      - {series: 'millrace_group_paused{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x80}
      - {series: 'millrace_group_missed_total{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 7x8 107x72}
    alert_rule_test:
      - {eval_time: 1m, alertname: MillraceEntriesMissed, exp_alerts: []}
      - eval_time: 4m
        alertname: MillraceEntriesMissed
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, db: db0, stream: jobs, group: crew}
            exp_annotations:
              summary: retention deleted entries of stream jobs before group crew had finished them
              action: Start or add consumers, or raise the limit. To keep such entries, add ACKED to the stream's retention. If the group is abandoned, delete it.
      - {eval_time: 15m, alertname: MillraceEntriesMissed, exp_alerts: []}

  - name: a long job raises alerts only beyond ACKWAIT
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x60}
      - {series: 'millrace_group_unfinished_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="within"}', values: 4000x60}
      - {series: 'millrace_group_lag_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="within"}', values: 0x60}
      - {series: 'millrace_group_ack_wait_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="within"}', values: 7200x60}
      - {series: 'millrace_group_timing_out{job="millrace",instance="a1",db="db0",stream="jobs",group="within"}', values: 0x60}
      - {series: 'millrace_group_unfinished_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="beyond"}', values: 4000x60}
      - {series: 'millrace_group_lag_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="beyond"}', values: 0x60}
      - {series: 'millrace_group_ack_wait_seconds{job="millrace",instance="a1",db="db0",stream="jobs",group="beyond"}', values: 30x60}
      - {series: 'millrace_group_timing_out{job="millrace",instance="a1",db="db0",stream="jobs",group="beyond"}', values: 1x60}
    promql_expr_test:
      - eval_time: 10m
        expr: count by (alertname, group) (ALERTS{stream="jobs",alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MillraceJobsTimeOut",group="beyond"}', value: 1}
          - {labels: '{alertname="MillraceEntryUnfinished",group="beyond"}', value: 1}

  - name: writes are rejected, for one reason after another
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x20}
      - {series: 'millrace_node_info{job="millrace",instance="a2",cluster_id="a",node_id="2"}', values: 1x20}
      - {series: 'millrace_writes_refused{job="millrace",instance="a1",why="no-leader"}', values: 0 0 0 0 1 1 0x14}
      - {series: 'millrace_writes_refused{job="millrace",instance="a1",why="disks"}', values: 0 0 0 0 0 0 1x14}
      - {series: 'millrace_writes_refused{job="millrace",instance="a2",why="disks"}', values: 1x20}
    alert_rule_test:
      - eval_time: 15s
        alertname: MillraceRefusesChanges
      - eval_time: 90s
        alertname: MillraceRefusesChanges
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, instance: a1, cluster_id: a}
            exp_annotations:
              summary: a1 cannot accept writes
              action: Run "millrace health" on that machine, or read the first line of the console, for the cause and the remedy.
          - exp_labels: {severity: critical, job: millrace, instance: a2, cluster_id: a}
            exp_annotations:
              summary: a2 cannot accept writes
              action: Run "millrace health" on that machine, or read the first line of the console, for the cause and the remedy.

  - name: files vanish from the archive, and the scraper may not read streams
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x400}
      - {series: 'millrace_archive_last_loss_seconds{job="millrace",instance="a1"}', values: 0x42 630x358}
      - {series: 'millrace_streams_unreadable{job="millrace",instance="a1"}', values: 0x42 3x100 0x258}
    promql_expr_test:
      - {eval_time: 9m, expr: ALERTS, exp_samples: []}
      - eval_time: 20m
        expr: count by (alertname, cluster_id) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MillraceArchiveLostFiles",cluster_id="a"}', value: 1}
          - {labels: '{alertname="MillraceStreamsUnreadable",cluster_id="a"}', value: 1}
      - {eval_time: 80m, expr: ALERTS, exp_samples: []}

  - name: an archive, its standby, and a cluster that was replaced
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x400}
      - {series: 'millrace_node_info{job="millrace",instance="a2",cluster_id="a",node_id="2"}', values: 1x400}
      - {series: 'millrace_node_info{job="millrace",instance="b1",cluster_id="b",node_id="4"}', values: 1x400}
      - {series: 'millrace_node_info{job="millrace",instance="alone",cluster_id="c",node_id="5"}', values: 1x400}
      - {series: 'millrace_archive_behind_seconds{job="millrace",instance="a1"}', values: 3x20 3+15x20 3x360}
      - {series: 'millrace_archive_behind_seconds{job="millrace",instance="a2"}', values: 900x400}
      - {series: 'millrace_archive_last_gap_seconds{job="millrace",instance="a1"}', values: 0x42 630x358}
      - {series: 'millrace_standby_behind_seconds{job="millrace",instance="b1"}', values: 6x20 6+15x20 6x360}
      - {series: 'millrace_writes_refused{job="millrace",instance="b1",why="standby"}', values: 1x400}
      - {series: 'millrace_writes_refused{job="millrace",instance="b1",why="disk"}', values: 0x400}
      - {series: 'millrace_writes_refused{job="millrace",instance="alone",why="replaced"}', values: 0x30 1x370}
    promql_expr_test:
      - {eval_time: 4m, expr: ALERTS, exp_samples: []}
      - eval_time: 9m
        expr: count by (alertname, cluster_id) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MillraceArchiveLate",cluster_id="a"}', value: 1}
          - {labels: '{alertname="MillraceStandbyLate",cluster_id="b"}', value: 1}
          - {labels: '{alertname="MillraceReplaced",cluster_id="c"}', value: 1}
      - eval_time: 20m
        expr: count by (alertname, cluster_id) (ALERTS{cluster_id!="c"})
        exp_samples:
          - {labels: '{alertname="MillraceArchiveGap",cluster_id="a"}', value: 1}
      - {eval_time: 80m, expr: 'ALERTS{cluster_id!="c"}', exp_samples: []}

  - name: a paused group raises no alert
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x80}
      - {series: 'millrace_group_repeated_deliveries{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 7x80}
      - {series: 'millrace_group_parked{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 7x80}
      - {series: 'millrace_group_paused{job="millrace",instance="a1",db="db0",stream="jobs",group="crew"}', values: 1x40 0x40}
    promql_expr_test:
      - {eval_time: 9m, expr: ALERTS, exp_samples: []}
      - {eval_time: 19m, expr: count(ALERTS), exp_samples: [{labels: '{}', value: 2}]}

  - name: a topic raises one alert if its shards stay unavailable
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x40}
      - {series: 'millrace_topic_shards_unavailable{job="millrace",instance="a1",db="db0",stream="orders"}', values: 4 0x10 4x29}
    promql_expr_test:
      - {eval_time: 2m, expr: ALERTS, exp_samples: []}
      - eval_time: 6m
        expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        exp_samples: [{labels: '{alertname="MillraceShardsUnavailable",stream="orders"}', value: 1}]

  - name: one alert for each faulty disk or link, whichever nodes report it, and none for a slow link
    interval: 15s
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x20}
      - {series: 'millrace_node_info{job="millrace",instance="a2",cluster_id="a",node_id="2"}', values: 1x20}
      - {series: 'millrace_disk_fault{job="millrace",instance="a1",node_id="3",addr="a3",condition="slow"}', values: 1x2 stale}
      - {series: 'millrace_disk_fault{job="millrace",instance="a1",node_id="3",addr="a3",condition="stalled"}', values: _x3 1x6 stale}
      - {series: 'millrace_link_fault{job="millrace",instance="a1",from="a2",to="a3",direction="one-way",condition="broken"}', values: 1x9 stale}
      - {series: 'millrace_link_fault{job="millrace",instance="a2",from="a2",to="a3",direction="one-way",condition="broken"}', values: 1x9 stale}
      - {series: 'millrace_link_fault{job="millrace",instance="a1",from="a1",to="a3",direction="both",condition="flapping"}', values: 1x9 stale}
      - {series: 'millrace_link_fault{job="millrace",instance="a1",from="a1",to="a2",direction="both",condition="slow"}', values: 1x20}
    alert_rule_test:
      - eval_time: 75s
        alertname: MillraceDiskFault
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, node_id: 3, addr: a3}
            exp_annotations:
              summary: the disk of a3 is stalled, or much slower than those of the other nodes
              action: Check that node's volume, or replace the node. Until then, "millrace cluster status" shows which nodes are safe to restart.
      - eval_time: 75s
        alertname: MillraceLinkFault
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, from: a2, to: a3, direction: one-way}
            exp_annotations:
              summary: the link from a2 to a3 is broken
              action: Both nodes are running. Check firewalls, routes and packet loss between their cluster addresses.
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, from: a1, to: a3, direction: both}
            exp_annotations:
              summary: the link from a1 to a3 is broken or flapping in both directions
              action: Both nodes are running. Check firewalls, routes and packet loss between their cluster addresses.
      - {eval_time: 4m, alertname: MillraceDiskFault}
      - {eval_time: 4m, alertname: MillraceLinkFault}

  - name: clocks that are ahead or behind
    interval: 1m
    input_series:
      - {series: 'millrace_node_info{job="millrace",instance="a1",cluster_id="a",node_id="1"}', values: 1x12}
      - {series: 'millrace_clock_offset_seconds{job="millrace",instance="a1"}', values: 30x3 -40x3 1x4}
      - {series: 'millrace_system_clock_offset_seconds{job="millrace",instance="a1"}', values: -30x3 0x8}
    alert_rule_test:
      - eval_time: 3m
        alertname: MillraceClockOffset
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, cluster_id: a}
            exp_annotations:
              summary: the clock of a partition differs from the system time by 30s
              action: If the system time is correct, run "millrace cluster sync-clock".
      - eval_time: 7m
        alertname: MillraceClockOffset
        exp_alerts:
          - exp_labels: {severity: critical, job: millrace, cluster_id: a}
            exp_annotations:
              summary: the clock of a partition differs from the system time by 40s
              action: If the system time is correct, run "millrace cluster sync-clock".
      - eval_time: 3m
        alertname: MillraceSystemClockOffset
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, cluster_id: a, instance: a1}
            exp_annotations:
              summary: the system clock of a1 differs from those of other nodes
              action: Check time synchronization on that machine.
      - {eval_time: 11m, alertname: MillraceClockOffset}
      - {eval_time: 11m, alertname: MillraceSystemClockOffset}
