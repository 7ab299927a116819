package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// LongCommand is the time from which a command that blocks a partition is reported.
const LongCommand = 500 * time.Millisecond

// NodeOf builds a Node from its metrics. It leaves ID, Addr and Self unset.
func NodeOf(f *stats.Node) Node {
	total, running := f.Total(), 0.0
	if f.Running >= LongCommand {
		running = f.Running.Seconds()
	}
	return Node{
		State: "up", Since: f.Server.Started, Version: f.Server.Version, Level: f.Server.Level, Known: true, Running: running,
		DiskFree: f.Log.DiskFree, DiskSize: f.Log.DiskSize, DiskLow: f.Log.DiskScarce, Memory: f.Memory.Used, MaxMemory: f.Memory.Limit, MemoryLow: f.Memory.Scarce,
		Refuses: f.Log.Refuses, Fsync: f.Log.Fsync, Differing: total.Differing, SaveFailed: f.Snapshots.Failed, Unsaved: total.Unsaved,
		Synced: f.Log.SyncTook.Quantile(0.99), Clients: f.Clients.Connected, CertEnds: f.Server.CertExpires,
		ColdEntries: ColdEntries{Budget: f.Packs.Budget, Bytes: f.Packs.Files, Damaged: f.Packs.Damaged, Behind: f.Packs.Behind.Seconds()},
		Archive:     archiveOf(&f.Archive),
		Backups: Backups{
			Every: f.Backups.Every.Seconds(), Last: f.Backups.Last, File: f.Backups.File, Bytes: f.Backups.Bytes,
			Running: f.Backups.Running, Makes: f.Backups.Makes, Failed: f.Backups.Failed, Left: f.Backups.Left,
		},
	}
}

// StreamOf builds a Stream from its metrics.
func StreamOf(f *stats.Stream, mayLag func(group string) time.Duration) Stream {
	s := Stream{
		Database: f.Database, Name: display.Text(f.Name), Length: f.Length, First: int64(f.First), Last: int64(f.Last), Added: f.Added,
		Scheduled: f.Scheduled, Settings: texts(f.Settings), OnDisk: OnDisk{f.OnDisk, f.BytesOnDisk, int64(f.LastOnDisk)},
		InAll: f.Groups, Groups: make([]Group, len(f.Shown)), Topic: topicOf(f.Topic),
	}
	for i := range f.Shown {
		g := &f.Shown[i]
		s.Groups[i] = Group{
			Name: display.Text(g.Name), Lag: g.Lag, Pending: g.Pending, Behind: g.Behind.Seconds(), Stuck: g.Stuck.Seconds(), Late: g.Late,
			Repeated: g.Repeated.ID, Times: g.Repeated.Times, Backlog: g.Backlog(), LagBlocked: g.Queue.LagBlocked, Parked: g.Queue.Parked,
			Settings: texts(g.Queue.Settings), InFlight: g.Queue.InFlight, Held: g.Queue.Held, Waiting: g.Queue.Waiting, Blocked: g.Queue.Blocked, Dead: g.Done.Dead,
			Rules: rulesOf(&g.Rules), InAll: g.Consumers, Consumers: make([]Consumer, len(g.Shown)), Shards: groupShardsOf(g.Shards),
			AckWait: g.Queue.AckWait().Seconds(), TimesOut: g.Queue.TimesOut, Blocker: blockerOf(g.Queue.Blocker),
		}
		for j, c := range g.Shown {
			working := c.Pending > 0 && c.Idle <= g.Queue.AckWait()
			inactive := c.Idle > mayLag(g.Name) && !working
			s.Groups[i].Consumers[j] = Consumer{
				Name: display.Text(c.Name), Pending: c.Pending, Idle: c.Idle.Seconds(), Got: max(c.Inactive.Seconds(), -1), Away: inactive, Silent: inactive && c.Pending > 0,
			}
		}
	}
	return s
}

func texts(words []string) []display.Text {
	all := make([]display.Text, len(words))
	for i, w := range words {
		all[i] = display.Text(w)
	}
	return all
}
