package replication

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

// errCompany refuses to open a group that has other voters.
var errCompany = errors.New("the group has other voters: start this node as a member of their cluster")

// open does what Raft does when the only voter starts: it restores the newest snapshot, applies the log behind
// it, and begins a term with an entry.
func (s *Solo) open(ctx context.Context, p *Partition, stores Stores) error {
	p.stores = stores
	err := p.openAlone(ctx)
	if err != nil {
		return fmt.Errorf("partition %s: %w", p.ID, err)
	}
	s.add(p)
	p.lead(p.lone.term, p.group.logged())
	return p.begin()
}

func (s *Solo) add(p *Partition) {
	s.takeTurn()
	defer s.giveTurn()
	s.flush = p.Flush // all partitions of a node have the same one
	s.partitions = append(s.partitions, p)
}

func (p *Partition) openAlone(ctx context.Context) error {
	id := ServerID(p.Origin.Node)
	begun, err := bootstrap(p.stores, raft.Configuration{Servers: []raft.Server{{ID: id, Address: raft.ServerAddress(id)}}})
	if err != nil {
		return err
	}
	last, err := p.replay(ctx, math.MaxUint64)
	if err != nil {
		return err
	}
	return p.beginAlone(last, begun)
}

// beginAlone begins a term with an entry behind the last one. begun says that this start has begun the log.
func (p *Partition) beginAlone(last uint64, begun bool) error {
	if !onlyVoter(p.group.logged(), p.Origin.Node) {
		return errCompany
	}
	if err := p.vote(ServerID(p.Origin.Node), begun); err != nil {
		return err
	}
	if p.state.time == 0 {
		p.state.level.wanted.Store(p.Knows) // the folder is empty: no older version will have to read it
	}
	first := raft.Log{Index: last + 1, Term: p.lone.term, Type: raft.LogCommand, Data: entry.AppendHeader(nil, p.state.level.next(), 0)}
	if err := p.stores.Log.StoreLog(&first); err != nil {
		return err
	}
	p.apply(&first)
	p.lone.entry = raft.Log{Index: first.Index, Term: first.Term, Type: raft.LogCommand}
	return nil
}

// vote begins a term in which no replica ever was, and stores this node's vote for itself. If this start has
// begun the log, that is simply the next term.
func (p *Partition) vote(id raft.ServerID, begun bool) error {
	stable := p.stores.Stable
	term, err := stable.GetUint64([]byte(keyTerm))
	if err != nil {
		return err
	}
	if begun {
		term++
	} else {
		term = newerTerm(term, p.Wall())
	}
	p.lone.term = term
	return errors.Join(
		stable.SetUint64([]byte(keyTerm), term), stable.SetUint64([]byte(keyVoteTerm), term), stable.Set([]byte(keyVoteFor), []byte(id)))
}
