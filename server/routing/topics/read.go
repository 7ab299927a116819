package topics

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// floorPoll is how often a blocked XREAD checks for entries that exist, but are above a floor that this node cannot raise.
const floorPoll = 50 * time.Millisecond

// read runs XREAD.
func read(c *call) ([]byte, error) {
	r, err := newReading(c)
	if err != nil {
		return nil, err
	}
	for i, src := range r.sources {
		if err := pin(c, src); err != nil {
			return nil, err
		}
		r.IDs[i] = src.id // a retry of the call continues from there
	}
	for woken := false; ; woken = true {
		for _, src := range r.sources {
			if err := readSource(r, src); err != nil {
				return nil, err
			}
		}
		if r.count() > 0 || !r.Block || !c.mayWait() {
			return r.reply(), nil
		}
		if woken {
			c.pause(floorPoll)
		}
		if found, err := awaitEntry(r); !found {
			return r.reply(), err
		}
	}
}

// pin replaces the IDs $ and +.
func pin(c *call, src *source) (err error) {
	var after streams.ID
	switch id := string(src.id); {
	case (id == "$" || id == "+") && src.topic != nil && c.predates:
	case id == "$" && src.topic != nil:
		after, err = endOf(c, src.topic)
	case id == "$" || id == "+":
		after, err = lastEntry(c, src)
		if id == "+" && !after.IsZero() {
			after, _ = after.Prev()
		}
	default:
		return nil
	}
	src.id = after.AppendText(nil)
	return err
}

// lastEntry returns the ID of the last entry, or 0-0.
func lastEntry(c *call, src *source) (id streams.ID, err error) {
	var found page
	if src.topic != nil {
		found, err = readByID(c, src.topic, commands.Selection{End: streams.MaxID, Count: 1, Reverse: true}, untilFull)
	} else {
		var replies [][]byte
		replies, err = c.all(c.command(nil, "xrevrange", src.key, "+", "-", "COUNT", "1"))
		found.entries = mergeByID(replies, 1)
	}
	if len(found.entries) > 0 {
		id = found.entries[0].id
	}
	return id, err
}

func readSource(r *reading, src *source) error {
	const minEntryBytes = 16
	start, more := parseID(src.id).Next()
	limit, bytesLeft := r.room(src), r.bytesLeft()
	switch {
	case limit == 0 || !more:
		return nil
	case src.topic == nil:
		return r.readPlain(src)
	case bytesLeft > 0:
		limit = lowerLimit(limit, 1+bytesLeft/minEntryBytes)
	}
	e := untilFull
	if r.Block {
		e = untilAny
	}
	found, err := readUpTo(r.call, src, commands.Selection{Start: start, End: streams.MaxID, Count: limit}, e)
	n := 0
	for ; n < len(found.entries) && bytesLeft != 0; n++ {
		bytesLeft = remaining(bytesLeft, int64(len(found.entries[n].value)))
	}
	src.entries = found.entries[:n]
	return err
}

// readUpTo is like readByID. A reader that an entry has woken knows an assigned ID, and saves the round that asks for the watermarks.
func readUpTo(c *call, src *source, wanted commands.Selection, e effort) (page, error) {
	t := src.topic
	if !src.woken.IsZero() {
		s := scan{call: c, topic: t, statuses: make([]topic.Status, t.Shards), Selection: wanted, effort: e}
		s.End, src.woken = src.woken, streams.ID{}
		found, err := s.run(raiseFloors(c, t, s.End))
		if err == nil || !isReadOnly(err) {
			return found, err
		}
	}
	return readByID(c, t, wanted, e)
}

// awaitEntry blocks until any shard or stream has an entry after its ID, and reports whether one has.
func awaitEntry(r *reading) (bool, error) {
	c := r.call
	answered := make(chan *part, len(r.sources))
	var parts []*part
	for _, src := range r.sources {
		keys := [][]byte{src.key}
		if src.topic != nil {
			keys = src.topic.keys
		}
		p := r.request(src, keys, 1, true)
		p.req.Client, p.req.Tracks = nil, false // it may outlast the reply
		p.done = func(p *part) { answered <- p }
		parts = append(parts, p)
	}
	c.router.blocked.Store(c, nil)
	defer c.router.blocked.Delete(c)
	if err := c.submit(parts...); err != nil {
		return false, err
	}
	defer c.cancelAll(parts)
	select {
	case <-c.router.stopped:
		return false, errGone
	case p := <-answered:
		if p.err != nil {
			return false, p.err
		}
		var found entries
		found.addStreams(p.reply)
		for _, e := range found {
			r.sources[slices.Index(parts, p)].woken = e.id
		}
		return len(found) > 0, nil
	}
}
