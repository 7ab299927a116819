package web

import (
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func (p *page) node(f *stats.Node, faults overview.Faults) {
	writeMetrics(p, ofNode, []labeled[stats.Node]{{"", f}})
	writeMetrics(p, ofInstance, []labeled[stats.Node]{{instance(f), f}})
	writeMetrics(p, ofWrites, refusals(f))
	writeMetrics(p, ofIdentity, []labeled[stats.Node]{{labels("cluster_id", f.Server.Cluster, "node_id", f.Server.Node), f}})
	writeMetrics(p, ofMembers, withLabels(f.Cluster.Nodes, func(m *stats.Member) string { return labels("node_id", m.Node) }))
	p.faults(faults)
	p.histogram("millrace_sync_seconds", "Duration of write-ahead log fsyncs.", &f.Log.SyncTook)
	p.histogram("millrace_commit_seconds", "Time from submitting a batch of writes to the log until it is committed.", &f.Log.CommitTook)
	p.histogram("go_sched_latencies_seconds", "Time for which runnable goroutines have waited for a core.", &f.Process.Scheduling)
	writeMetrics(p, ofBackground, withLabels(f.Process.Background, func(j *stats.BackgroundJob) string { return labels("task", j.Name) }))
	writeMetrics(p, ofCommands, withLabels(f.Commands, func(c *stats.Command) string { return labels("cmd", c.Name) }))
	writeMetrics(p, ofErrors, withLabels(f.Errors, func(e *stats.Error) string { return labels("err", e.Code) }))
	var partitions []labeled[stats.Partition]
	var replicas []labeled[stats.Replica]
	for i := range f.Partitions {
		of := &f.Partitions[i]
		partitions = append(partitions, labeled[stats.Partition]{labels("partition", number(of.Number)), of})
		replicas = append(replicas, withLabels(of.Replicas, func(r *stats.Replica) string { return labels("partition", number(of.Number), "node", r.Node) })...)
	}
	writeMetrics(p, ofPartitions, partitions)
	writeMetrics(p, ofReplicas, replicas)
	writeMetrics(p, ofDatabases, databases(f))
}

// The label is not job, which Prometheus sets itself.
var ofBackground = []metric[stats.BackgroundJob]{
	{"millrace_background_seconds_total", "Time for which a background task has run. Its rate is the task's share.", counter, func(j *stats.BackgroundJob) float64 { return j.Worked.Seconds() }},
	{"millrace_background_paused_seconds_total", "Time for which a background task has paused for clients.", counter, func(j *stats.BackgroundJob) float64 { return j.Rested.Seconds() }},
}

// refusal is a reason why clients may be unable to write.
type refusal struct{ holds bool }

var ofWrites = []metric[refusal]{
	{"millrace_writes_refused", "1 while writes are unavailable for this reason. If several reasons apply, only the most severe is 1.", gauge, func(r *refusal) float64 { return oneIf(r.holds) }},
}

func refusals(f *stats.Node) (all []labeled[refusal]) {
	for _, state := range overview.WriteStates {
		all = append(all, labeled[refusal]{labels("why", string(state)), &refusal{f.Writes == string(state)}})
	}
	return all
}

// ofNode lists the metrics without labels. Metrics that redis_exporter also has use the same names, so that its dashboards and alerts
// work.
var ofNode = []metric[stats.Node]{
	{"redis_up", "Always 1: the node is up.", gauge, func(*stats.Node) float64 { return 1 }},
	{"redis_uptime_in_seconds", "Time since the node started.", gauge, func(f *stats.Node) float64 { return f.Server.Now.Sub(f.Server.Started).Seconds() }},
	{"redis_connected_clients", "Connected clients.", gauge, func(f *stats.Node) float64 { return float64(f.Clients.Connected) }},
	{"redis_config_maxclients", "Maximum number of connected clients.", gauge, func(f *stats.Node) float64 { return float64(f.Clients.Max) }},
	{"redis_blocked_clients", "Clients blocked on a key or by CLIENT PAUSE.", gauge, func(f *stats.Node) float64 { return float64(f.Clients.Blocked) }},
	{"redis_pubsub_channels", "Channels with at least one subscriber.", gauge, func(f *stats.Node) float64 { return float64(f.PubSub.Channels) }},
	{"redis_pubsub_patterns", "Patterns with at least one subscriber.", gauge, func(f *stats.Node) float64 { return float64(f.PubSub.Patterns) }},
	{"redis_tracking_clients", "Clients with client-side caching.", gauge, func(f *stats.Node) float64 { return float64(f.Tracking.Clients) }},

	{"redis_commands_processed_total", "Commands processed, including rejected ones.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.Commands) }},
	{"redis_connections_received_total", "Connections accepted.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.ConnectionsReceived) }},
	{"redis_rejected_connections_total", "Connections rejected.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.ConnectionsRejected) }},
	{"redis_evicted_clients_total", "Clients disconnected because total client memory exceeded maxmemory-clients.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.Evicted) }},
	{"redis_slowlog_length", "Entries in the slow log.", gauge, func(f *stats.Node) float64 { return float64(f.Traffic.SlowCommands) }},
	{"redis_net_input_bytes_total", "Bytes received from clients.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.NetIn) }},
	{"redis_net_output_bytes_total", "Bytes sent to clients.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.NetOut) }},
	{"redis_acl_access_denied_auth_total", "Failed logins.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.Denied.Logins) }},
	{"redis_keyspace_hits_total", "Reads of keys that existed.", counter, func(f *stats.Node) float64 { return float64(f.Total().Hits) }},
	{"redis_keyspace_misses_total", "Reads of keys that did not exist.", counter, func(f *stats.Node) float64 { return float64(f.Total().Misses) }},
	{"redis_expired_keys_total", "Keys that expired.", counter, func(f *stats.Node) float64 { return float64(f.Total().Expired) }},
	{"redis_evicted_keys_total", "Always 0: keys are never evicted.", counter, func(*stats.Node) float64 { return 0 }},
	{"redis_cpu_user_seconds_total", "User CPU time of the process.", counter, func(f *stats.Node) float64 { return f.CPU.User.Seconds() }},
	{"redis_cpu_sys_seconds_total", "System CPU time of the process.", counter, func(f *stats.Node) float64 { return f.CPU.System.Seconds() }},
	{"go_goroutines", "Number of goroutines.", gauge, func(f *stats.Node) float64 { return float64(f.Process.Goroutines) }},

	{"redis_memory_used_bytes", "Memory in use, which maxmemory limits.", gauge, func(f *stats.Node) float64 { return float64(f.Memory.Used) }},
	{"redis_memory_used_peak_bytes", "Peak memory usage.", gauge, func(f *stats.Node) float64 { return float64(f.Memory.Peak) }},
	{"redis_memory_used_dataset_bytes", "Memory used by keys and values.", gauge, func(f *stats.Node) float64 { return float64(f.Memory.Dataset) }},
	{"redis_memory_used_rss_bytes", "Resident memory of the process.", gauge, func(f *stats.Node) float64 { return float64(f.Memory.Resident) }},
	{"redis_memory_max_bytes", "maxmemory; 0 means no limit.", gauge, func(f *stats.Node) float64 { return float64(f.Memory.Limit) }},
	{"millrace_memory_nearly_full", "1 while less than 10% of maxmemory is free.", gauge, func(f *stats.Node) float64 { return oneIf(f.Memory.Scarce) }},

	{"millrace_disk_free_bytes", "Free space on the data directory's disk; -1 if unknown.", gauge, func(f *stats.Node) float64 { return float64(f.Log.DiskFree) }},
	{"millrace_disk_nearly_full", "1 while free disk space may be insufficient for the next snapshot and the log until then, or for another day of cold entries.", gauge, func(f *stats.Node) float64 { return oneIf(f.Log.DiskLow) }},
	{"millrace_disk_stalled_seconds", "Age of the oldest unfinished disk operation on which writes depend.", gauge, func(f *stats.Node) float64 { return f.DiskStall.Seconds() }},
	{"millrace_command_running_seconds", "Time for which a command or script has been blocking a partition.", gauge, func(f *stats.Node) float64 { return f.Running.Seconds() }},
	{"millrace_log_bytes", "Size of the write-ahead log on disk.", gauge, func(f *stats.Node) float64 { return float64(f.Log.Bytes) }},
	{"millrace_log_written_bytes_total", "Bytes written to the write-ahead log.", counter, func(f *stats.Node) float64 { return float64(f.Log.Written) }},
	{"millrace_log_syncs_total", "Number of write-ahead log fsyncs.", counter, func(f *stats.Node) float64 { return float64(f.Log.Syncs) }},
	{"millrace_log_refuses", "1 while writes are rejected because the log cannot be written.", gauge, func(f *stats.Node) float64 { return oneIf(f.Log.Refuses) }},
	{"millrace_snapshot_age_seconds", "Time since the last snapshot, or since startup.", gauge, func(f *stats.Node) float64 { return max(f.Server.Now.Sub(f.Snapshots.Last), 0).Seconds() }},
	{"millrace_snapshot_failed", "1 if the last snapshot failed.", gauge, func(f *stats.Node) float64 { return oneIf(f.Snapshots.Failed) }},
	{"millrace_stream_memory_bytes", "Effective value of stream-memory; 0 if all entries stay in memory.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Budget) }},
	{"millrace_packs", "Packs of cold stream entries on disk.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Count) }},
	{"millrace_packed_bytes", "Size of the entries in packs, before compression.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Bytes) }},
	{"millrace_pack_files_bytes", "Size of the pack files.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Files) }},
	{"millrace_pack_files_dead_bytes", "Obsolete bytes in pack files.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Dead) }},
	{"millrace_pack_unwritten_bytes", "Size of the packs waiting to be written.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Unwritten) }},
	{"millrace_pack_reads_total", "Packs read from disk.", counter, func(f *stats.Node) float64 { return float64(f.Packs.Reads) }},
	{"millrace_pack_cache_hits_total", "Pack reads served from the cache.", counter, func(f *stats.Node) float64 { return float64(f.Packs.Hits) }},
	{"millrace_pack_apply_waits_total", "Pack reads that blocked a partition.", counter, func(f *stats.Node) float64 { return float64(f.Packs.Waits) }},
	{"millrace_pack_apply_wait_max_seconds", "Longest time that a pack read blocked a partition.", gauge, func(f *stats.Node) float64 { return f.Packs.LongestWait.Seconds() }},
	{"millrace_pack_damaged", "Packs known to be unreadable, plus other corruptions in pack files.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Damaged) }},
	{"millrace_pack_repaired_total", "Packs repaired from another node's copy.", counter, func(f *stats.Node) float64 { return float64(f.Packs.Repaired) }},
	{"millrace_pack_missing_bytes", "Size of the packs that the node must fetch to catch up.", gauge, func(f *stats.Node) float64 { return float64(f.Packs.Missing) }},
	{"millrace_pack_fetched_bytes_total", "Bytes of packs fetched from other nodes.", counter, func(f *stats.Node) float64 { return float64(f.Packs.Fetched) }},
	{"millrace_backup_age_seconds", "Time since the last backup known to this node; before the first backup, since scheduled backups started.", gauge, ofBackups(func(f *stats.Node) float64 { return max(f.Server.Now.Sub(f.Backups.Last), 0).Seconds() })},
	{"millrace_backup_every_seconds", "Interval between scheduled backups.", gauge, ofBackups(func(f *stats.Node) float64 { return f.Backups.Every })},
	{"millrace_backup_bytes", "Size of the last backup.", gauge, ofBackups(func(f *stats.Node) float64 { return float64(f.Backups.Bytes) })},
	{"millrace_backup_duration_seconds", "Duration of the last backup; 0 if another node made it.", gauge, ofBackups(func(f *stats.Node) float64 { return f.Backups.Took.Seconds() })},
	{"millrace_backup_failures_total", "Failed backups.", counter, ofBackups(func(f *stats.Node) float64 { return float64(f.Backups.Failures) })},
	{"millrace_archive_behind_seconds", "Archive lag: time since the archive last contained all writes. Only on a primary with backup-log.", gauge, ofArchive(false, func(a *stats.Archive) float64 { return a.Behind })},
	{"millrace_archive_files_total", "Files written to the archive by this node.", counter, ofArchive(false, func(a *stats.Archive) float64 { return float64(a.Files) })},
	{"millrace_archive_bytes_total", "Bytes written to the archive by this node.", counter, ofArchive(false, func(a *stats.Archive) float64 { return float64(a.Bytes) })},
	{"millrace_archive_last_gap_seconds", "Unix time of the last gap in the archive; 0 if there was none.", gauge, ofArchive(false, func(a *stats.Archive) float64 { return float64(max(a.Gap.Unix(), 0)) })},
	{"millrace_archive_last_loss_seconds", "Unix time at which files required for a restore were last found missing from the archive; 0 if never.", gauge, ofArchive(false, func(a *stats.Archive) float64 { return float64(max(a.Loss.Unix(), 0)) })},
	{"millrace_standby_behind_seconds", "Standby lag: age of this node's data, according to the archive. Only on a standby.", gauge, ofArchive(true, func(a *stats.Archive) float64 { return a.Behind })},
	{"millrace_standby_restores_total", "Times that this standby node has restored its state from a backup.", counter, ofArchive(true, func(a *stats.Archive) float64 { return float64(a.Seeds) })},
	{"millrace_tls_handshakes_total", "Successful client TLS handshakes.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.Handshakes) }},
	{"millrace_tls_handshakes_failed_total", "Failed client TLS handshakes.", counter, func(f *stats.Node) float64 { return float64(f.Traffic.HandshakesFailed) }},
	{"millrace_clock_offset_seconds", "Largest offset from the system time among the clocks of the partitions that this node leads; negative if behind.", gauge, func(f *stats.Node) float64 { return f.Clocks.Partition }},
	{"millrace_system_clock_offset_seconds", "Offset of this node's system clock from those of most nodes; negative if behind, and 0 within a second.", gauge, func(f *stats.Node) float64 { return f.Clocks.System }},
	{"millrace_tls_certificate_expires_seconds", "Unix time at which the certificate presented to clients expires; 0 without TLS.", gauge, certificateExpires},
	{"millrace_replicas_differing", "Replicas whose state differed from the others in the last consistency check.", gauge, func(f *stats.Node) float64 { return float64(f.Total().Differing) }},
}

// ofBackups omits a metric unless backups are enabled.
func ofBackups(value func(*stats.Node) float64) func(*stats.Node) float64 {
	return func(f *stats.Node) float64 {
		if f.Backups.Every == 0 {
			return math.NaN()
		}
		return value(f)
	}
}

// ofArchive wraps a metric so that it is reported only on a standby if standby is true, and only on a primary with log archiving
// otherwise.
func ofArchive(standby bool, value func(*stats.Archive) float64) func(*stats.Node) float64 {
	return func(f *stats.Node) float64 {
		if a := &f.Archive; a.On && a.Role != "replaced" && (a.Role == "follows") == standby {
			return value(a)
		}
		return math.NaN()
	}
}

func certificateExpires(f *stats.Node) float64 {
	if f.Server.CertExpires.IsZero() {
		return 0
	}
	return float64(f.Server.CertExpires.Unix())
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

var ofInstance = []metric[stats.Node]{
	{"redis_instance_info", "Versions and mode of the node; always 1.", gauge, func(*stats.Node) float64 { return 1 }},
}

// ofIdentity identifies a node and its cluster. Its labels are not called "node" and "cluster" because those are common target labels
// in Kubernetes, so Prometheus would rename them.
var ofIdentity = []metric[stats.Node]{
	{"millrace_node_info", "IDs of the node and of its cluster; always 1.", gauge, func(*stats.Node) float64 { return 1 }},
}

var ofMembers = []metric[stats.Member]{
	{"millrace_node_linked", "1 while this node is connected to the node in the label; always 1 for itself.", gauge, func(m *stats.Member) float64 { return oneIf(m.Linked) }},
}

func instance(f *stats.Node) string {
	mode := "standalone"
	if f.Server.Redirects {
		mode = "cluster"
	}
	return labels("redis_version", f.Server.RedisVersion, "millrace_version", f.Server.Version, "redis_mode", mode)
}

var ofCommands = []metric[stats.Command]{
	{"redis_commands_total", "Executed calls, by command.", counter, func(c *stats.Command) float64 { return float64(c.Calls) }},
	{"redis_commands_duration_seconds_total", "Total execution time, by command.", counter, func(c *stats.Command) float64 { return c.Took.Seconds() }},
	{"redis_commands_failed_calls_total", "Calls that failed during execution, by command.", counter, func(c *stats.Command) float64 { return float64(c.Failed) }},
	{"redis_commands_rejected_calls_total", "Calls rejected before execution, by command.", counter, func(c *stats.Command) float64 { return float64(c.Rejected) }},
}

var ofErrors = []metric[stats.Error]{
	{"redis_errors_total", "Error replies, by error code.", counter, func(e *stats.Error) float64 { return float64(e.Count) }},
}

var ofPartitions = []metric[stats.Partition]{
	{"millrace_partition_leads", "1 if this node is the partition's leader.", gauge, func(p *stats.Partition) float64 { return oneIf(p.Leads) }},
	{"millrace_partition_has_leader", "1 while this node is the partition's leader or can reach the leader.", gauge, func(p *stats.Partition) float64 { return oneIf(p.Led) }},
	{"millrace_partition_slots", "Hash slots in this node's replica of the partition.", gauge, func(p *stats.Partition) float64 { return float64(p.Slots) }},
	{"millrace_partition_bytes", "Size of this node's replica of the partition, including cold entries.", gauge, func(p *stats.Partition) float64 { return float64(p.Bytes) }},
	{"millrace_partition_giving_ratio", "Progress of a slot migration from this partition, from 0 to 1; 1 if none is running. Only the leader reports less than 1.", gauge, func(p *stats.Partition) float64 { return 1 - float64(p.ToGive)/100 }},
	{"millrace_partition_moving_replicas", "Replicas of the partition still to be added or removed. Reported only by the leader.", gauge, func(p *stats.Partition) float64 { return float64(p.Moving) }},
	{"millrace_partition_applied_entries_total", "Log entries applied to the partition.", counter, func(p *stats.Partition) float64 { return float64(p.Applied) }},
	{"millrace_partition_queued_bytes", "Size of the requests waiting to be appended to the log.", gauge, func(p *stats.Partition) float64 { return float64(p.QueuedBytes) }},
	{"millrace_partition_unsaved_entries", "Log entries after the latest snapshot, which a restart must replay.", gauge, func(p *stats.Partition) float64 { return float64(p.Unsaved) }},
	{"millrace_elections_total", "Leader elections in the partition.", counter, func(p *stats.Partition) float64 { return float64(p.Elections) }},
	{"millrace_forwarded_commands_total", "Commands forwarded to the partition's leader.", counter, func(p *stats.Partition) float64 { return float64(p.Forwarded) }},
	{"millrace_redeliveries_total", "Stream entries redelivered. Reported only by the leader.", counter, func(p *stats.Partition) float64 {
		if !p.Leads {
			return math.NaN()
		}
		return float64(p.Redelivered)
	}},
}

var ofReplicas = []metric[stats.Replica]{
	{"millrace_partition_behind_entries", "Replication lag of a replica, in log entries. Reported only by the leader.", gauge, func(r *stats.Replica) float64 { return float64(r.Behind) }},
}

// database holds the key totals of a database over the partitions that this node leads.
type database struct{ keys, expiring, ttl float64 }

var ofDatabases = []metric[database]{
	{"redis_db_keys", "Keys in the database.", gauge, func(d *database) float64 { return d.keys }},
	{"redis_db_keys_expiring", "Keys with a TTL in the database.", gauge, func(d *database) float64 { return d.expiring }},
	{"redis_db_avg_ttl_seconds", "Average TTL of the keys that have one.", gauge, func(d *database) float64 {
		if d.expiring == 0 {
			return math.NaN()
		}
		return d.ttl / d.expiring / float64(time.Second/time.Millisecond)
	}},
}

// databases adds up the keys of each database. It counts only the partitions that this node leads, so that the sum over all
// nodes is right.
func databases(f *stats.Node) (all []labeled[database]) {
	for _, db := range f.Databases {
		if !slices.ContainsFunc(f.Partitions, func(p stats.Partition) bool { return p.Number == db.Partition && p.Leads }) {
			continue
		}
		for len(all) <= db.Number {
			all = append(all, labeled[database]{labels("db", "db"+number(len(all))), new(database)})
		}
		d := all[db.Number].stats
		d.keys += float64(db.Keys)
		d.expiring += float64(db.Expiring)
		d.ttl += float64(db.AverageTTL) * float64(db.Expiring)
	}
	return all
}
