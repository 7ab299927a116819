package commands

import (
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XIDMPRECORD key pid iid stream-id: records the idempotent ID of an entry, as if XADD IDMP
// had added the entry.
// https://redis.io/docs/latest/commands/xidmprecord/
var xidmprecord = Parsed(Command{
	Name:    "xidmprecord",
	Syntax:  "XIDMPRECORD key pid iid stream-id",
	Summary: "Records the idempotent ID of an existing stream entry.",
	Since:   "8.6.2", Group: "stream", Complexity: "O(log N) with N the number of idempotent IDs that the stream tracks.",
	// Redis added the command in 8.6.2, although its documentation lists 8.8. An ID that is older than IDMP-DURATION is recorded, and
	// expires immediately.
	Arguments: []Argument{
		KeyArgument, {Name: "pid", Type: "string"}, {Name: "iid", Type: "string"}, {Name: "stream-id", Type: "string"},
	},
	Arity: 5, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Prefetch: prefetchXIdmpRecord,
}, parseRecord, runXIDMPRecord, quietXIDMPRecord)

// idmpRecord are XIDMPRECORD's arguments.
type idmpRecord struct {
	pair idmp.Pair
	id   streams.ID // of the entry
}

func parseRecord(args [][]byte) (r idmpRecord, err error) {
	r.id, err = parseID(args[4])
	switch {
	case err != nil:
		return r, err
	case len(args[2]) == 0:
		return r, errRecordNoPID
	case len(args[3]) == 0:
		return r, errRecordNoIID
	}
	r.pair = idmp.NewPair(args[2], args[3])
	return r, nil
}

func runXIDMPRecord(c *Call, r idmpRecord) error {
	_, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	if s == nil {
		return ErrNoSuchKey
	}
	if !s.Has(r.id) {
		return errRecordNoEntry
	}
	old, known := s.Producers().Find(r.pair, c.Now)
	switch {
	case known && old != r.id:
		return errRecordOtherID
	case !known && c.Applying:
		recordProducer(c, s, r.pair, r.id)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// quietXIDMPRecord reports whether the command is a no-op, which it is unless the pair of producer ID and idempotent ID is new.
func quietXIDMPRecord(c *Call, r idmpRecord) bool {
	s, known := c.quietStream(c.Args[1])
	if s == nil {
		return known
	}
	if !s.Has(r.id) {
		return true
	}
	_, found := s.Producers().Find(r.pair, c.Now)
	return found
}
