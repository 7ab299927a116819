package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XSETID key last-id [ENTRIESADDED n] [MAXDELETEDID id]: sets the counters of a stream, for tools that copy streams. Blocked commands
// stay blocked.
// https://redis.io/docs/latest/commands/xsetid/
var xsetid = Parsed(Command{
	Name:    "xsetid",
	Syntax:  "XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
	Summary: "Sets the last ID of a stream, and its other counters.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	History: [][2]string{{"7.0.0", "Added the `entries_added` and `max_deleted_entry_id` arguments."}},
	Arguments: []Argument{
		KeyArgument,
		{Name: "last-id", Type: "string"},
		{Name: "entries-added", Type: "integer", Token: "ENTRIESADDED", Optional: true, Since: "7.0.0"},
		{Name: "max-deleted-id", Type: "string", Token: "MAXDELETEDID", Optional: true, Since: "7.0.0"},
	},
	Arity: -3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Prefetch: prefetchXSetID,
}, parseSetID, runXSetID, nil)

// setIDOptions are XSETID's arguments. A max-deleted-id of 0-0 counts as not given.
type setIDOptions struct {
	last, maxDeleted streams.ID
	added            int64 // -1 if not given
}

func parseSetID(args [][]byte) (o setIDOptions, err error) {
	o.added = -1
	if o.last, err = parseID(args[2]); err != nil {
		return o, err
	}
	for i := 3; i < len(args); i += 2 {
		switch {
		case i+1 == len(args):
			return o, ErrSyntax
		case EqualFold(args[i], "entriesadded"):
			if o.added, err = ParseInteger(args[i+1]); err != nil {
				return o, err
			}
			if o.added < 0 {
				return o, errNegativeEntriesAdded
			}
		case EqualFold(args[i], "maxdeletedid"):
			if o.maxDeleted, err = parseID(args[i+1]); err != nil {
				return o, err
			}
			if o.last.Less(o.maxDeleted) {
				return o, errSetIDBelowGiven
			}
		default:
			return o, ErrSyntax
		}
	}
	return o, nil
}

var errSetIDBelowAwaited = errors.New("ERR The ID specified in XSETID is smaller than that of a job for which other jobs wait, or of a step: cancel or retry those jobs, or forget the workflow")

func runXSetID(c *Call, o setIDOptions) error {
	_, s, err := c.StreamForWrite(c.Args[1])
	switch {
	case err != nil:
		return err
	case s == nil:
		return ErrNoSuchKey
	case o.last.Less(s.MaxDeletedID()):
		return errSetIDBelowDeleted
	}
	if top, ok := s.LastEntryID(); ok {
		if o.last.Less(top) {
			return errSetIDBelowTop
		}
		if o.added >= 0 && uint64(o.added) < s.Len() {
			return errEntriesAddedBelowLength
		}
	}

	if s.Workflows().RefersAbove(o.last) {
		return errSetIDBelowAwaited
	}
	if o.last.Less(s.LastID()) {
		// New entries may reuse the IDs of deleted entries.
		s.EachGroup(func(_ string, g *groups.Group) bool {
			g.ForgetGone()
			return true
		})
	}
	s.SetID(o.last)
	if o.added >= 0 {
		s.SetEntriesAdded(uint64(o.added))
		boundEntriesRead(c, s)
	}
	if !o.maxDeleted.IsZero() {
		s.SetMaxDeletedID(o.maxDeleted)
	}
	c.Notify(EventStream, "xsetid", c.Args[1])
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// boundEntriesRead caps the entries-read of each group at the stream's entries-added.
func boundEntriesRead(c *Call, s *keyspace.StreamValue) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		if n := clampEntriesRead(c, s, g.EntriesRead()); n != g.EntriesRead() {
			s.GroupForWrite([]byte(name)).SetEntriesRead(n)
		}
		return true
	})
}
