package replication

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A quarantined replica leaves elections to the others. But its log is intact, and they cannot win
// if theirs are shorter. It then becomes a caretaker: a Raft leader that serves nothing, replicates
// its log, and transfers leadership to a healthy replica.

// caretakerAfter is how long a partition must have had no leader before a quarantined replica campaigns.
const caretakerAfter = 3 * healAgain

// electable reports whether the state allows this replica to campaign.
func (c *comparison) electable() bool {
	voting := c.skipper.voting() // only a leader can log the skip record
	if c.health.Load() == healthGood || voting && c.skipper.allHalted.Load() {
		return true
	}
	return c.group.term.down(time.Now(), caretakerAfter) && (voting || !c.differs() || c.isCaretaker())
}

// isCaretaker reports whether this replica would lead only to transfer leadership.
func (c *comparison) isCaretaker() bool {
	return c.differs() && !c.skipper.voting() && len(c.healthy(c.otherVoters())) > 0
}

func (c *comparison) otherVoters() []uint64 {
	members, _ := c.group.members() // none after Raft has shut down
	return slices.DeleteFunc(votersOf(members), func(node uint64) bool { return node == c.group.self })
}

// healthy returns the nodes that are reachable, and not known to be quarantined.
func (c *comparison) healthy(nodes []uint64) []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(nodes), func(node uint64) bool {
		return !c.group.links.Reaches(node) || c.quarantine.hasHalted(node) || slices.Contains(c.wrong, node)
	})
}

// handOver transfers the leadership of a quarantined replica, because a leader cannot receive a
// snapshot. It is retried every healAgain.
func (c *comparison) handOver() {
	others := c.otherVoters()
	switch healthy := c.healthy(others); {
	case len(healthy) == 0 || c.group.raft.State() != raft.Leader:
	case len(healthy) == len(others):
		_ = c.transfer(0)
	default:
		_ = c.transfer(healthy[rand.IntN(len(healthy))])
	}
}
