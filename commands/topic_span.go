package commands

import (
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// The commands that routers send to all shards of a topic in one partition. Their first arguments are
// the keys of the first and the last shard.
const (
	SpanBounds  = "span.bounds"  // the topic.Bounds
	SpanFloor   = "span.floor"   // floor
	SpanRange   = "span.range"   // like XQ.RANGE after its key
	SpanWait    = "span.wait"    // ID timeout: the newest ID once it is higher, and whether the command has blocked
	SpanRead    = "span.read"    // like XREADGROUP with the topic's name: null, or the topic.Backlog and that command's reply
	SpanJoin    = "span.join"    // group consumer: after how many ms to announce the consumer again
	SpanReread  = "span.reread"  // group consumer: precedes a read of the consumer's pending entries
	SpanPending = "span.pending" // group: the shards that have pending entries

	SpanScheduled = "span.scheduled" // name: for each shard that has it, the shard, due time, interval, rule, zone and type
)

func spanCommands() []*Command {
	ends := []KeySpec{{Flags: []string{"RW"}, Begin: 1, Last: 1, Step: 1}}
	return []*Command{
		{Name: SpanBounds, Class: Read, Keys: ends, Run: onSpan((*span).appendBounds)},
		{Name: SpanFloor, Keys: ends, Run: onSpan((*span).raiseFloors), Quiet: quietSpanFloor},
		{Name: SpanRange, Class: Read, Keys: ends, Run: runSpanRange},
		{Name: SpanWait, Class: Read, Keys: ends, Run: onSpan((*span).awaitEntry), MayBlock: func([][]byte) bool { return true }},
		{
			Name: SpanRead, Keys: ends, Run: runSpanRead, Quiet: quietSpanRead, Prefetch: prefetchSpanRead, returnsData: true,
			Traits:   Delivers,
			MayBlock: func(args [][]byte) bool { return mayBlock(args[2:]) },
			stores:   func(args [][]byte) [][]byte { return consumerOfRead(args[2:]) },
		},
		{Name: SpanJoin, Keys: ends, Run: runSpanJoin, Quiet: quietSpanJoin},
		{Name: SpanReread, Keys: ends, Run: runSpanReread},
		{Name: SpanPending, Class: Read, Keys: ends, Run: onSpan((*span).appendPending)},
		{Name: SpanScheduled, Class: Read, Keys: ends, Run: onSpan((*span).appendScheduled)},
	}
}

// span holds the shards that a command addresses.
type span struct {
	topic.Span
	c      *Call
	index  *keyspace.TopicIndex
	bounds []topic.Bounds
}

// endsOf returns the first shard of a command's span, which the guard has found, and the span.
func endsOf(c *Call) (*keyspace.StreamValue, topic.Span) {
	first := c.DB.TopicKey(c.Args[1])
	return first, topic.Span{First: first.Shard().Number, Last: c.DB.TopicKey(c.Args[2]).Shard().Number}
}

func spanOf(c *Call) (span, error) {
	first, shards := endsOf(c)
	bounds, active := first.TopicIndex().Bounds(shards)
	if !active {
		return span{}, ErrShardMissing
	}
	return span{shards, c, first.TopicIndex(), bounds}, nil
}

func onSpan(run func(*span) error) func(*Call) error {
	return func(c *Call) error {
		s, err := spanOf(c)
		if err != nil {
			return err
		}
		return run(&s)
	}
}

// head returns the first shard, which stores what a group shares among the shards of the span.
func (s *span) head() *keyspace.StreamValue { return s.index.Shard(s.First) }

func (s *span) forWrite(shard int) *keyspace.StreamValue {
	return topicKeyForWrite(s.c, s.index.ShardKey(shard))
}

func (s *span) union() topic.Bounds { return topic.Union(s.bounds[s.First : s.Last+1]) }

func (s *span) appendBounds() error {
	s.c.Out = wire.AppendBulk(s.c.Out, s.union().AppendTo(nil))
	return nil
}

func (s *span) raiseFloors() error {
	c := s.c
	floor, err := parseID(c.Args[3])
	if s.union().Low.Less(floor) {
		s.index.RaiseFloors(s.Span, floor)
		c.DB.Touch(c.DB.GetForWrite(c.Args[1], c.Now)) // on a standby, more entries become readable
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return err
}

func quietSpanFloor(c *Call) bool {
	floor, _ := parseID(c.Args[3])
	s, err := spanOf(c)
	return err != nil || !s.union().Low.Less(floor)
}

func (s *span) awaitEntry() error {
	c := s.c
	after, err := parseID(c.Args[3])
	if err != nil {
		return err
	}
	if newest := s.union().Newest; after.Less(newest) {
		c.Out = appendID(wire.AppendArray(c.Out, 2), newest)
		c.Out = wire.AppendInt(c.Out, int64(Yes(c.Woken)))
		return nil
	}
	timeout, err := ParseTimeout(c.Args[4], maxTimeout)
	c.Wait = &wait{Shared: true, Timeout: timeout, Keys: []blocking.Key{{DB: c.DBIndex, Name: s.index.Name}}}
	return err
}

func (s *span) appendPending() error {
	c, group := s.c, s.c.Args[3]
	if s.head().Group(group) == nil {
		return noSuchKeyOrGroup(c.Args[1], group)
	}
	outlooks, h := s.index.Group(group).Outlooks, openHeader(&c.Out, unlimited)
	n := int64(0)
	for shard := range s.Each {
		if outlooks[shard].Pending {
			c.Out = wire.AppendInt(c.Out, int64(shard))
			n++
		}
	}
	h.close(&c.Out, '*', n)
	return nil
}

func runSpanRange(c *Call) error {
	o, err := parseXQRange(c.Args[1:])
	if err != nil {
		return err
	}
	keys, err := keysWithEntries(c, o.start)
	if err != nil {
		return err
	}
	merged := topic.Merger{Reverse: o.reverse}
	for _, key := range keys {
		s, _ := c.quietStream(key)
		if !s.Shard().Serves(topic.ParseNote(c.Note).ID) {
			return ErrShardMissing
		}
		merged.Add(o.open(s))
	}
	o.appendPage(c, merged.Next)
	return nil
}

// keysWithEntries returns the shards of a span that may have entries from an ID on.
func keysWithEntries(c *Call, from streams.ID) (keys [][]byte, err error) {
	if c.State == nil { // a view has no index
		first, shards := endsOf(c)
		for shard := range shards.Each {
			keys = append(keys, first.Shard().ShardKey(string(topic.NameOf(c.Args[1])), shard))
		}
		return keys, nil
	}
	s, err := spanOf(c)
	if err != nil {
		return nil, err
	}
	for shard := range s.Each {
		if newest := s.bounds[shard].Newest; !newest.IsZero() && !newest.Less(from) {
			keys = append(keys, s.index.ShardKey(shard))
		}
	}
	return keys, nil
}

// A command that is blocked on a span waits under the topic's name, so it is in one queue, however
// many shards there are.

// appendTopicSignals repeats the signals for shards under the names of their topics, once each.
func appendTopicSignals(signals []blocking.Signal) []blocking.Signal {
	var last blocking.Signal
	added := map[blocking.Signal]bool{}
	for _, s := range signals {
		key := s.Name
		s.Name = topic.NameOf(key)
		if len(s.Name) < len(key) && (s != last || len(added) == 0) && !added[s] {
			last, added[s] = s, true
			signals = append(signals, s)
		}
	}
	return signals
}

// appendTopicWakes repeats the wakes for a shard, from an index on, under the name of its topic.
func appendTopicWakes(wakes []blocking.Wake, from int) []blocking.Wake {
	for _, w := range wakes[from:] {
		w.Key.Name = topic.NameOf(w.Key.Name)
		wakes = append(wakes, w)
	}
	return wakes
}
