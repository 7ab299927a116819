package topics

import (
	"time"

	"github.com/millrace-io/millrace/commands"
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
	for _, src := range r.sources {
		if err := pin(c, src); err != nil {
			return nil, err
		}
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
	found, err := readByID(r.call, src.topic, commands.Selection{Start: start, End: streams.MaxID, Count: limit}, e)
	n := 0
	for ; n < len(found.entries) && bytesLeft != 0; n++ {
		bytesLeft = remaining(bytesLeft, int64(len(found.entries[n].value)))
	}
	src.entries = found.entries[:n]
	return err
}

// awaitEntry blocks until any shard or stream has an entry after its ID.
func awaitEntry(r *reading) (found bool, err error) {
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
		return !commands.IsNull(p.reply), nil
	}
}
