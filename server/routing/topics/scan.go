package topics

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// maxReply limits a reply that is merged by ID, because it is built in memory.
const maxReply = 128 << 20

// maxRound limits what the shards return together, of which a reply may need only a part.
const maxRound = 4 * maxReply

var errLargeReply = fmt.Errorf("ERR the reply from a topic is limited to %d MiB: read the range in pages, with a lower COUNT", maxReply>>20)

// effort says when a read by ID may stop before it has COUNT entries.
type effort uint8

const (
	untilFull   effort = iota // at maxReply
	untilAny                  // also if it has entries, and more would need higher floors
	untilBudget               // also if a shard has examined as many entries as one XQ.RANGE may
)

// page is the result of a read by ID.
type page struct {
	entries entries
	next    streams.ID // where to resume, or 0-0 at the end
}

func statusesOf(c *call, p *part) ([]topic.Status, error) {
	reply, err := c.one(p)
	if err != nil {
		return nil, err
	}
	var all []topic.Status
	for _, e := range wire.Elements(reply) {
		all = append(all, topic.ParseStatus(wire.Text(e)))
	}
	return all, nil
}

// bounds returns the lowest and the highest watermark.
func bounds(statuses []topic.Status) (low, high streams.ID) {
	low = streams.MaxID
	for _, s := range statuses {
		low, high = lowerID(low, s.Watermark), higherID(high, s.Watermark)
	}
	return low, high
}

// raiseFloors returns a request with one logged command for each partition that needs it. to must be an ID that was assigned.
func raiseFloors(c *call, t *resolved, to streams.ID) *part {
	return c.command(t, commands.ShardFloor, to, t.keys)
}

// isReadOnly reports whether floors cannot be raised because the node is a standby, or has a full disk.
func isReadOnly(err error) bool { return failureOf(err).hasCode("READONLY", "MISCONF") }

// endOf resolves $: all later entries of the topic have higher IDs.
func endOf(c *call, t *resolved) (streams.ID, error) {
	statuses, err := statusesOf(c, c.command(t, commands.ShardStatus, t.keys))
	low, high := bounds(statuses)
	if err != nil || low == high {
		return low, err
	}
	_, err = c.one(raiseFloors(c, t, high))
	if err != nil && isReadOnly(err) {
		return low, nil
	}
	return high, err
}

// readByID returns entries in the order of their IDs. No shard can add an entry between them later.
func readByID(c *call, t *resolved, wanted commands.Selection, e effort) (page, error) {
	statuses, err := statusesOf(c, c.command(t, commands.ShardStatus, t.keys))
	if err != nil {
		return page{}, err
	}
	low, high := bounds(statuses)
	complete := scan{call: c, topic: t, statuses: statuses, Selection: wanted, effort: e}
	rest := complete
	complete.End, rest.End = lowerID(wanted.End, low), lowerID(wanted.End, high)
	if complete.End == rest.End || rest.End.Less(wanted.Start) {
		return complete.run()
	}
	var found page
	if !wanted.Reverse {
		found, err = complete.run()
		if err != nil || !found.next.IsZero() {
			return found, err
		}
		next, _ := low.Next()
		rest.Start, rest.Count = higherID(next, wanted.Start), remaining(wanted.Count, int64(len(found.entries)))
		if rest.Count == 0 || e == untilAny && len(found.entries) > 0 {
			return page{found.entries, next}, nil
		}
	}
	more, err := rest.run(raiseFloors(c, t, high))
	switch {
	case err == nil || !isReadOnly(err):
		return page{append(found.entries, more.entries...), more.next}, err
	case wanted.Reverse:
		return complete.run()
	}
	return found, nil
}

// scan merges a range that is complete in all shards. It reads them in pages, so that it reads little more than it returns.
type scan struct {
	call     *call
	topic    *resolved
	statuses []topic.Status
	commands.Selection
	effort effort

	cursors []shardCursor // of the shards that may have more
	found   entries       // in reading order, with at most one entry beyond Count
	stopped bool          // a shard has used up its budget
}

type shardCursor struct {
	shard int
	next  streams.ID
}

// run scans the range. The given requests precede the first read of each shard.
func (s *scan) run(before ...*part) (page, error) {
	const spare, largestPage = 4, 1 << 20
	s.open()
	size := min(lowerLimit(s.Count, largestPage), 2*lowerLimit(s.Count, largestPage)/int64(max(len(s.cursors), 1))+spare)
	for ; ; size = lowerLimit(s.Count, min(4*size, largestPage)) {
		if err := s.fetch(size, before); err != nil {
			return page{}, err
		}
		before = nil
		p := s.merged()
		if len(s.cursors) == 0 || int64(len(p.entries)) == s.Count || s.stopped && s.effort == untilBudget || p.entries.size() > maxReply {
			return p, nil
		}
	}
}

