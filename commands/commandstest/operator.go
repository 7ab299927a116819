package commandstest

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// Kill finds no client: a Core has no list of its connections.
func (n *coreNode) Kill(uint64) bool { return false }

func (n *coreNode) KillRemote(uint64) (bool, error) { return false, nil }
func (n *coreNode) Clients() ([]byte, error)        { return []byte("[]"), nil }

// StartSnapshot completes immediately, because a Core has no disk.
func (n *coreNode) StartSnapshot(done func(error)) bool {
	if done != nil {
		done(nil)
	}
	return true
}

func (n *coreNode) StartFinalSnapshot(done func(error)) bool     { return n.StartSnapshot(done) }
func (n *coreNode) SyncLog() error                               { return nil }
func (n *coreNode) Shutdown()                                    {}
func (n *coreNode) Restart(_ commands.NodeID, done func(error))  { done(nil) }
func (n *coreNode) MemoryError() error                           { return commands.ErrOOM }
func (n *coreNode) OutOfMemory(int64) bool                       { return false }
func (n *coreNode) FreeMemory()                                  {}
func (n *coreNode) Upgrade() error                               { return nil }
func (n *coreNode) ACLLog() *commands.ACLLog                     { return &n.denied }
func (n *coreNode) ACLFile() string                              { return "" }
func (n *coreNode) LoadACLFile() error                           { return nil }
func (n *coreNode) SaveACLFile() error                           { return nil }
func (n *coreNode) BeginBackup(bool) (string, error)             { return "", nil }
func (n *coreNode) BackupPart(string) ([]byte, error)            { return nil, nil }
func (n *coreNode) SendForRedis(bool, func([]byte) bool) error   { return nil }
func (n *coreNode) BackupNow() (string, error)                   { return "", nil }
func (n *coreNode) Overview(*commands.User) ([]byte, error)      { return []byte("{}"), nil }
func (n *coreNode) Mark(string, string)                          {}
func (n *coreNode) History(commands.HistorySpan) ([]byte, error) { return []byte("{}"), nil }
func (n *coreNode) SlowLog() commands.SlowLog                    { return &n.slow }
func (n *coreNode) Stream(int, []byte) ([]byte, error)           { return []byte("null"), nil }
func (n *coreNode) Streams(stats.StreamOptions) ([]byte, error)  { return []byte("{}"), nil }

func (n *coreNode) StreamHistory(commands.HistorySpan, int, []string) ([]byte, error) {
	return []byte("{}"), nil
}

// A Core runs no imports from Redis, so these methods are no-ops.
func (n *coreNode) ReportMove([]byte) (string, error) { return "", nil }
func (n *coreNode) Moves() ([]byte, error)            { return []byte("[]"), nil }
func (n *coreNode) OrderMove(string, string) error    { return nil }

func (n *coreNode) Settings() ([]byte, error) {
	return []byte(`{"settings":[{"setting":"backup-to","value":"s3://b/m","from":"cluster","instead_of":{"value":"/mnt/b","from":"millrace.yaml"}},` +
		`{"setting":"unixsocket","value":"","from":"default","instead_of":null}],"older_nodes":["b000000000000002"]}`), nil
}

func (n *coreNode) ResetSetting(name string) error {
	if name != "backup-to" {
		return errors.New("ERR no setting has this name")
	}
	return nil
}

func (n *coreNode) Latencies() commands.Latencies { return coreLatencies{} }

// coreLatencies has no events.
type coreLatencies struct{}

func (coreLatencies) Monitored() bool                 { return false }
func (coreLatencies) Events() []commands.LatencyEvent { return nil }
func (coreLatencies) ResetEvents([]string) int        { return 0 }
func (coreLatencies) Histogram(*commands.Command) (h commands.LatencyHistogram, called bool) {
	return h, false
}

// coreSlowLog is empty: no command is slow in a Core.
type coreSlowLog struct{}

func (*coreSlowLog) Newest(int) []commands.SlowCommand { return nil }
func (*coreSlowLog) Len() int                          { return 0 }
func (*coreSlowLog) Reset()                            {}

// A Core does not allow DEBUG.
func (n *coreNode) DebugAllowed(bool) bool { return false }
func (n *coreNode) View() commands.Views   { return nil }
func (n *coreNode) Stall(time.Duration)    {}
func (n *coreNode) Reload(bool) error      { return nil }
func (n *coreNode) PackAll(bool) error     { return nil }
func (n *coreNode) SetActiveExpire(bool)   {}
func (n *coreNode) DebugLog(string)        {}

func (n *coreNode) CountEntries(int, []byte, streams.ID, streams.ID) (uint64, error) { return 0, nil }

// Promote implements commands.Operator.
func (*coreNode) Promote(commands.Promotion) (string, error) {
	return "", errors.New("this cluster is already the primary")
}

// Demote implements commands.Operator.
func (*coreNode) Demote() error {
	return errors.New("not demoted: backup-log is not enabled, so a standby cannot receive this cluster's writes")
}

// SyncClock implements commands.Operator. The node's only clock is that of its partition.
func (n *coreNode) SyncClock(bool) ([]stats.ClockStep, error) { return nil, nil }

// Compact implements commands.Operator. The node has no files.
func (n *coreNode) Compact() error { return nil }

// LostEntries implements commands.Operator.
func (n *coreNode) LostEntries(bool) ([]byte, error) { return json.Marshal(stats.NewLostList(nil)) }

// DropLost implements commands.Operator.
func (n *coreNode) DropLost(string) (uint64, error) { return 0, nil }
