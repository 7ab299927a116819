package replication

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

// replay restores the newest snapshot and applies the log after it, up to an index. It returns the index of the last applied entry. It
// leaves the configuration at that index in p.group.fromLog, and the configuration's index in p.state.configured.
func (ap *applier) replay(ctx context.Context, upto uint64) (last uint64, err error) {
	list, err := ap.p.stores.Snapshots.List()
	if err != nil {
		return 0, err
	}
	if len(list) > 0 {
		ap.p.group.fromLog.Store(&list[0].Configuration.Servers)
		ap.p.state.configured = list[0].ConfigurationIndex
		last = list[0].Index
		ap.p.group.setCommitted(list[0].Configuration)
	}
	from, err := ap.p.state.restoreNewest(ap.p.stores.Snapshots)
	if err != nil {
		return 0, err
	}
	end, err := ap.p.stores.Log.LastIndex()
	if err != nil {
		return 0, err
	}
	// If the newest snapshot cannot be restored, the state starts from an older one, and the log must be applied at least up to the
	// newest.
	end = min(end, max(upto, last))
	err = eachLog(ap.p.stores.Log, from, end, func(l *raft.Log) error {
		if upto != math.MaxUint64 && l.Type == raft.LogCommand && ap.wouldWait(l) {
			end = l.Index - 1
			return errWouldWait
		}
		if err := ap.applyOwn(l); err != nil {
			return err
		}
		return ctx.Err()
	})
	ap.scratch.reqs = nil // the decoded requests would keep the log's buffers in memory
	if errors.Is(err, errWouldWait) {
		err = nil
		if end < last {
			err = fmt.Errorf("cannot restore the newest snapshot or replay the log before it: %w", errUnmet)
		}
	}
	return max(last, end), err
}

// applyOwn applies an entry of any type, without Raft.
func (ap *applier) applyOwn(l *raft.Log) error {
	switch l.Type {
	case raft.LogCommand:
		ap.apply(l)
	case raft.LogConfiguration:
		c := raft.DecodeConfiguration(l.Data)
		ap.p.group.fromLog.Store(&c.Servers)
		fsm{ap.p}.StoreConfiguration(l.Index, c)
	}
	return ap.p.state.halted // only this goroutine changes it
}

// errWouldWait stops the startup replay before an entry that depends on another partition, which may be unable to catch up until it
// has a leader. Raft applies the remaining entries.
var errWouldWait = errors.New("the log entry must wait for another partition")

func (ap *applier) wouldWait(l *raft.Log) bool {
	e, err := entry.Read(l.Data)
	if err != nil {
		return false
	}
	_, wait, err := ap.awaited(e)
	return wait != nil || err != nil
}

// replayCommitted applies the entries that are known to be committed, before Raft opens the stores. Raft would read those entries
// twice: once to scan for configurations, and again, one by one, after a leader has reported them as committed. It returns the
// snapshot store for Raft to open, which makes Raft continue after those entries.
func (ap *applier) replayCommitted(ctx context.Context) (raft.SnapshotStore, error) {
	if err := ap.p.comparison.loadDivergence(); err != nil {
		return nil, err
	}
	if err := ap.p.skipper.load(); err != nil {
		return nil, err
	}
	last, err := ap.p.Applied(), error(nil)
	if last == 0 { // otherwise it has inherited another replica's state; see Succeed
		last, err = ap.replay(ctx, ap.p.shim.CommittedAtStart())
	}
	if ap.quarantined() {
		return ap.p.stores.Snapshots, nil
	}
	if err != nil {
		return nil, err
	}
	list, err := ap.p.stores.Snapshots.List()
	if err != nil || last == 0 || len(list) > 0 && list[0].Index == last {
		return ap.p.stores.Snapshots, err
	}
	var l raft.Log
	if err := ap.p.stores.Log.GetLog(last, &l); err != nil {
		return nil, err
	}
	return &replayed{ap.p.stores.Snapshots, &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, Index: last, Term: l.Term,
		Configuration: raft.Configuration{Servers: ap.p.group.logged()}, ConfigurationIndex: ap.p.state.configured,
	}}, nil
}

// replayed is the snapshot store of a partition whose state is ahead of its newest snapshot. Raft calls List once at startup to learn
// the applied index, and gets metadata that describes the replayed state. Later calls, made to send a snapshot to another replica,
// return the real snapshots.
type replayed struct {
	raft.SnapshotStore
	state *raft.SnapshotMeta // describes the replayed state; nil after the first call of List
}

// List implements raft.SnapshotStore.
func (r *replayed) List() ([]*raft.SnapshotMeta, error) {
	if state := r.state; state != nil {
		r.state = nil
		return []*raft.SnapshotMeta{state}, nil
	}
	return r.SnapshotStore.List()
}
