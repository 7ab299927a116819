package collector

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/streamstats"
	"github.com/millrace-io/millrace/streams"
)

// queryStreams is the RPC that fetches stream statistics for some partitions from another node.
var queryStreams = rpc.Method[viewQuestion, viewAnswer]{Name: "server.Streams", Timeout: 3 * time.Second, Stage: rpc.Serving}

// viewQuestion is a query about the streams in some partitions. It is encoded with gob, which preserves names that are not UTF-8.
// Gob also sends the names of this type, of viewAnswer and of their fields, so they must not change.
type viewQuestion struct {
	Partitions []replication.PartitionID
	Options    stats.StreamOptions
	Letters    bool // also return the streams with dead letters, and the warnings about groups
	// If One is set, the query covers only the stream at Key. It returns the stream's statistics or, if Counts is set too, the number
	// of entries from Start to End.
	One, Counts bool
	DB          int
	Key         []byte
	Start, End  streams.ID

	Topic      *topic.Spec // with One: the query covers the shards of this topic instead of its name
	OnlyTopics bool        // without One: return only the parts of topics
}

type viewAnswer struct {
	Streams stats.Streams
	Letters []stats.DeadLetterStream
	Count   uint64
	Err     string

	Topic       *topic.Spec    // set if Key names a topic; the caller then repeats the query for its shards
	ShardCounts map[int]uint64 // Count, by shard

	Warnings []stats.GroupWarning
	Future   []stats.FutureStream `json:",omitempty"`
}

func (c *Streams) runQuery(views streamstats.Views, q *viewQuestion) (a viewAnswer) {
	o := c.complete(q.Options)
	if q.One {
		a.Topic = views.TopicSpec(q.DB, q.Key)
	}
	var err error
	switch {
	case q.OnlyTopics:
		a.Streams.TopicParts = views.TopicParts(o, o.Most)
	case q.Topic != nil && q.Counts:
		a.ShardCounts, err = views.CountInShards(q.DB, q.Key, q.Topic, q.Start, q.End)
	case q.Topic != nil:
		a.Streams.TopicParts = views.PartsOfTopic(q.DB, q.Key, q.Topic, o)
	case q.Counts:
		a.Count, err = views.CountEntries(q.DB, q.Key, q.Start, q.End)
	case q.One:
		if f, ok := views.Stream(q.DB, q.Key, o); ok {
			a.Streams.Shown = []stats.Stream{f}
		}
	default:
		a.Streams = streamstats.List(views, o)
		if q.Letters {
			a.Letters = views.DeadLetters(o)
			a.Warnings = views.GroupWarnings(o)
			a.Future = views.FutureStreams(o)
		}
	}
	if err != nil {
		a.Err = string(bytes.TrimSpace(commands.AppendError(nil, err)[1:]))
	}
	return a
}

func (c *Streams) handleQueryStreams(_ context.Context, _ mesh.Identity, q viewQuestion) (viewAnswer, error) {
	for _, id := range q.Partitions {
		monitors := q.Letters || q.OnlyTopics // the overview and the metrics accept a partial result
		if pt := c.o.Partitions.Get(id); monitors && pt != nil && pt.Running() >= statsWithin {
			return viewAnswer{}, fmt.Errorf("partition %s is running a long command", id)
		}
	}
	views, err := c.o.Partitions.Stats.ViewsOf(q.Partitions)
	if err != nil {
		return viewAnswer{}, err
	}
	return c.runQuery(streamstats.Views(views), &q), nil
}

// remotePartitions returns the partitions that a query covers and this node does not serve, grouped by leader.
func (c *Streams) remotePartitions(q *viewQuestion) map[uint64][]replication.PartitionID {
	if c.o.Membership == nil {
		return nil
	}
	by := c.o.Membership.Observer.RemotePartitions()
	if q.One && q.Topic == nil {
		p := c.o.Membership.Observer.Topology().Owner(c.o.Partitions.Modes.Sharding().Of(q.DB).Slot(q.Key))
		maps.DeleteFunc(by, func(_ uint64, ids []replication.PartitionID) bool {
			return p != nil && !slices.Contains(ids, replication.PartitionID(p.Number))
		})
	}
	return by
}

// askViews runs a query on this node and on the nodes in others. After an error the result is partial.
func (c *Streams) askViews(q viewQuestion, others map[uint64][]replication.PartitionID) (answers []viewAnswer, err error) {
	requests := map[uint64]viewQuestion{}
	for node, ids := range others {
		q.Partitions = ids
		requests[node] = q
	}
	remote := make(chan []rpc.Result[viewAnswer], 1)
	go func() { remote <- queryStreams.Each(context.Background(), c.o.RPC, requests) }()
	answers = append(answers, c.runQuery(c.views(), &q))
	for _, r := range <-remote {
		answers = append(answers, r.Value)
		if r.Err != nil && err == nil {
			err = fmt.Errorf("CLUSTERDOWN no node responded for partition %s: %w", others[r.Node][0], r.Err)
		}
	}
	return answers, err
}

// askKey runs a query for one key. If that is a topic, it sets q.Topic and queries the shards instead.
func (c *Streams) askKey(q *viewQuestion) ([]viewAnswer, error) {
	answers, err := c.askViews(*q, c.remotePartitions(q))
	if i := slices.IndexFunc(answers, func(a viewAnswer) bool { return a.Topic != nil }); i >= 0 {
		q.Topic = answers[i].Topic
		return c.askViews(*q, c.remotePartitions(q))
	}
	return answers, err
}

// CountEntries returns the reply of MILLRACE COUNT.
func (c *Streams) CountEntries(db int, key []byte, start, end streams.ID) (count uint64, err error) {
	q := viewQuestion{One: true, Counts: true, DB: db, Key: key, Start: start, End: end}
	answers, err := c.askKey(&q)
	if q.Topic != nil {
		return countInTopic(q.Topic, answers, err)
	}
	for _, a := range answers {
		count = max(count, a.Count)
		if a.Err != "" {
			err = errors.New(a.Err)
		}
	}
	return count, err
}

// complete adds the time, the allowed lag and the rates to the options of a query.
func (c *Streams) complete(o stats.StreamOptions) stats.StreamOptions {
	lags := c.o.Live.Config().GroupMayLag
	o.Now, o.MayLag, o.LagSetting = time.Now().UnixMilli(), lags.Of(), string(lags)
	o.Growth = c.rates.Growth
	return o
}

func (c *Streams) views() streamstats.Views { return streamstats.Views(c.o.Partitions.Stats.Views()) }
