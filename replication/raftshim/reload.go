package raftshim

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/raft"
)

// hashicorp/raft caches its last entry and its two newest configurations. That cache is stale
//
//   - after a leader has failed to store a configuration, which it adopts anyway;
//   - after a follower has truncated its log, and failed to store the replacement;
//   - after a follower has restored a snapshot. It keeps the old last entry (issue 697), and reverts
//     to the snapshot's configuration even if the log has a later one.
//
// The replica then stores no entry and no vote, so it can neither lead nor count toward a quorum,
// until the shim has reloaded the cache. For that, the shim delivers a synthetic append. When Raft
// stores its entries, the shim instead fills them in from the stores, and Raft caches the result.

// reloadIndex identifies the synthetic append. It is beyond every log, so Raft compares no entries.
const reloadIndex = math.MaxUint64

var errStale = errors.New("the replica is reloading its Raft state")

func (sh *Shim) isStale() bool { return sh.stale.Load() != nil }

func (sh *Shim) markStale() {
	sh.stale.CompareAndSwap(nil, new(make(chan struct{})))
	sh.reloadDue.Notify()
}

// AwaitReload blocks until Raft's configuration is the stored one, or Raft has shut down.
func (sh *Shim) AwaitReload() {
	if reloaded := sh.stale.Load(); reloaded != nil {
		select {
		case <-*reloaded:
		case <-sh.ended:
		}
	}
}

// reloadIfStale blocks until Raft's cache is valid, or Raft has shut down. Only Run calls it.
func (sh *Shim) reloadIfStale() {
	if !sh.isStale() {
		return
	}
	for !sh.reload() {
		if !sh.awaitRetry() {
			return
		}
	}
	sh.forgotLeader = time.Now()
	close(*sh.stale.Swap(nil))
}

// reload delivers the synthetic append, and reports whether Raft has accepted it.
func (sh *Shim) reload() bool {
	request := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax},
		Term:      sh.raft.CurrentTerm(), Entries: []*raft.Log{{Index: reloadIndex}, {}, {}},
	}
	// Raft records the sender as the leader, although a heartbeat may have named another meanwhile.
	if address, id := sh.raft.LeaderWithID(); id != ServerID(sh.opts.Node) {
		request.Addr, request.ID = []byte(address), []byte(id)
	}
	r, ok := sh.call(raft.RPC{Command: request})
	return ok && r.Error == nil && r.Response.(*raft.AppendEntriesResponse).Success
}

// fillReload fills in the entries of the synthetic append: the committed configuration, the latest
// configuration, and the last entry. It runs on Raft's main goroutine, so the log does not grow.
func (sh *Shim) fillReload(entries []*raft.Log) error {
	snapshot, err := sh.newestSnapshot()
	if err != nil {
		return err
	}
	if snapshot.Index > 0 { // Raft ignores a failure to discard the log that a snapshot replaces
		if err := sh.opts.Log.DeleteRange(0, snapshot.Index); err != nil {
			return err
		}
	}
	end, err := sh.opts.Log.LastIndex()
	if err != nil {
		return err
	}
	latest := raft.Log{Index: snapshot.ConfigurationIndex, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(snapshot.Configuration)}
	committed, last := latest, raft.Log{Index: snapshot.Index, Term: snapshot.Term}
	for index := snapshot.Index + 1; index <= end; index++ {
		switch err := sh.opts.Log.GetLog(index, &last); {
		case errors.Is(err, raft.ErrLogNotFound):
			return err // a newer snapshot has compacted the entry
		case err != nil:
			sh.abort(fmt.Errorf("read log entry %d: %w", index, err))
		case isConfiguration(&last):
			committed, latest = latest, last
		}
	}
	if latest.Index <= max(sh.raft.CommitIndex(), sh.raft.AppliedIndex()) {
		committed = latest
	}
	last.Type = raft.LogNoop
	*entries[0], *entries[1], *entries[2] = committed, latest, last
	return nil
}