// open selects the shards that can have entries of the range.
func (s *scan) open() {
	var keyed []int
	if s.topic.Key != "" {
		for _, value := range s.Filter.Literals(s.topic.Key) {
			keyed = append(keyed, s.topic.ShardOfValue([]byte(value)))
		}
	}
	from := s.Start
	if s.Reverse {
		from = s.End
	}
	for shard, status := range s.statuses {
		empty := s.End.Less(s.Start) || (status.Length == 0 || status.Last.Less(s.Start)) && !status.Watermark.Less(s.End)
		if !empty && (keyed == nil || slices.Contains(keyed, shard)) {
			s.cursors = append(s.cursors, shardCursor{shard, from})
		}
	}
}

// compare orders IDs in the direction of the scan.
func (s *scan) compare(a, b streams.ID) int {
	if s.Reverse {
		return b.Compare(a)
	}
	return a.Compare(b)
}

// needed returns how many of the cursors must advance: those that are not beyond the last entry that the reply can have.
func (s *scan) needed() int {
	size := int64(0)
	for i, e := range s.found {
		size += int64(len(e.value))
		if int64(i+1) == s.Count || size > maxReply {
			n, _ := slices.BinarySearchFunc(s.cursors, e.id, func(c shardCursor, id streams.ID) int { return s.compare(c.next, id) })
			return n
		}
	}
	return len(s.cursors)
}

func (s *scan) fetch(size int64, parts []*part) error {
	advancing := s.cursors[:s.needed()]
	for _, cursor := range advancing {
		parts = append(parts, s.request(cursor, size))
	}
	replies, err := s.call.all(parts...)
	if err != nil {
		return err
	}
	for i, reply := range replies[len(replies)-len(advancing):] {
		_, rest := wire.Head(reply)
		had := len(s.found)
		s.found.add(rest[wire.Len(rest):])
		advancing[i].next = idOf(rest)
		s.stopped = s.stopped || !advancing[i].next.IsZero() && int64(len(s.found)-had) < size
	}
	s.cursors = slices.DeleteFunc(s.cursors, func(c shardCursor) bool { return c.next.IsZero() })
	slices.SortFunc(s.cursors, func(a, b shardCursor) int { return s.compare(a.next, b.next) })
	slices.SortFunc(s.found, func(a, b entry) int { return s.compare(a.id, b.id) })
	if n := len(s.found.cut(s.Count)); n < len(s.found) {
		s.found = slices.Delete(s.found, n+1, len(s.found))
	}
	return nil
}

func (s *scan) request(cursor shardCursor, size int64) *part {
	start, end, options := cursor.next, s.End, []string(nil)
	if s.Reverse {
		start, end, options = s.Start, cursor.next, []string{"REV"}
	}
	for _, term := range s.Filter.Terms() {
		options = append(options, "FILTER", term.Field, term.Pattern)
	}
	return s.call.command(s.topic, "xq.range", s.topic.keys[cursor.shard], start, end, "COUNT", size, options)
}

// merged returns the entries that no unread entry precedes.
func (s *scan) merged() page {
	p := page{entries: s.found}
	if len(s.cursors) > 0 {
		p.next = s.cursors[0].next
		n, _ := slices.BinarySearchFunc(s.found, p.next, func(e entry, id streams.ID) int { return s.compare(e.id, id) })
		p.entries = s.found[:n]
	}
	if kept := p.entries.cut(s.Count); len(kept) < len(p.entries) {
		return page{kept, p.entries[len(kept)].id}
	}
	return p
}

// readRange runs XRANGE and XREVRANGE.
func readRange(c *call) ([]byte, error) {
	wanted := commands.SelectionOf(c.cmd, c.args)
	if wanted.Count == 0 {
		return c.one(c.onShard(0))
	}
	found, err := readByID(c, c.topics[0], wanted, untilFull)
	if !found.next.IsZero() && int64(len(found.entries)) != wanted.Count {
		return nil, errLargeReply
	}
	return found.entries.appendTo(nil), err
}

// search runs XQ.RANGE.
func search(c *call) ([]byte, error) {
	found, err := readByID(c, c.topics[0], commands.SelectionOf(c.cmd, c.args), untilBudget)
	return array(bulk(found.next.String()), found.entries.appendTo(nil)), err
}
