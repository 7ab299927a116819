package replication

import (
	"fmt"
	"sync/atomic"
)

// No cut tells the leader of a replica that has halted (partition_unreadable.go), so the replica asks for a snapshot. Until the leader
// has one it goes on storing log entries: the leader may need it to commit the very entry at which it has halted.

// spoil has the indexes of entries at which replicas have halted; 0: none.
type spoil struct {
	needs atomic.Uint64 // of this replica
	taken atomic.Uint64 // that the leader's snapshot has, as it says
	asked atomic.Uint64 // of another replica, until it is answered

	whole  func() bool // Options.Whole
	fatal  func(error) // Options.Fatal
	broken atomic.Bool // the files were not whole at the halt
}

// waits reports whether this replica needs a snapshot that the leader has yet to take.
func (s *spoil) waits() bool { return s.taken.Load() < s.needs.Load() }

// askForSnapshot has the node start again instead, once its files are mended: there may be no replica that has not halted.
func (c *comparison) askForSnapshot() {
	if s := &c.spoil; s.waits() && s.broken.Load() && s.whole() {
		s.fatal(fmt.Errorf("%w: partition %s has the files that its log needs", ErrStartAgain, c.group.id))
	}
	if index := c.spoil.needs.Load(); index != 0 {
		c.tellOthers(msgNeed, index)
	}
}

func (c *comparison) heardNeed(index uint64) {
	c.spoil.asked.Store(index)
	c.look()
}

// answerNeed has a leader take the snapshot that another replica has asked for, if it can, and say so.
func (c *comparison) answerNeed() {
	index := c.spoil.asked.Swap(0)
	if index == 0 || !c.group.term.leads.Load() || c.state.shown.Load() < index {
		return
	}
	if c.newestSnapshot() < index {
		c.snapshotForOthers()
	}
	c.tellOthers(msgTaken, c.newestSnapshot())
}

func (c *comparison) newestSnapshot() uint64 {
	if list, err := c.stores.Snapshots.List(); err == nil && len(list) > 0 {
		return list[0].Index
	}
	return 0
}

func (c *comparison) tellOthers(kind byte, index uint64) {
	for _, m := range c.group.committed() {
		if m.Node != c.group.self {
			c.group.sendTo(m.Node, kind, index)
		}
	}
}
