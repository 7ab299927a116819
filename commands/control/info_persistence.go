package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
)

func (it *infoText) persistence(f *stats.Node) {
	log, s, all := &f.Log, &f.Snapshots, f.Total()
	current := int64(-1)
	if s.Running {
		current = seconds(s.Runs)
	}
	it.line("loading", commands.Yes(log.Loading))
	it.line("async_loading", 0)
	it.line("rdb_changes_since_last_save", all.Unsaved)
	it.line("rdb_bgsave_in_progress", commands.Yes(s.Running))
	it.line("rdb_last_save_time", s.Last.Unix())
	it.line("rdb_last_bgsave_status", okUnless(s.Failed))
	it.line("rdb_last_bgsave_time_sec", seconds(s.LastTook))
	it.line("rdb_current_bgsave_time_sec", current)
	it.line("rdb_last_load_keys_expired", 0)
	it.line("rdb_saves", s.Count)
	it.line("rdb_last_cow_size", 0)
	it.line("aof_enabled", 1)
	it.line("aof_rewrite_in_progress", 0)
	it.line("aof_rewrite_scheduled", 0)
	it.line("aof_last_rewrite_time_sec", -1)
	it.line("aof_current_rewrite_time_sec", -1)
	it.line("aof_last_bgrewrite_status", "ok")
	it.line("aof_last_write_status", okUnless(log.Refuses)) // reports whether the next write would fail, for alerting
	it.line("aof_current_size", log.Bytes)
	it.line("aof_base_size", all.SnapshotBytes)
	it.line("aof_buffer_length", all.QueuedBytes)
	it.line("aof_pending_bio_fsync", 0)
	it.line("aof_delayed_fsync", 0)
	it.line("module_fork_in_progress", 0)
	it.line("log_syncs", log.Syncs)
	it.line("log_writes", log.Writes)
	it.line("log_bytes", log.Written)
	it.line("log_segments", log.Segments)
	it.line("disk_stalled_sec", seconds(f.DiskStall))
	it.line("command_running_sec", seconds(f.Running))
	it.packs(&f.Packs)
	if f.Backups.Every > 0 {
		it.backups(&f.Backups)
	}
	if a := &f.Archive; a.On {
		it.line("archive_role", a.Role)
		it.line("archive_chain", a.Chain)
		it.line("archive_file", a.File)
		it.line("archive_behind_sec", int64(a.Behind))
		it.line("archive_status", okUnless(a.Trouble != ""))
	}
}

func (it *infoText) packs(f *stats.Packs) {
	it.line("stream_memory", f.Budget)
	it.line("packs", f.Count)
	it.line("packed_bytes", f.Bytes)
	it.line("pack_files_bytes", f.Files)
	it.line("pack_files_dead_bytes", f.Dead)
	it.line("pack_unwritten_bytes", f.Unwritten)
	it.line("pack_cache_bytes", f.Cached)
	it.line("pack_reads", f.Reads)
	it.line("pack_cache_hits", f.Hits)
	it.line("pack_apply_waits", f.Waits)
	it.line("pack_apply_wait_max_usec", f.LongestWait.Microseconds())
	it.line("pack_damaged", f.Damaged)
	it.line("pack_repaired", f.Repaired)
	it.line("pack_missing_bytes", f.Missing)
	it.line("pack_fetched_bytes", f.Fetched)
}

func (it *infoText) backups(f *stats.Backups) {
	made := int64(0)
	if f.File != "" {
		made = f.Last.Unix()
	}
	it.line("backup_in_progress", commands.Yes(f.Running))
	it.line("backup_last_status", okUnless(f.Failed))
	it.line("backup_last_time", made)
	it.line("backup_last_file", f.File)
	it.line("backup_last_bytes", f.Bytes)
	it.line("backup_last_duration_sec", seconds(f.Took))
	it.line("backup_failures", f.Failures)
}

func okUnless(failed bool) string {
	if failed {
		return "err"
	}
	return "ok"
}
