package topics

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

// floorPoll is how often a blocked XREAD checks for entries that exist, but are above a floor that this node cannot raise.
const floorPoll = 50 * time.Millisecond

// read runs XREAD.
func read(c *call) (merge.Value, error) {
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
	c.beginRead()
	if r.Block {
		defer r.follow()()
	}
	// A follower is usually up to date, and the wait ends at once if it is not.
	woken := r.Block && !c.q.Tracks && len(r.sources) == 1
	if woken {
		if found, err := awaitEntry(r); !found {
			return r.reply(), err
		}
	}
	for ; ; woken = true {
		for _, src := range r.sources {
			if err := readSource(r, src); err != nil {
				return nil, err
			}
		}
		if r.count() > 0 || !r.Block || !c.mayWait() {
			return r.reply(), nil
		}
		if asked := r.confirm(); woken && !asked {
			c.pause(floorPoll)
		}
		if found, err := awaitEntry(r); !found {
			return r.reply(), err
		}
	}
}

// beginRead lets the call share the scans that begin from now on.
func (c *call) beginRead() {
	if !c.q.Tracks { // otherwise the partitions must see the client's own reads
		c.began = c.router.clock.Add(1)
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
	var found merge.Page
	if src.topic != nil {
		found, err = readByID(c, src.topic, commands.Selection{End: streams.MaxID, Count: 1, Reverse: true}, untilFull)
	} else {
		var replies []merge.Value
		replies, err = c.all(c.command(nil, "xrevrange", src.key, "+", "-", "COUNT", "1"))
		found.Entries = merge.ByID(replies, 1)
	}
	return found.Entries.LastID(), err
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
		limit = merge.LowerLimit(limit, 1+bytesLeft/minEntryBytes)
	}
	e := untilFull
	if r.Block {
		e = untilAny
	}
	found, err := readUpTo(r.call, src, commands.Selection{Start: start, End: streams.MaxID, Count: limit}, e)
	n := 0
	for ; n < len(found.Entries) && bytesLeft != 0; n++ {
		bytesLeft = merge.Remaining(bytesLeft, int64(len(found.Entries[n].Value)))
	}
	src.entries = found.Entries[:n]
	return err
}

// readUpTo is like readByID. A reader that an entry has woken knows an assigned ID, and saves the round that asks for the watermarks.
func readUpTo(c *call, src *source, wanted commands.Selection, e effort) (merge.Page, error) {
	t := src.topic
	if !src.woken.IsZero() {
		s := scan{Selection: wanted, effort: e, floor: src.woken}
		s.End, src.woken = src.woken, streams.ID{}
		var unknown extent
		unknown.add(t.All(), topic.Bounds{})
		if found, err := s.share(c, t, unknown); causeOf(err) != readOnly {
			return found, err
		}
	}
	return readByID(c, t, wanted, e)
}

// waitRequests returns the requests that block until a source has an entry after its ID.
func waitRequests(r *reading, src *source) []*part {
	if src.topic == nil {
		return []*part{r.request(src, [][]byte{src.key}, 1, true)}
	}
	return r.call.onEachSpan(src.topic, commands.SpanWait, src.id, r.Timeout.Milliseconds())
}

// awaitEntry blocks until any shard or stream has an entry after its ID, and reports whether one may have.
// It reports that none has only after all partitions have answered.
func awaitEntry(r *reading) (bool, error) {
	c := r.call
	var parts []*part
	var sources []*source
	for _, src := range r.sources {
		for _, p := range waitRequests(r, src) {
			parts, sources = append(parts, p), append(sources, src)
		}
	}
	answered := make(chan int, len(parts))
	for i, p := range parts {
		p.req.Client, p.req.Tracks = nil, false // it may outlast the reply
		p.req.Until = c.until()
		p.done = func(*part) { answered <- i }
	}
	c.router.blocked.Store(c, nil)
	defer c.router.blocked.Delete(c)
	if err := c.submit(parts...); err != nil {
		return false, err
	}
	defer c.cancelAll(parts)
	var dropped error // the client has closed its side, but another partition may have an entry already
	for range parts {
		select {
		case <-c.router.stopped:
			return false, errGone
		case r.pending = <-r.asked:
			c.beginRead()
			return true, nil
		case i := <-answered:
			switch p := parts[i]; {
			case p.err != nil && p.err.outcome == replication.Dropped:
				dropped = p.err
			case p.err != nil:
				return false, p.err
			case !p.reply.IsNull():
				sources[i].woken = wokenBy(p)
				return true, nil
			}
		}
	}
	return false, dropped
}

// wokenBy returns the new entry that has ended the wait for a span, or 0-0.
func wokenBy(p *part) streams.ID {
	if p.is(commands.SpanWait) {
		if newest, blocked := p.reply.SpanWait(); blocked {
			return newest
		}
	}
	return streams.ID{}
}
