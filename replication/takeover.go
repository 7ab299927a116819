package replication

import (
	"errors"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// A standby partition is promoted through entries that all its replicas append identically: a configuration with their nodes as the
// voters, and an unseal request, which unfreezes the state. Elections begin after these entries. A demotion begins by freezing the
// state (seal.go).
//
// Raft cannot be opened twice, and components read group.raft without a lock. In a cluster, each role change therefore creates a new
// Partition, which inherits the old one's state. A standalone node keeps its Partitions.

// NewTerm returns a term after the given one that no replica has ever used.
func NewTerm(after uint64, now time.Time) uint64 { return raftshim.NewerTerm(after, now) }

// Takeover returns the log entries that promote a standby partition, with the given voters and term. They directly follow the current
// state. also lists internal commands to run in them. Replicas with the same state return the same entries.
func (fw *Follower) Takeover(term uint64, voters []uint64, also ...[][]byte) []LogEntry {
	var c raft.Configuration
	for _, node := range voters {
		c.Servers = append(c.Servers, raft.Server{ID: ServerID(node), Address: raft.ServerAddress(ServerID(node))})
	}
	reqs := []*Request{{Kind: Internal, Args: [][]byte{[]byte(requestUnseal)}}}
	for _, args := range also {
		reqs = append(reqs, &Request{Kind: Internal, Args: args})
	}
	fw.p.state.mu.RLock()
	defer fw.p.state.mu.RUnlock()
	data := entry.AppendSized(entry.AppendHeader(nil, max(fw.p.Level(), feature.Seal), fw.p.state.time), func(b []byte) []byte {
		return appendLogged(entry.AppendBatch(b, Origin{Boot: term}, 1, len(reqs)), reqs, false) // the batch uses node ID 0, which no real node has
	})
	return []LogEntry{
		{fw.p.state.index + 1, term, uint8(raft.LogConfiguration), raft.EncodeConfiguration(c)},
		{fw.p.state.index + 2, term, uint8(raft.LogCommand), data},
	}
}

// Succeed moves the state of a stopped partition into a partition that is not open yet. A state that was frozen for a demotion is
// first reset to the entry that froze it. take moves the data from the old state machine to the new one. From then on, the old
// partition returns all requests as misrouted.
func (fw *Follower) Succeed(old *Partition, take func()) error {
	from, to := &old.state, &fw.p.state
	from.mu.Lock()
	defer from.mu.Unlock()
	if err := from.rewindLocked(); err != nil {
		return errors.Join(ErrDiverged, err)
	}
	take()
	from.slots = math.MaxUint64 - 1
	if err := to.restoreHead(from.headLocked()); err != nil {
		return err
	}
	to.alignClockLocked()
	to.refreshSlotsLocked()
	to.configured = from.configured
	to.published.Store(to.index)
	servers := old.group.logged()
	fw.p.group.fromLog.Store(&servers)
	fw.p.group.setCommitted(raft.Configuration{Servers: servers})
	fw.NumberLike(fw.p)
	return nil
}

// NumberLike makes this process number its next batch after its last batch that the partition other has applied. other must be idle.
func (fw *Follower) NumberLike(other *Partition) {
	last := uint64(0)
	if st := other.state.origins.of(fw.p.Origin.Node); st.Boot == fw.p.Origin.Boot {
		last = st.number
	}
	fw.p.outbox.renumber(last)
}

// Follow turns the partitions of a standalone node into standbys of another cluster. Each continues from the entry that froze its
// state for the demotion.
func (s *Solo) Follow(all []*Partition) (err error) {
	s.whenIdle(all, func(i int) {
		p := all[i]
		if p.standalone.solo.entry.Data != nil { // the entry is waiting for free space in the log
			p.standalone.solo.entry.Data = nil
			p.proposer.takeBack()
		}
		p.follows.Store(true)
		p.term.end(time.Now())
		p.state.mu.Lock()
		defer p.state.mu.Unlock()
		err = errors.Join(err, p.state.rewindLocked())
	})
	s.bell.ring()
	return err
}

// Lead makes the standby partitions of a standalone node writable. They must have applied the promotion entries from
// Follower.Takeover.
func (s *Solo) Lead(all []*Partition) (err error) {
	s.whenIdle(all, func(i int) {
		p := all[i]
		if !p.Follows() {
			return
		}
		p.Follower.NumberLike(p)
		if failed := p.standalone.beginTerm(p.Applied(), false); failed != nil {
			err = errors.Join(err, failed)
			return
		}
		p.leadership.lead(p.standalone.solo.term, p.group.logged())
		p.follows.Store(false)
	})
	return err
}
