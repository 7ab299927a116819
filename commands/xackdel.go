package commands

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]: acknowledges entries
// and deletes them from the stream. With ACKED it keeps entries that other groups still
// need.
// https://redis.io/docs/latest/commands/xackdel/
var xackdel = Command{
	Name: "xackdel", Syntax: "XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
	Summary: "Acknowledges entries for a consumer group and deletes them from the stream, and returns the result for each.",
	Since:   "8.2.0", Group: "stream",
	Complexity: "O(log N) for each ID, with N being the number of entries in the PEL; with DELREF and ACKED for each ID and group.",
	// An ID that is not pending in the group is ignored with every option. Redis does the same, contrary to its documentation.
	Arguments: []Argument{KeyArgument, groupArgument, refPolicyArgument, idsArgument},
	Arity:     -6, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update", "delete"),
	Class:    Log,
	Prefetch: prefetchXAckDel,
	Run:      runXAckDel,
	Quiet:    quietXAckDel,
}

func runXAckDel(c *Call) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	o, err := parseDelete(c.Args[3:])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		appendAllMissing(c, &o)
		return nil
	}
	var acked []streams.ID
	err = deleteEach(c, k, s, o.ids, func(refs *streamRefs, id streams.ID) int64 {
		if !c.Applying || !acknowledge(c, s, g, id, nil, false) {
			return entryMissing
		}
		acked = append(acked, id)
		return deleteAcked(c, s, refs, o.refs, id)
	})
	if len(acked) > 0 {
		noteAcked(c, k, s, g, acked)
	}
	return err
}

// deleteAcked deletes an acknowledged entry if the policy allows it. An entry that was already missing from the stream counts as
// deleted, and one whose ID is unreadable as referenced.
func deleteAcked(c *Call, s *keyspace.StreamValue, refs *streamRefs, policy refPolicy, id streams.ID) int64 {
	if s.Lost(id, streams.PackIDs) || deleteEntry(c, s, refs, policy, id) == entryReferenced {
		return entryReferenced
	}
	return entryDeleted
}

func quietXAckDel(c *Call) bool {
	_, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	o, err := parseDelete(c.Args[3:])
	if err != nil || checkIDs(o.ids) != nil {
		return true
	}
	for _, a := range o.ids {
		id, _ := streams.ParseID(a, 0)
		if _, pending := g.Get(id); pending {
			return false
		}
	}
	return true
}
