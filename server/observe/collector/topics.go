package collector

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

var errShardUnavailable = errors.New("CLUSTERDOWN a shard of the topic is unavailable")

// topicParts returns the parts of topics in the answers. It omits the shards of partitions without a leader, whose local replicas may
// be stale, so all nodes report the same shards as unavailable.
func (c *Streams) topicParts(answers []viewAnswer) (parts []stats.Stream) {
	for i := range answers {
		parts = append(parts, answers[i].Streams.TopicParts...)
	}
	if c.o.Membership == nil || len(parts) == 0 {
		return parts
	}
	topology := c.o.topology()
	for i := range parts {
		t := parts[i].Topic
		if len(t.Found) > 0 && isLeaderless(topology, topic.Spec{Shards: t.Shards}.Slot(t.Found[0].Number)) {
			t.Found = nil
			parts[i] = stats.Stream{Database: parts[i].Database, Name: parts[i].Name, Groups: parts[i].Groups, Topic: t}
		}
	}
	return parts
}

func isLeaderless(t *commands.Topology, slot uint16) bool {
	p := t.Owner(slot)
	return p != nil && p.Leader == 0
}

// allTopics returns the statistics of the cluster's topics, or at least of the first ones if limit is
// not 0. Some may lack shards.
func (c *Streams) allTopics(limit int) []stats.Stream {
	q := viewQuestion{OnlyTopics: true, Options: stats.StreamOptions{Most: limit}}
	answers, err := c.askViews(q, c.remotePartitions(&q))
	return streamstats.WholeTopics(c.topicParts(answers), stats.ByNeed, err == nil)
}

// streamMetrics returns the streams and topics whose names are in the partitions that this node leads, so one node reports each.
func (c *Streams) streamMetrics() stats.Streams {
	var views streamstats.Views
	for _, pt := range c.o.Partitions.All() {
		if pt.Leads() {
			views = append(views, pt.Commands())
		}
	}
	o := stats.StreamOptions{Most: c.o.Live.Config().MetricsStreams, FixedLimits: true}
	own := streamstats.List(views, c.complete(o))
	led := map[stats.StreamName]bool{}
	for i := range own.TopicParts {
		if part := &own.TopicParts[i]; part.Topic.Defined {
			led[part.FullName()] = true
		}
	}
	if len(led) == 0 {
		return own
	}
	topics := slices.DeleteFunc(c.allTopics(0), func(f stats.Stream) bool { return !f.Topic.Defined || !led[f.FullName()] })
	return streamstats.MergeStreams([]stats.Streams{own, {Shown: topics}}, o)
}

// countInTopic adds up the result of askKey. It fails unless all shards respond.
func countInTopic(spec *topic.Spec, answers []viewAnswer, err error) (total uint64, _ error) {
	counts := map[int]uint64{}
	for _, a := range answers {
		if a.Err != "" {
			return 0, errors.New(a.Err)
		}
		maps.Copy(counts, a.ShardCounts)
	}
	if len(counts) < spec.Shards {
		return 0, cmp.Or(err, errShardUnavailable)
	}
	for _, count := range counts {
		total += count
	}
	return total, nil
}

// placedShards lists all shards of a topic, with their partitions and leaders.
func (c *Streams) placedShards(t *stats.Topic) []overview.Shard {
	shards, spec, topology := overview.ShardsOf(t), topic.Spec{Shards: t.Shards}, c.o.topology()
	for i := range shards {
		s := &shards[i]
		s.Partition = int(c.o.Partitions.Router.PartitionOf(spec.Slot(i)))
		if c.o.Membership == nil {
			s.Node = c.o.Addr()
		} else if p := topology.Partition(s.Partition); p != nil {
			s.Node = clientAddrOf(topology.Node(p.Leader))
		}
	}
	return shards
}

// clientAddrOf returns the address at which clients reach a node, or "" for nil.
func clientAddrOf(node *commands.ClusterNode) string {
	switch {
	case node == nil:
		return ""
	case node.Client.Port == 0:
		return node.TLS.String()
	}
	return node.Client.String()
}
