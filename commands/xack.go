package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XACK key group id [id ...]: removes entries from the group's pending entries list (PEL), whichever consumer owns them. The entries
// need not exist in the stream.
// https://redis.io/docs/latest/commands/xack/
var xack = Command{
	Name: "xack", Syntax: "XACK key group id [id ...]",
	Summary: "Removes entries from the pending entries list of a consumer group and returns the number removed.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(1) for each message ID processed.",
	Arguments:  []Argument{KeyArgument, groupArgument, {Name: "id", Type: "string", Multiple: true}},
	Arity:      -4, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Entries:  EntryUse{Depends: OnGroups, Keeps: keepsAlways},
	Prefetch: prefetchAcked,
	Run:      runXAck,
	Quiet:    quietXAck,
}

func runXAck(c *Call) error {
	k, s, err := c.streamOrMiss(c.Args[1])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		// As in Redis the IDs are not checked when the group is missing.
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	if err := checkIDs(c.Args[3:]); err != nil {
		return err
	}
	var few [16]streams.ID
	acked := few[:0]
	if c.Applying {
		for _, a := range c.Args[3:] {
			if id, _ := streams.ParseID(a, 0); acknowledge(c, s, g, id, nil, false) {
				acked = append(acked, id)
			}
		}
		noteAcked(c, k, s, g, acked)
	}
	c.Out = wire.AppendInt(c.Out, int64(len(acked)))
	return nil
}

// acknowledge removes a pending entry, and reports whether its job is now done. With EXCLUSIVE, that renews the ownership of the entry's consumer.
func acknowledge(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID, result []byte, dropped bool) bool {
	if g.Rules().Owner() != groups.NoOwner {
		p, _ := g.Get(id)
		g.Rules().Renew(p.Owner, c.Now)
	}
	if g.Aborted(id) {
		c.Signal(c.Args[1]) // it may have held back others
	}
	discards := c.Level >= feature.Workflows && g.Nacked() > 0 && hasFailedPermanently(g, id)
	if !g.Finish(id, c.Now, result) {
		return false
	}
	if dropped {
		groups.DropResult(g, id)
	}
	switch {
	case discards && (s.Names().Has(id) || groups.NamesOf(g).Has(id)): // a job may be added later that waits for it
		groups.MarkDiscarded(g, id)
	case !discards && s.Workflows() != nil:
		noteSuccess(c, s, c.Args[2], id, result, dropped)
	}
	return true
}

func hasFailedPermanently(g *groups.Group, id streams.ID) bool {
	p, _ := g.Get(id)
	return p.FailedPermanently()
}

// noteAcked handles the consequences of acknowledgments: retention may remove the entries, their dependents may be released, and
// blocked readers may become eligible for other entries.
func noteAcked(c *Call, k *keyspace.Key, s *keyspace.StreamValue, g *groups.Group, ids []streams.ID) {
	c.acknowledged += uint64(len(ids))
	if c.Level >= feature.GroupCounters {
		g.Tally().Acked += uint64(len(ids))
	}
	retainAcked(c, c.Args[1], s, ids)
	if len(ids) > 0 {
		pruneNamesLater(c, s)
		releasePromptly(c, k, s, g, len(ids))
	}
	switch n := int64(len(ids)); {
	case n == 0:
	case g.Rules() != nil && g.Policy().Queue():
		signalGroup(c, k.Name(), string(c.Args[2]), g)
	case g.Room() <= n || g.Policy().Ordered && g.Released() > 0:
		c.SignalKey(k, c.Args[1])
	}
}

func quietXAck(c *Call) bool { return nonePending(c, c.Args[3:]) }

func nonePending(c *Call, ids [][]byte) bool {
	_, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	if checkIDs(ids) != nil {
		return true
	}
	for _, a := range ids {
		id, _ := streams.ParseID(a, 0)
		if _, pending := g.Get(id); pending {
			return false
		}
	}
	return true
}
