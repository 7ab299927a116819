package topics

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

// Below feature.Spans, requests name each shard, as nodes of 0.4.0 expect.

var errTrimsUnknown = errors.New("ERR XQ.TRIMMED needs feature level 5: run millrace cluster upgrade")

func legacyExtent(c *call, t *resolved) (e extent, err error) {
	statuses, err := statusesOf(c, c.command(t, commands.ShardStatus, t.keys))
	for shard, s := range statuses {
		e.add(topic.Span{First: shard, Last: shard}, topic.Bounds{Low: s.Watermark, High: s.Watermark, Newest: s.Last})
	}
	return e, err
}

// legacyRange reads a span of one shard.
func legacyRange(c *call, t *resolved, span topic.Span, args [][]byte) *part {
	p := c.command(t, "xq.range", t.keys[span.First], args)
	p.span = span
	return p
}

// shuffledKeys returns the keys of a span in a new order. A read takes from the first that have work,
// so each of them gets the same share.
func shuffledKeys(t *resolved, span topic.Span) [][]byte {
	keys := slices.Clone(t.keys[span.First : span.Last+1])
	rand.New(rand.NewPCG(t.shuffles.Add(1), 0)).Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys
}

// legacyChange is change, but sends the settings of all groups.
func legacyChange(c *call, t *resolved, args [][]byte) (merge.Value, error) {
	reply, err := c.one(c.command(t, commands.TopicChange, t.key, args))
	if err != nil {
		return nil, rejectedChange(c, t, err)
	}
	return reply, settle(c, t.name)
}

// emptyReread returns a read of pending entries that reaches all shards and delivers nothing.
func emptyReread(r *reading, t *resolved) *part {
	after, _ := streams.MaxID.Prev() // the highest ID would mean >
	ids := slices.Repeat(words(after), t.Shards)
	return r.call.command(t, "xreadgroup", "GROUP", r.Group, r.Consumer, "STREAMS", t.keys, ids)
}
