package commands

import (
	"encoding/binary"
	"errors"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// A transaction has no rollback, so one whose reads cannot be answered must not run its writes. All
// replicas must decide that alike, but reads are not logged. So the transaction has a note, with
// these uvarints for each range that it reads, followed by the key:
//
//	database start-ms start-seq end-ms end-seq limit+1 reverse framing key-length

var errColdTransaction = errors.New("EXECABORT Transaction discarded because of: its reply would exceed 1 GiB: request fewer entries with COUNT")

// keyRange is a range of a stream that a command returns.
type keyRange struct {
	rangeOptions
	key     []byte
	framing int64 // see coldSize
}

// firstEntries returns the range of a whole stream, up to a limit.
func firstEntries(limit int64) rangeOptions { return rangeOptions{end: streams.MaxID, limit: limit} }

// ReturnsRanges reports whether a transaction with this command needs a TransactionNote.
func (c *Command) ReturnsRanges() bool { return c != nil && c.ranges != nil }

// TransactionNote returns the note of a transaction for a log at the given level, or nil.
func TransactionNote(queued []Request, level uint32) (note []byte) {
	if level < feature.ColdLimits {
		return nil
	}
	origins := keyOrigins{}
	for _, q := range queued {
		if !q.Command.ReturnsRanges() {
			origins.follow(q)
			continue
		}
		for _, r := range q.Command.ranges(q.Args) {
			note = r.appendTo(note, origins.of(q.DBIndex, r.key))
		}
	}
	return note
}

func (r keyRange) appendTo(note []byte, key keyspace.StreamName) []byte {
	for _, n := range [...]uint64{
		uint64(key.DB), r.start.Ms, r.start.Seq, r.end.Ms, r.end.Seq,
		uint64(r.limit + 1), uint64(Yes(r.reverse)), uint64(r.framing), uint64(len(key.Name)),
	} {
		note = binary.AppendUvarint(note, n)
	}
	return append(note, key.Name...)
}

// Oversized returns the reply with which a transaction is rejected because of its note, or nil. It
// has the same concurrency rules as Read.
func (m *Machine) Oversized(note []byte, now int64) []byte {
	bytes := int64(0)
	for d := (decode.Reader{Rest: note}); len(d.Rest) > 0 && !d.Failed; {
		db := int(d.Uvarint())
		var r keyRange
		r.start = streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()}
		r.end = streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()}
		r.limit = int64(d.Uvarint()) - 1
		r.reverse = d.Uvarint() != 0
		r.framing = int64(d.Uvarint())
		r.key = d.Bytes()
		if k, _ := m.state.DB(db).Get(r.key, now); k != nil {
			bytes += r.coldSize(streamOf(k), r.framing)
		}
		if bytes > maxColdReply {
			return AppendError(nil, errColdTransaction)
		}
	}
	return nil
}

// keyOrigins has the names before the transaction of the keys that it has renamed or copied so far.
type keyOrigins map[keyspace.StreamName]keyspace.StreamName

func (o keyOrigins) of(db int, key []byte) keyspace.StreamName {
	name := keyspace.StreamName{DB: db, Name: string(key)}
	if origin, ok := o[name]; ok {
		return origin
	}
	return name
}

// follow assumes that the command succeeds.
func (o keyOrigins) follow(q Request) {
	if use := &q.Command.Entries; use.Transfer == WholeValue {
		o[use.Destination(q.DBIndex, q.Args)] = o.of(q.DBIndex, q.Args[1])
	}
}

// rangesOf returns Command.ranges for XRANGE or XREVRANGE.
func rangesOf(parse func([][]byte) (rangeOptions, error)) func([][]byte) []keyRange {
	return func(args [][]byte) []keyRange {
		r, err := parse(args)
		if err != nil {
			return nil
		}
		return []keyRange{{r, args[1], entryFraming}}
	}
}

func rangesOfXRead(args [][]byte) (all []keyRange) {
	o, err := parseXRead(args)
	if err != nil {
		return nil
	}
	for i, key := range o.keys {
		if after, err := parseID(o.ids[i]); err == nil {
			all = append(all, keyRange{o.rangeAfter(after), key, entryFraming})
		}
	}
	return all
}

func rangesOfXInfo(args [][]byte) []keyRange {
	limit, err := parseInfoFull(args)
	if err != nil {
		return nil
	}
	return []keyRange{{firstEntries(limit), args[2], entryFraming}}
}

func rangesOfDump(args [][]byte) []keyRange {
	return []keyRange{{rangeOptions: firstEntries(unlimited), key: args[1]}}
}
