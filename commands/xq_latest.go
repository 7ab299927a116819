package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errNotCompacted   = errors.New("ERR XQ.LATEST needs a stream with COMPACTBY: set it with XQ.ALTER")
	errLatestOfUnique = errors.New("ERR XQ.LATEST needs a stream with COMPACTBY, but this one has UNIQUEBY")
)

// XQ.LATEST key value [value ...]: the latest entry for each value of a compacted stream's field.
var xqLatest = Command{
	Name: "xq.latest", Syntax: "XQ.LATEST key value [value ...]",
	Summary: "Returns the latest entry for each value of the COMPACTBY field.",
	Differences: "Returns an entry as XRANGE does, or null if the value has none or was deleted with a tombstone. It fails with `TRYAGAIN` " +
		"while the stream is being indexed. See [keyed streams](../build/keyed-streams.md).",
	Since: "0.7.0", Group: "queue", Complexity: "O(1) for each value, and one block read for a cold entry.",
	Level:     feature.KeyedStreams,
	Arguments: []Argument{KeyArgument, {Name: "value", Type: "string", Multiple: true}},
	Arity:     -3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
	Run:   runXQLatest,
}

func runXQLatest(c *Call) error {
	s, err := c.Stream(c.Args[1])
	switch {
	case err != nil:
		return err
	case s == nil:
		return ErrNoSuchKey
	case s.Index() == nil:
		return errNotCompacted
	case s.Index().Unique:
		return errLatestOfUnique
	case s.Index().Building():
		return indexingError(c, s)
	}
	values := c.Args[2:]
	c.Out = wire.AppendArray(c.Out, len(values))
	for _, value := range values {
		if c.TooLong() {
			return ErrLong
		}
		if err := checkColdReply(c); err != nil {
			return err
		}
		appendLatest(c, s, value)
	}
	return nil
}

func appendLatest(c *Call, s *keyspace.StreamValue, value []byte) {
	isKey := keyed.IsKey(value, c.Level) // an entry from an earlier level would be stale
	if id, isTombstone := s.Index().Latest(keyed.Sum(value)); isKey && !id.IsZero() && !isTombstone {
		if cur := s.Range(id, id); cur.Next() {
			c.appendEntry(&cur)
			return
		}
	}
	c.Out = wire.AppendNull(c.Out, c.Proto)
}
