package commands

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// groupRead is an XREADGROUP with streams in several partitions.
type groupRead struct {
	args  [][]byte
	o     readOptions
	proto wire.Proto
	// Totals delivered so far.
	entries int64
	bytes   int64
}

func newGroupRead(_ *Command, args [][]byte, proto wire.Proto) (Rounds, error) {
	o, err := parseXReadGroup(args)
	if err != nil {
		return nil, err
	}
	return &groupRead{args: args, o: o, proto: proto}, nil
}

// Blocks implements Rounds.
func (g *groupRead) Blocks() (time.Duration, bool) { return g.o.timeout, g.o.block }

// InTurn implements Rounds. Order matters if the streams share a limit, or if a stream is named twice.
func (g *groupRead) InTurn() bool {
	if g.o.bounded() {
		return true
	}
	for i, key := range g.o.keys {
		if slices.ContainsFunc(g.o.keys[:i], func(k []byte) bool { return bytes.Equal(k, key) }) {
			return true
		}
	}
	return false
}

// OneByOne implements Rounds. With MAXSIZE each key needs its own request, because a partition that has not delivered an entry yet
// would let its first stream exceed the limit.
func (g *groupRead) OneByOne() bool { return g.o.maxSize != unlimited }

// Probe implements Rounds.
func (g *groupRead) Probe(keys []int, left time.Duration) [][]byte {
	o := g.o
	const unit = time.Millisecond
	o.timeout = (left + unit - 1) / unit * unit // round up, because 0 means no timeout
	return o.appendArgs(g.args, keys)
}

// Consume implements Rounds. It returns nil when the limits are used up.
func (g *groupRead) Consume(keys []int) [][]byte {
	o := g.o
	if o.maxCount != unlimited {
		o.maxCount -= g.entries
		if o.maxCount <= 0 {
			return nil
		}
		o.limit = min(o.limit, o.maxCount)
	}
	if o.maxSize != unlimited {
		o.maxSize -= g.bytes
		if g.entries == 0 {
			o.maxSize = max(o.maxSize, 1) // the first entry may have any size
		} else if o.maxSize <= int64(streamHeader(g.args[keys[0]], o.limit, g.proto)) {
			return nil
		}
	}
	return o.appendArgs(g.args, keys)
}

// Consumed implements Rounds. It counts the entries and bytes that were delivered.
func (g *groupRead) Consumed(reply []byte) {
	if IsNull(reply) || IsError(reply) {
		return
	}
	_, body := wire.Head(reply)
	g.bytes += int64(len(body))
	eachStream(reply, g.proto, func(_, entries []byte) {
		n, _ := wire.Head(entries)
		g.entries += int64(n)
	})
}

// appendArgs returns the arguments of an XREADGROUP with these options for some of the keys
// in args.
func (o *readOptions) appendArgs(args [][]byte, keys []int) [][]byte {
	part := append(make([][]byte, 0, 16+2*len(keys)), args[0], []byte("GROUP"), o.group, o.consumer)
	option := func(name string, n int64) {
		part = append(part, []byte(name), strconv.AppendInt(nil, n, 10))
	}
	if o.limit != unlimited {
		option("COUNT", o.limit)
	}
	if o.maxCount != unlimited {
		option("MAXCOUNT", o.maxCount)
	}
	if o.maxSize != unlimited {
		option("MAXSIZE", o.maxSize)
	}
	if o.block {
		option("BLOCK", o.timeout.Milliseconds())
	}
	if o.claim {
		option("CLAIM", o.minIdle)
	}
	if o.noAck {
		part = append(part, []byte("NOACK"))
	}
	return appendStreamArgs(append(o.appendTypes(part), []byte("STREAMS")), args, keys, len(o.keys))
}
