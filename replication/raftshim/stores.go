package raftshim

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
)

// Raft reaches its stores through the wrappers in this file, which handle the errors that it would
// panic on or ignore. DESIGN.md lists each call.

// retryEvery is the interval between the attempts of a write that Raft cannot continue without.
const retryEvery = 100 * time.Millisecond

// KeyTerm is the key of the current term in Raft's stable store.
const KeyTerm = "CurrentTerm"

// LogStore returns the log store that Raft must use. It is not a raft.MonotonicLogStore, because Raft
// would then delete the entries after a leader's snapshot, which this replica may have acknowledged.
func (sh *Shim) LogStore() raft.LogStore { return logStore{sh.opts.Log, sh} }

// StableStore returns the stable store that Raft must use.
func (sh *Shim) StableStore() raft.StableStore { return stableStore{sh.opts.Stable, sh} }

// SnapshotStore returns the snapshot store that Raft must use in place of s.
func (sh *Shim) SnapshotStore(s raft.SnapshotStore) raft.SnapshotStore { return snapshotStore{s, sh} }

type logStore struct {
	raft.LogStore
	shim *Shim
}

// StoreLog implements raft.LogStore.
func (l logStore) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l logStore) StoreLogs(entries []*raft.Log) error {
	sh := l.shim
	switch {
	case entries[0].Index == reloadIndex:
		return sh.fillReload(entries)
	case sh.isStale():
		return errStale
	}
	sh.logGrows(entries[len(entries)-1].Index)
	err := sh.storeAndSend(entries)
	if err == nil || !sh.replica.Opened() {
		return err
	}
	truncated := entries[0].Index <= sh.raft.LastIndex()
	if truncated || slices.ContainsFunc(entries, isConfiguration) && !broken.Is(broken.UnstoredConfiguration) {
		sh.markStale()
	}
	return err
}

func isConfiguration(e *raft.Log) bool { return e.Type == raft.LogConfiguration }

// GetLog implements raft.LogStore. Raft would panic on an unreadable entry that it has to apply, and
// retry forever on one that a follower needs.
func (l logStore) GetLog(index uint64, to *raft.Log) error {
	sh := l.shim
	err := l.LogStore.GetLog(index, to)
	if errors.Is(err, raft.ErrLogNotFound) {
		return sh.termOfSnapshot(index, to)
	}
	if err == nil || !sh.replica.Opened() || sh.raft.State() == raft.Shutdown {
		return err
	}
	if index > sh.raft.AppliedIndex() {
		sh.opts.Fatal(fmt.Errorf("read log entry %d: %w", index, err))
		// Only this caller panics. The others must return, or Raft cannot shut down.
		if raftCaller() == "processLogs" {
			runtime.Goexit()
		}
		return err
	}
	if newest, failed := sh.newestSnapshot(); failed == nil && newest.Index >= index {
		return raft.ErrLogNotFound // Raft sends the snapshot
	}
	sh.replica.RequestSnapshot(index)
	return err
}

// termOfSnapshot answers for the last entry of the newest snapshot, but only to the callers that
// compare its term. Any other would send or apply an entry that has lost its content.
func (sh *Shim) termOfSnapshot(index uint64, to *raft.Log) error {
	if caller := raftCaller(); caller != "setPreviousLog" && caller != "appendEntries" {
		return raft.ErrLogNotFound
	}
	newest, err := sh.newestSnapshot()
	if err != nil || newest.Index != index {
		return raft.ErrLogNotFound
	}
	*to = raft.Log{Index: index, Term: newest.Term}
	return nil
}

// raftCaller returns the name of the innermost method of raft.Raft on the stack, or "".
func raftCaller() string {
	var calls [16]uintptr
	frames := runtime.CallersFrames(calls[:runtime.Callers(2, calls[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if _, method, found := strings.Cut(frame.Function, "hashicorp/raft.(*Raft)."); found {
			return method
		}
	}
	return ""
}

// abort stops the node, and ends the calling goroutine of Raft.
func (sh *Shim) abort(err error) {
	sh.opts.Fatal(err)
	runtime.Goexit()
}

// newestSnapshot returns the newest snapshot, or a zero value if there is none.
func (sh *Shim) newestSnapshot() (raft.SnapshotMeta, error) {
	list, err := sh.opts.Snapshots.List()
	if err != nil || len(list) == 0 {
		return raft.SnapshotMeta{}, err
	}
	return *list[0], nil
}

type stableStore struct {
	raft.StableStore
	shim *Shim
}

// Set implements raft.StableStore. Raft calls it for each vote, including its own.
func (s stableStore) Set(key, value []byte) error {
	if s.shim.isStale() {
		return errStale
	}
	return s.StableStore.Set(key, value)
}

// SetUint64 implements raft.StableStore. Raft panics if it cannot store a term, so that write blocks
// until the disk has space. After any other error, the log stops the node.
func (s stableStore) SetUint64(key []byte, value uint64) error {
	if string(key) == KeyTerm {
		s.shim.wantTerm(value)
	}
	err := s.StableStore.SetUint64(key, value)
	if err == nil || string(key) != KeyTerm || !s.shim.replica.Opened() {
		return err
	}
	s.shim.opts.Logger.Warn("cannot store the Raft term; this replica is paused until it can", "code", "raft-replica-paused", "err", err)
	for s.shim.awaitRetry() {
		if s.StableStore.SetUint64(key, value) == nil {
			return nil
		}
	}
	runtime.Goexit()
	return err
}

// awaitRetry sleeps for retryEvery. It returns false if Raft has shut down.
func (sh *Shim) awaitRetry() bool {
	select {
	case <-sh.ended:
		return false
	case <-time.After(retryEvery):
		return true
	}
}

type snapshotStore struct {
	raft.SnapshotStore
	shim *Shim
}

// Open implements raft.SnapshotStore. A follower calls it to restore the leader's snapshot, which it
// has just stored. After an error, Raft would continue as if that snapshot did not exist.
func (s snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	sh := s.shim
	restores := sh.installing.Load() && sh.raft.State() != raft.Leader
	meta, source, err := s.SnapshotStore.Open(id)
	if restores && err != nil {
		sh.abort(fmt.Errorf("open the leader's snapshot: %w", err))
	}
	if restores {
		sh.markStale()
	}
	return meta, source, err
}
