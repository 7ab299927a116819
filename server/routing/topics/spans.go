package topics

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
	"github.com/millrace-io/millrace/streams"
)

func (r *Router) layout(t *resolved) plan.Layout {
	return func(shard int) plan.Partition { return plan.Partition(r.PartitionOf(t.Slot(shard))) }
}

func (r *Router) partitionOfKey(key []byte) plan.Partition {
	return plan.Partition(r.PartitionOf(keyspace.Slot(key)))
}

func (r *Router) hasLeader(p plan.Partition) bool {
	return r.node.HasLeader(replication.PartitionID(p))
}

// anyShard returns the shard for the next entry without a key.
func (r *Router) anyShard(t *resolved, usable func(plan.Partition) bool) int {
	return r.layout(t).Spread(t.Shards, t.nextUnkeyed(r.node.Forwards()), usable)
}

// onSpan returns a command for each partition that has shards of a span.
func (c *call) onSpan(t *resolved, span topic.Span, name string, rest ...any) (parts []*part) {
	args := words(rest...)
	for _, piece := range c.router.layout(t).Split(span) {
		p := c.command(t, name, t.keys[piece.First], t.keys[piece.Last], args)
		p.pinned, p.span = true, piece.Span
		parts = append(parts, p)
	}
	return parts
}

func (c *call) onEachSpan(t *resolved, name string, rest ...any) []*part {
	return c.onSpan(t, t.All(), name, rest...)
}

// untilRouted runs idempotent requests, in order for each shard. It repeats only those whose shards
// have moved, so it finishes during a long migration. It returns the requests that have succeeded.
func (c *call) untilRouted(t *resolved, parts []*part) (done []*part, err error) {
	for len(parts) > 0 {
		err := c.await(parts...)
		if err != nil && err != errMoved {
			return nil, err
		}
		var again []*part
		for _, p := range parts {
			overlaps := func(q *part) bool { return q.span.First <= p.span.Last && p.span.First <= q.span.Last }
			switch {
			case p.err != nil && (p.err != errMoved || !p.pinned):
				return nil, p.err
			case p.reply == nil || slices.ContainsFunc(again, overlaps):
				again = append(again, c.onSpan(t, p.span, string(p.req.Args[0]), p.req.Args[3:])...)
			default:
				done = append(done, p)
			}
		}
		parts = again
	}
	return done, nil
}

// extent holds the bounds of a topic's spans, and their union.
type extent struct {
	topic.Bounds
	spans  []topic.Span
	bounds []topic.Bounds
}

func (e *extent) add(span topic.Span, b topic.Bounds) {
	e.spans, e.bounds = append(e.spans, span), append(e.bounds, b)
	if len(e.spans) > 1 {
		b = topic.Union([]topic.Bounds{e.Bounds, b})
	}
	e.Bounds = b
}

func extentOf(c *call, t *resolved) (e extent, err error) {
	parts, err := c.untilRouted(t, c.onEachSpan(t, commands.SpanBounds))
	for i := 0; err == nil && i < len(parts); i++ {
		e.add(parts[i].span, topic.ParseBounds(parts[i].reply.Text()))
	}
	return e, err
}

// floorRequests returns requests that are logged in each partition that needs it. to must be an ID that
// was assigned, or 0-0 for no request.
func floorRequests(c *call, t *resolved, to streams.ID) []*part {
	if to.IsZero() {
		return nil
	}
	return c.onEachSpan(t, commands.SpanFloor, to)
}

func raiseFloors(c *call, t *resolved, to streams.ID) error {
	_, err := c.untilRouted(t, floorRequests(c, t, to))
	return err
}

// endOf resolves $: all later entries of the topic have higher IDs.
func endOf(c *call, t *resolved) (streams.ID, error) {
	e, err := extentOf(c, t)
	if err != nil || e.Low == e.High {
		return e.Low, err
	}
	err = raiseFloors(c, t, e.High)
	if causeOf(err) == readOnly {
		return e.Low, nil
	}
	return e.High, err
}

// keysWithPending returns the shards in which a group may have pending entries.
func keysWithPending(c *call, t *resolved, group []byte) (keys [][]byte, err error) {
	parts, err := c.untilRouted(t, c.onEachSpan(t, commands.SpanPending, group))
	for i := 0; err == nil && i < len(parts); i++ {
		for _, shard := range parts[i].reply.List() {
			keys = append(keys, t.keys[shard.Int()])
		}
	}
	return keys, err
}
