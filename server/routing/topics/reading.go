package topics

import (
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

// reading is an XREAD or XREADGROUP of which at least one stream is a topic.
type reading struct {
	call *call
	commands.ReadArguments
	sources  []*source
	follower // only for XREAD with BLOCK
}

// source is one stream of a reading.
type source struct {
	key, id []byte
	topic   *resolved // nil for a plain stream
	entries merge.Entries
	backlog topic.Backlog // of the last span that has delivered entries
	reader  *reader       // of a topic that XREADGROUP reads with >
	woken   streams.ID    // the entry that has ended the wait of an XREAD
	closed  bool          // its entries must not share the reply with those of other shards
	listed  bool          // it is in the reply even without entries
}

func newReading(c *call) (*reading, error) {
	args, err := commands.ParseRead(c.cmd, c.args)
	if err != nil {
		return nil, err
	}
	r := &reading{call: c, ReadArguments: args}
	for i, key := range args.Keys {
		r.sources = append(r.sources, &source{key: key, id: args.IDs[i], topic: c.topics[i]})
	}
	c.limitWait(args.Timeout)
	return r, nil
}

// count returns the number of entries so far.
func (r *reading) count() (n int64) {
	for _, src := range r.sources {
		n += int64(len(src.entries))
	}
	return n
}

// bytesLeft returns what remains of MAXSIZE.
func (r *reading) bytesLeft() int64 {
	left := r.MaxSize
	for i := 0; left > 0 && i < len(r.sources); i++ {
		left = merge.Remaining(left, r.sources[i].entries.Size())
	}
	return left
}

// room returns how many more entries a source may add.
func (r *reading) room(src *source) int64 {
	if src.closed || r.bytesLeft() == 0 {
		return 0
	}
	return merge.LowerLimit(merge.Remaining(r.Count, int64(len(src.entries))), merge.Remaining(r.MaxCount, r.count()))
}

// request returns the command for some keys of a source. limit is for all of them together. With block, it waits until the deadline.
func (r *reading) request(src *source, keys [][]byte, limit int64, block bool) *part {
	const maxOptions = 16
	c := r.call
	args := append(make([][]byte, 0, maxOptions+2*len(keys)), c.args[0])
	option := func(name string, n int64) {
		if n != commands.Unlimited {
			args = append(args, []byte(name), strconv.AppendInt(nil, n, 10))
		}
	}
	if c.cmd.Class == commands.Log {
		args = append(args, []byte("GROUP"), r.Group, r.Consumer)
	}
	option("COUNT", limit)
	option("MAXCOUNT", limit)
	option("MAXSIZE", r.bytesLeft())
	if block {
		option("BLOCK", r.Timeout.Milliseconds())
	}
	args = append(append(append(args, r.Options...), []byte("STREAMS")), keys...)
	for range keys {
		args = append(args, src.id)
	}
	p := c.part(c.cmd, src.topic, args)
	if block {
		p.req.Until = c.until()
	}
	return p
}

// readPlain reads a stream that is no topic.
func (r *reading) readPlain(src *source) error {
	reply, err := r.call.one(r.request(src, [][]byte{src.key}, r.room(src), false))
	if err == nil {
		src.entries = append(src.entries, reply.Streams().Entries...)
	}
	return err
}

func (r *reading) reply() merge.Value {
	proto := r.call.proto
	listed := slices.DeleteFunc(slices.Clone(r.sources), func(src *source) bool { return len(src.entries) == 0 && !src.listed })
	if len(listed) == 0 {
		return wire.AppendNullArray(nil, proto)
	}
	b := wire.AppendArray(nil, len(listed))
	if proto == wire.RESP3 {
		b = wire.AppendMap(b[:0], proto, len(listed))
	}
	for _, src := range listed {
		if proto == wire.RESP2 {
			b = wire.AppendArray(b, 2)
		}
		if src.topic != nil {
			src.entries.SortDelivered(src.topic.Spec, src.backlog)
		}
		b = src.entries.AppendTo(wire.AppendBulk(b, src.key))
	}
	return b
}
