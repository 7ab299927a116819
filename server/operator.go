package server

import (
	"runtime/debug"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/config"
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

func (no node) Upgrade() error { return no.n.partitions.Upgrade() }

func (no node) OutOfMemory(more int64) bool { return no.n.memory.Exceeds(more) }

func (no node) MemoryError() error { return no.n.partitions.Packer.MemoryError() }

func (no node) FreeMemory() { debug.FreeOSMemory() }

func (no node) ACLLog() *commands.ACLLog { return &no.n.diagnostics.Denied }

func (no node) Latencies() commands.Latencies { return &no.n.diagnostics.Latencies }

func (no node) SlowLog() commands.SlowLog { return &no.n.diagnostics.Slow }
