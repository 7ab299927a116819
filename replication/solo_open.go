package replication

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// errOtherVoters is returned when a standalone node opens a group that has other voters.
var errOtherVoters = errors.New("the Raft group has other voters: start this node as a member of their cluster")

// standalone commits log entries and takes snapshots without Raft, on a standalone node.
type standalone struct {
	p      *Partition
	solo   soloState  // used only on a standalone node
	saving sync.Mutex // held while a snapshot is taken without Raft
}

// open does what Raft does when a sole voter starts: it restores the newest snapshot, applies the log after it, and begins a term with
// an entry.
func (s *Solo) open(ctx context.Context, p *Partition, stores Stores) error {
	p.stores = stores
	err := p.standalone.open(ctx)
	if err != nil {
		return fmt.Errorf("partition %s: %w", p.ID, err)
	}
	s.add(p)
	p.leadership.lead(p.standalone.solo.term, p.group.logged())
	return p.leadership.begin()
}

func (s *Solo) add(p *Partition) {
	s.takeTurn()
	defer s.giveTurn()
	s.flush = p.Flush // all partitions of a node have the same one
	s.partitions = append(s.partitions, p)
}

func (sa *standalone) open(ctx context.Context) error {
	id := ServerID(sa.p.Origin.Node)
	begun, err := bootstrap(sa.p.stores, raft.Configuration{Servers: []raft.Server{{ID: id, Address: raft.ServerAddress(id)}}})
	if err != nil {
		return err
	}
	if err := sa.p.skipper.load(); err != nil {
		return err
	}
	if err := sa.p.skipper.skipAlone(); err != nil {
		return err
	}
	last, err := sa.p.applier.replay(ctx, math.MaxUint64)
	if err != nil {
		return err
	}
	return sa.beginTerm(last, begun)
}

// beginTerm begins a term with an entry after index last. begun is true if this startup bootstrapped the log.
func (sa *standalone) beginTerm(last uint64, begun bool) error {
	if !raftshim.OnlyVoter(sa.p.group.logged(), sa.p.Origin.Node) {
		return errOtherVoters
	}
	if err := sa.vote(ServerID(sa.p.Origin.Node), begun); err != nil {
		return err
	}
	if sa.p.state.time == 0 {
		sa.p.state.level.wanted.Store(sa.p.Knows) // the data directory is new, so no older version will have to read it
	}
	return sa.logEmpty(last + 1)
}

// logEmpty stores and applies an entry without requests, while Solo builds none.
func (sa *standalone) logEmpty(index uint64) error {
	l := raft.Log{Index: index, Term: sa.solo.term, Type: raft.LogCommand, Data: entry.AppendHeader(nil, sa.p.state.level.next(), 0)}
	if err := sa.p.stores.Log.StoreLog(&l); err != nil {
		return err
	}
	sa.p.applier.apply(&l)
	sa.solo.entry = raft.Log{Index: l.Index, Term: l.Term, Type: raft.LogCommand}
	return nil
}

// vote begins a term that no replica has ever used, and stores this node's vote for itself. If this startup bootstrapped the log, it
// simply uses the next term.
func (sa *standalone) vote(id raft.ServerID, begun bool) error {
	stable := sa.p.stores.Stable
	term, err := stable.GetUint64([]byte(keyTerm))
	if err != nil {
		return err
	}
	if begun {
		term++
	} else {
		term = raftshim.NewerTerm(term, sa.p.Wall())
	}
	sa.solo.term = term
	return errors.Join(
		stable.SetUint64([]byte(keyTerm), term), stable.SetUint64([]byte(keyVoteTerm), term), stable.Set([]byte(keyVoteFor), []byte(id)))
}

// snapshot implements Partition.Snapshot without Raft. Like Raft, it then compacts the log that the snapshot replaces. It takes a
// snapshot even if nothing has changed since the last one. The log retains what is needed to start from the second newest snapshot, in
// case the newest is corrupt, and a second snapshot of the same state frees that part of the log.
func (sa *standalone) snapshot() (taken bool, err error) {
	sa.saving.Lock()
	defer sa.saving.Unlock()
	switch err := sa.save(); {
	case errors.Is(err, errNeedsLog):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("snapshot of partition %s: %w", sa.p.ID, err)
	}
	return true, nil
}

func (sa *standalone) save() error {
	s, err := sa.p.applier.takeView()
	if err != nil {
		return err
	}
	defer s.Release()
	if sa.p.applier.needsLog() || s.index == 0 { // a seal may have been applied just before the view was taken
		return errNeedsLog
	}
	term, err := sa.p.TermAt(s.index)
	if err != nil {
		return err
	}
	list, err := sa.p.stores.Snapshots.List()
	if err != nil {
		return err
	}
	configured := s.configured
	if len(list) > 0 {
		configured = max(configured, list[0].ConfigurationIndex)
	}
	servers, err := sa.p.group.servers()
	if err != nil {
		return err
	}
	sink, err := sa.p.stores.Snapshots.Create(raft.SnapshotVersionMax, s.index, term, raft.Configuration{Servers: servers}, configured, nil)
	if err != nil {
		return err
	}
	if err := s.Persist(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	first, err := sa.p.stores.Log.FirstIndex()
	if err != nil || first == 0 || first > s.index {
		return err
	}
	return sa.p.stores.Log.DeleteRange(first, s.index)
}
