package topics

import (
	"fmt"
	"math"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

func planPending(c *call) (*scatter, error) {
	if len(c.args) == 3 {
		return onAllShards(func(replies []merge.Value) merge.Value {
			return merge.Summaries(merge.Parse(replies, merge.Value.Pending)).Encode(c.proto)
		})(c)
	}
	limit := commands.SelectionOf(c.cmd, c.args).Count
	return onAllShards(func(replies []merge.Value) merge.Value { return merge.ByID(replies, limit).AppendTo(nil) })(c)
}

// createConsumer returns a request for a command that creates its consumer even if it finds nothing.
func createConsumer(c *call, t *resolved, group, consumer []byte) *part {
	return c.command(t, "xclaim", t.keys[0], group, consumer, "0", "0-0")
}

// autoClaim selects the entries before it claims any, because each claim uses up an attempt.
func autoClaim(c *call) (merge.Value, error) {
	t, wanted := c.topics[0], commands.SelectionOf(c.cmd, c.args)
	page, err := selectClaims(c, t, wanted.Count)
	if err != nil {
		return nil, err
	}
	var options []string
	if wanted.JustID {
		options = []string{"JUSTID"}
	}
	s, selected := new(scatter), page.Entries
	var lasts []streams.ID
	for shard, list := range selected.PerShard(t.Spec) {
		p := c.command(t, "xautoclaim", t.keys[shard], c.args[2:5], list[0].ID, "COUNT", int64(len(list)), options)
		if list[0].ID != selected[0].ID {
			p.follow(t)
		}
		s.parts = append(s.parts, p)
		lasts = append(lasts, list.LastID())
	}
	s.merge = func(replies []merge.Value) merge.Value {
		return merge.Claims(merge.Parse(replies, merge.Value.Claim), lasts, page.Next).Encode()
	}
	return c.gather(s)
}

func selectClaims(c *call, t *resolved, limit int64) (merge.Page, error) {
	keys, err := keysWithPending(c, t, c.args[2])
	if err != nil {
		return merge.Page{}, err
	}
	parts := []*part{createConsumer(c, t, c.args[2], c.args[3])}
	for _, key := range keys {
		parts = append(parts, c.command(t, commands.ShardPeek, key, c.args[2:]))
	}
	replies, err := c.all(parts...)
	if err != nil {
		return merge.Page{}, err
	}
	return merge.Selection(merge.Parse(replies[1:], merge.Value.Page), limit), nil
}

// readHistory redelivers a consumer's own pending entries of a topic. Like autoClaim, it selects them first.
func readHistory(r *reading, src *source) error {
	c, t := r.call, src.topic
	limit := merge.LowerLimit(r.room(src), math.MaxInt32)
	if r.MaxSize != commands.Unlimited {
		limit = 1 // the sizes are unknown before the delivery
	}
	if _, err := c.untilRouted(t, rereadNotices(r, t)); err != nil {
		return err
	}
	keys, err := keysWithPending(c, t, r.Group)
	if err != nil {
		return asGroupRead(err)
	}
	for after := parseID(src.id); len(src.entries) == 0; {
		var parts []*part
		for _, key := range keys {
			parts = append(parts, c.command(t, "xpending", key, r.Group, "("+after.String(), "+", limit, r.Consumer))
		}
		replies, err := c.all(parts...)
		if err != nil {
			return asGroupRead(err)
		}
		selected := merge.ByID(replies, limit)
		if len(selected) == 0 {
			break
		}
		if err := redeliver(r, src, after, selected); err != nil {
			return err
		}
		after = selected.LastID() // if all became dead letters, an empty reply would mean that nothing is pending
	}
	return nil
}

// rereadNotices returns requests that create the consumer. With EXCLUSIVE, even a shard without pending
// entries must learn that the consumer has reconnected, and before those entries are selected: see
// groups.Rules.Reconnected.
func rereadNotices(r *reading, t *resolved) []*part {
	return r.call.onEachSpan(t, commands.SpanReread, r.Group, r.Consumer)
}

func redeliver(r *reading, src *source, after streams.ID, selected merge.Entries) error {
	c, t := r.call, src.topic
	note := topic.Note{ID: t.ID, Last: selected.LastID()}
	s := &scatter{merge: func(replies []merge.Value) merge.Value {
		for _, reply := range replies {
			src.entries = append(src.entries, reply.Streams().Entries...)
		}
		return nil
	}}
	for shard, list := range selected.PerShard(t.Spec) {
		p := c.command(t, "xreadgroup", "GROUP", r.Group, r.Consumer, "COUNT", int64(len(list)), "STREAMS", t.keys[shard], after)
		note.Follows = list[0].ID != selected[0].ID
		p.req.Note = note.Encode()
		s.parts = append(s.parts, p)
	}
	_, err := c.gather(s)
	return err
}

// asGroupRead turns the NOGROUP error of another command into that of XREADGROUP.
func asGroupRead(err error) error {
	if causeOf(err) == noGroup {
		return fmt.Errorf("%w in XREADGROUP with GROUP option", err)
	}
	return err
}
