package topics

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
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
	untilBudget               // also if a partition has examined as many entries as one XQ.RANGE may
)

// readByID returns entries in the order of their IDs. No shard can add an entry between them later.
func readByID(c *call, t *resolved, wanted commands.Selection, e effort) (found merge.Page, err error) {
	known, err := extentOf(c, t)
	if err != nil {
		return found, err
	}
	complete := scan{Selection: wanted, effort: e}
	rest := scan{Selection: wanted, effort: e, floor: known.High}
	complete.End, rest.End = topic.Lower(wanted.End, known.Low), topic.Lower(wanted.End, known.High)
	if complete.End == rest.End || rest.End.Less(wanted.Start) {
		return complete.run(c, t, known)
	}
	if !wanted.Reverse {
		found, err = complete.run(c, t, known)
		if err != nil || !found.Next.IsZero() {
			return found, err
		}
		next, _ := known.Low.Next()
		rest.Start, rest.Count = topic.Higher(next, wanted.Start), merge.Remaining(wanted.Count, found.Entries.Len())
		if rest.Count == 0 || e == untilAny && len(found.Entries) > 0 {
			return merge.Page{Entries: found.Entries, Next: next}, nil
		}
	}
	more, err := rest.share(c, t, known)
	switch {
	case causeOf(err) != readOnly:
		return merge.Page{Entries: append(found.Entries, more.Entries...), Next: more.Next}, err
	case wanted.Reverse:
		return complete.run(c, t, known)
	}
	return found, nil
}

// scan reads a range that is complete in all shards once their floors are raised.
type scan struct {
	commands.Selection
	effort effort
	floor  streams.ID // 0-0 if the range is complete already
}

func (s scan) run(c *call, t *resolved, known extent) (merge.Page, error) {
	m := merge.Scan{Count: s.Count, Reverse: s.Reverse, MaxBytes: maxReply, Budgeted: s.effort == untilBudget, Cursors: s.open(t, known)}
	for ; !m.Done(); s.floor = (streams.ID{}) {
		cursors, size := m.Wanted()
		reads, err := c.untilRouted(t, s.requests(c, t, cursors, size))
		if err != nil {
			return merge.Page{}, err
		}
		reads = slices.DeleteFunc(reads, func(p *part) bool { return p.req.Kind != replication.Read })
		spans, pages := make([]topic.Span, len(reads)), make([]merge.Page, len(reads))
		for i, p := range reads {
			spans[i], pages[i] = p.span, p.reply.Page()
		}
		m.Add(spans, pages)
	}
	return m.Result(), nil
}

// open selects the shards that can have entries of the range.
func (s scan) open(t *resolved, known extent) (cursors []merge.Cursor) {
	from := s.Start
	if s.Reverse {
		from = s.End
	}
	var keyed []int
	if t.Key != "" {
		for _, value := range s.Filter.Literals(t.Key) {
			keyed = append(keyed, t.ShardOfValue([]byte(value)))
		}
	}
	for i, span := range known.spans {
		switch b := known.bounds[i]; {
		case s.End.Less(s.Start), (b.Newest.IsZero() || b.Newest.Less(s.Start)) && !b.Low.Less(s.End):
		case keyed == nil:
			cursors = append(cursors, merge.Cursor{Span: span, Next: from})
		default:
			for shard := range span.Each {
				if slices.Contains(keyed, shard) {
					cursors = append(cursors, merge.Cursor{Span: topic.Span{First: shard, Last: shard}, Next: from})
				}
			}
		}
	}
	return cursors
}

func (s scan) requests(c *call, t *resolved, cursors []merge.Cursor, size int64) []*part {
	parts := floorRequests(c, t, s.floor)
	for _, cursor := range cursors {
		args := words(cursor.Next, s.End, "COUNT", size)
		if s.Reverse {
			args = words(s.Start, cursor.Next, "COUNT", size, "REV")
		}
		for _, term := range s.Filter.Terms() {
			args = words(args, "FILTER", term.Field, term.Pattern)
		}
		parts = append(parts, c.onSpan(t, cursor.Span, commands.SpanRange, args)...)
	}
	return parts
}

// readRange runs XRANGE and XREVRANGE.
func readRange(c *call) (merge.Value, error) {
	wanted := commands.SelectionOf(c.cmd, c.args)
	if wanted.Count == 0 {
		return c.one(c.onShard(0))
	}
	found, err := readByID(c, c.topics[0], wanted, untilFull)
	if !found.Next.IsZero() && found.Entries.Len() != wanted.Count {
		return nil, errLargeReply
	}
	return found.Entries.AppendTo(nil), err
}

// search runs XQ.RANGE.
func search(c *call) (merge.Value, error) {
	found, err := readByID(c, c.topics[0], commands.SelectionOf(c.cmd, c.args), untilBudget)
	return found.Encode(), err
}
