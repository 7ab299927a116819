package commands

import (
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
)

// DUMP key: serializes a value for RESTORE. Redis can also restore the payload, unless the value is a stream.
// https://redis.io/docs/latest/commands/dump/
var dump = Command{
	Name: "dump", Syntax: "DUMP key",
	Summary: "Returns a serialized representation of the value stored at a key.",
	Since:   "2.6.0", Group: "generic", Complexity: "O(N) with N the size of the value.",
	Differences: "Streams use a Millrace-specific format that Redis cannot restore.",
	Arguments:   []Argument{KeyArgument},
	Arity:       2, Flags: ReadOnly, Categories: CatKeyspace | CatRead | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  OneKey(1, "RO", "access"),
	Class: Read, ranges: rangesOfDump,
	Run: func(c *Call) error {
		k, err := c.Reader(c.Args[1])
		switch {
		case err != nil:
			return err
		case k == nil:
			c.Out = wire.AppendNull(c.Out, c.Proto)
			return nil
		case c.BelowLevel(feature.ColdLimits) && TooLargeToDump(k):
			return errPackedDump
		case coldDumpSize(k) > maxColdReply:
			return errColdDump
		case c.TooLongFor(int(k.Memory())), streamOf(k) != nil && c.TooLongFor(int(streamOf(k).Packed().Bytes)):
			return ErrLong
		}
		c.Out = wire.AppendBulk(c.Out, dumpOf(c.watched(k)))
		return nil
	},
}

// dumpOf returns the DUMP payload of a key, which is in Redis format except for streams.
func dumpOf(k *keyspace.Key) []byte {
	if k.Kind() == keyspace.StreamKind {
		size := coldDumpSize(k)
		return k.AppendDump(make([]byte, 0, size+size/16))
	}
	return PayloadForRedis(k, 0, true)
}

// PayloadForRedis serializes a non-stream key in Redis format. It omits hash fields that have expired at time now. Field TTLs require
// Redis 7.4 or later.
func PayloadForRedis(k *keyspace.Key, now int64, withFieldDeadlines bool) (b []byte) {
	switch k.Kind() {
	case keyspace.StringKind:
		text, _ := k.String()
		return rdb.AppendString(nil, text)
	case keyspace.ListKind:
		l, _ := k.List()
		b = rdb.AppendHead(nil, rdb.List, l.Len())
		for element := range l.From(0) {
			b = rdb.AppendText(b, element)
		}
	case keyspace.HashKind:
		h, _ := k.Hash()
		b = appendHash(nil, h, now, withFieldDeadlines)
	case keyspace.SetKind:
		s, _ := k.Set()
		b = rdb.AppendHead(nil, rdb.Set, s.Len())
		for member := range s.All() {
			b = rdb.AppendText(b, member)
		}
	case keyspace.SortedSetKind:
		z, _ := k.SortedSet()
		b = rdb.AppendHead(nil, rdb.SortedSet, z.Len())
		for member, score := range z.From(0) {
			b = rdb.AppendScore(rdb.AppendText(b, member), score)
		}
	}
	return rdb.Seal(b)
}

// appendHash appends a hash. If no field has a TTL, it uses the format that Redis versions before 7.4 can also read.
func appendHash(b []byte, h *collections.Hash, now int64, withDeadlines bool) []byte {
	first := h.FirstDeadline()
	if !withDeadlines {
		first = 0
	}
	if first == 0 {
		b = rdb.AppendHead(b, rdb.Hash, h.Len(now))
	} else {
		b = rdb.AppendExpiryHead(b, first, h.Len(now))
	}
	for field, value := range h.All(now) {
		if first != 0 {
			deadline, _ := h.Deadline(field, now)
			b = rdb.AppendExpiry(b, first, deadline)
		}
		b = rdb.AppendText(rdb.AppendText(b, field), value)
	}
	return b
}
