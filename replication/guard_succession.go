package replication

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A follower of hashicorp/raft checks only every one to two election timeouts whether its leader is silent, and votes for nobody
// until it has. So a dead leader is replaced after two to three timeouts. When the link to the leader has broken, too, a replica
// has Raft check as soon as one timeout is over. It never does so earlier, as the leader's lease counts on that time. The
// replicas take turns, so that they don't split the votes.

// turnsInTimeout: a turn is one part in so many of the election timeout.
const turnsInTimeout = 12

// succeed is the goroutine that has this replica stand in its turn, until the partition stops.
func (g *guard) succeed() {
	var due <-chan time.Time
	for {
		select {
		case <-g.ended:
			return
		case <-g.group.links.broken:
		case <-due:
		}
		due = nil
		_, id := g.group.raft.LeaderWithID()
		leader, known := nodeOf(id)
		if !known || leader == g.group.self || g.group.links.reaches(leader) {
			continue
		}
		at := g.group.raft.LastContact().Add(g.electionTimeout)
		g.inTurns.Store(new(at.Add(g.electionTimeout)))
		if wait := time.Until(at) + g.turnAfter(leader); wait > 0 {
			due = time.After(wait)
			continue
		}
		_ = g.group.standNow(g.electionTimeout) // it fails only for invalid timeouts, and this one is valid
	}
}

// turnAfter returns how long this replica lets others go first. The order differs between partitions, so that no node gets all.
func (g *guard) turnAfter(leader uint64) time.Duration {
	left := slices.DeleteFunc(votersOf(g.group.committed()), func(node uint64) bool { return node == leader })
	i := slices.Index(left, g.group.self)
	if i < 0 {
		return 0
	}
	return time.Duration((uint64(i)+uint64(g.group.id))%uint64(len(left))) * g.electionTimeout / turnsInTimeout
}

// asksAgain waits until all others have had their turn, and reports whether a pre-vote that was refused is still needed. The
// other replica may have refused because its turn had not come, and then could not be elected as it lacks entries.
func (g *guard) asksAgain(r *raft.RequestPreVoteRequest) bool {
	if until := g.inTurns.Load(); until == nil || time.Now().After(*until) {
		return false
	}
	others := max(len(votersOf(g.group.committed()))-1, 1)
	select {
	case <-g.ended:
		return false
	case <-time.After(time.Duration(others) * g.electionTimeout / turnsInTimeout):
	}
	return g.group.raft.State() == raft.Candidate && g.group.raft.CurrentTerm() < r.Term
}
