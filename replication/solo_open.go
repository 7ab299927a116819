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
	first := raft.Log{Index: last + 1, Term: sa.solo.term, Type: raft.LogCommand, Data: entry.AppendHeader(nil, sa.p.state.level.next(), 0)}
	if err := sa.p.stores.Log.StoreLog(&first); err != nil {
		return err
	}
	sa.p.applier.apply(&first)
	sa.solo.entry = raft.Log{Index: first.Index, Term: first.Term, Type: raft.LogCommand}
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
