package commands

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]: removes entries from the stream. The option determines how pending
// entries are handled. The reply has a result for each ID.
// https://redis.io/docs/latest/commands/xdelex/
var xdelex = Command{
	Name: "xdelex", Syntax: "XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
	Summary: "Removes entries from a stream, with or without their pending references, and returns the result for each.",
	Since:   "8.2.0", Group: "stream",
	Complexity: "O(1) for each ID; with DELREF and ACKED O(log N) for each ID and group, with N being the number of entries in the PEL.",
	// With ACKED, the result for an ID that is not in the stream is 2 instead of -1 if a group has not yet read up to that ID or has
	// it pending. In a stream without groups, ACKED deletes the entry and returns 1. Redis does the same, contrary to its
	// documentation.
	Arguments: []Argument{KeyArgument, refPolicyArgument, idsArgument},
	Arity:     -5, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "delete"),
	Class:    Log,
	Prefetch: prefetchXDelEx,
	Run:      runXDelEx,
	Quiet:    quietXDelEx,
}

// The results of XDELEX and XACKDEL for an ID.
const (
	entryMissing    = -1 // the entry does not exist, or for XACKDEL is not pending
	entryDeleted    = 1
	entryReferenced = 2 // a group still needs the entry, so it was not deleted
)

// deleteOptions are the arguments of XDELEX and XACKDEL, without the key and the group.
type deleteOptions struct {
	refs refPolicy
	ids  [][]byte // not checked yet
}

func parseDelete(args [][]byte) (o deleteOptions, err error) {
	chosen := false
	for i := 0; i < len(args); {
		policy, ok := parseRefPolicy(args[i])
		switch {
		case ok && !chosen:
			o.refs, chosen = policy, true
			i++
		case EqualFold(args[i], "ids") && i+1 < len(args):
			n, ok := ParseInt(args[i+1])
			i += 2
			if !ok || n <= 0 {
				return o, errNumIDs
			}
			if n > int64(len(args)-i) {
				return o, errTooFewIDs
			}
			o.ids = args[i : i+int(n)]
			i += int(n)
		default:
			return o, ErrSyntax
		}
	}
	if o.ids == nil {
		return o, errNoIDs
	}
	return o, nil
}

func runXDelEx(c *Call) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	o, err := parseDelete(c.Args[2:])
	if err != nil {
		return err
	}
	if s == nil {
		appendAllMissing(c, &o)
		return nil
	}
	return deleteEach(c, k, s, o.ids, func(refs *streamRefs, id streams.ID) int64 {
		return deleteEntry(c, s, refs, o.refs, id)
	})
}

// deleteEach calls remove for each ID and appends the results. If any entry was removed, it also bumps the key's version and emits the
// xdel event.
func deleteEach(c *Call, k *keyspace.Key, s *keyspace.StreamValue, ids [][]byte, remove func(*streamRefs, streams.ID) int64) error {
	if err := checkIDs(ids); err != nil {
		return err
	}
	refs := newStreamRefs(s)
	before := s.Len()
	c.Out = wire.AppendArray(c.Out, len(ids))
	for _, a := range ids {
		id, _ := streams.ParseID(a, 0)
		c.Out = wire.AppendInt(c.Out, remove(&refs, id))
	}
	if s.Len() < before {
		c.DB.Touch(k)
		c.Notify(EventStream, "xdel", c.Args[1])
	}
	return nil
}

// deleteEntry deletes one entry according to the policy, and returns the result. If the command runs as a read, it is known to be a
// no-op, and deleteEntry modifies nothing.
func deleteEntry(c *Call, s *keyspace.StreamValue, refs *streamRefs, policy refPolicy, id streams.ID) int64 {
	if policy == onlyAcked && refs.referenced(id) {
		return entryReferenced
	}
	if !c.Applying {
		return entryMissing
	}
	if policy == dropRefs {
		refs.drop(id) // even if the entry is no longer in the stream
		refsDropped(c, c.Args[1], s)
	}
	if deleteFromStream(c, s, id) {
		return entryDeleted
	}
	return entryMissing
}

// appendAllMissing appends the reply for a missing stream or group. The IDs are then not
// checked.
func appendAllMissing(c *Call, o *deleteOptions) {
	c.Out = wire.AppendArray(c.Out, len(o.ids))
	for range o.ids {
		c.Out = wire.AppendInt(c.Out, entryMissing)
	}
}

func quietXDelEx(c *Call) bool {
	s, known := c.quietStream(c.Args[1])
	if s == nil {
		return known
	}
	o, err := parseDelete(c.Args[2:])
	if err != nil || checkIDs(o.ids) != nil {
		return true
	}
	refs := newStreamRefs(s)
	for _, a := range o.ids {
		id, _ := streams.ParseID(a, 0)
		switch {
		case o.refs == onlyAcked && refs.referenced(id):
		case s.Has(id), o.refs == dropRefs && refs.pending(id):
			return false
		}
	}
	return true
}
