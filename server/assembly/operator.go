package assembly

import (
	"runtime/debug"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/streams"
)

var _ commands.Operator = node{}

func (no node) Kill(id uint64) bool { return no.n.front.Kill(id) }

func (no node) StartSnapshot(done func(error)) bool { return no.n.partitions.Snapshotter.Start(done) }

// SyncLog syncs the log. With "fsync always" it does nothing, because each write is synced before it is acknowledged.
func (no node) SyncLog() error {
	if no.n.live.Config().Fsync == config.FsyncAlways {
		return nil
	}
	return no.n.disk.Log.Sync()
}

func (no node) Shutdown() { no.n.life.shutDown() }

func (no node) BeginBackup(fast bool) (id string, err error) { return no.n.backups.Begin(fast) }

func (no node) BackupPart(id string) ([]byte, error) { return no.n.backups.Part(id) }

func (no node) SendForRedis(functionsOnly bool, send func([]byte) bool) error {
	return no.n.backups.SendForRedis(functionsOnly, send)
}

func (no node) BackupNow() (name string, err error) { return no.n.backups.Now() }

func (no node) Upgrade() error { return no.n.partitions.Upgrade(nil, "MILLRACE UPGRADE") }

func (no node) OutOfMemory(more int64) bool { return no.n.memory.Exceeds(more) }

func (no node) MemoryError() error { return no.n.partitions.Packer.MemoryError() }

func (no node) FreeMemory() { debug.FreeOSMemory() }

func (no node) ACLLog() *commands.ACLLog { return &no.n.diagnostics.Denied }

func (no node) Latencies() commands.Latencies { return &no.n.diagnostics.Latencies }

func (no node) SlowLog() commands.SlowLog { return &no.n.diagnostics.Slow }

// KillRemote implements commands.Operator.
func (no node) KillRemote(id uint64) (bool, error) {
	if no.n.membership == nil {
		return false, nil
	}
	return no.n.membership.Remote.Kill(id)
}

// Mark implements commands.Operator.
func (no node) Mark(text, user string) { no.n.recorder.Mark(text, user) }

func (no node) Clients() ([]byte, error) { return no.n.collector.Clients() }

func (no node) Overview(reader *commands.User) ([]byte, error) {
	return no.n.collector.Overview(reader)
}

func (no node) History(s commands.HistorySpan) ([]byte, error) { return no.n.collector.History(s) }

func (no node) StreamHistory(s commands.HistorySpan, db int, names []string) ([]byte, error) {
	return no.n.collector.StreamHistory(s, db, names)
}

func (no node) Streams(o stats.StreamOptions) ([]byte, error) { return no.n.collector.Streams.List(o) }

func (no node) Stream(db int, key []byte) ([]byte, error) { return no.n.collector.Streams.One(db, key) }

func (no node) CountEntries(db int, key []byte, start, end streams.ID) (uint64, error) {
	return no.n.collector.Streams.CountEntries(db, key, start, end)
}
