package web

import (
	"math"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/stats"
)

func (p *page) streams(f *stats.Streams) {
	var streams []labeled[stats.Stream]
	var topics []labeled[stats.Topic]
	var keyed []labeled[stats.Keys]
	var groups []labeled[stats.Group]
	var blocked []labeled[stats.Group]
	var settings []labeled[float64]
	var types []labeled[stats.TypeBacklog]
	var consumers []labeled[stats.Consumer]
	for i := range f.Shown {
		s := &f.Shown[i]
		ofStream := labels("db", "db"+number(s.Database), "stream", s.Name)
		if s.Topic != nil {
			topics = append(topics, labeled[stats.Topic]{ofStream, s.Topic})
		}
		if s.Topic.Missing() > 0 { // partial sums would look like a shorter backlog, and like counter resets
			continue
		}
		streams = append(streams, labeled[stats.Stream]{ofStream, s})
		if s.Keys != nil {
			keyed = append(keyed, labeled[stats.Keys]{ofStream, s.Keys})
		}
		for j := range s.Shown {
			g := &s.Shown[j]
			ofGroup := ofStream + "," + labels("group", g.Name)
			groups = append(groups, labeled[stats.Group]{ofGroup, g})
			if reason := g.Rules.BlockedBy; reason != "" {
				blocked = append(blocked, labeled[stats.Group]{ofGroup + "," + labels("reason", reason), g})
			}
			for k := range g.Queue.Types {
				t := &g.Queue.Types[k]
				types = append(types, labeled[stats.TypeBacklog]{ofGroup + "," + labels("type", string(t.Type)), t})
			}
			settings = appendSettings(settings, ofGroup, g.Queue.Settings)
			for k := range g.Shown {
				c := &g.Shown[k]
				consumers = append(consumers, labeled[stats.Consumer]{ofGroup + "," + labels("consumer", c.Name), c})
			}
		}
	}
	writeMetrics(p, ofAllStreams, []labeled[stats.Streams]{{"", f}})
	writeMetrics(p, ofStreams, streams)
	writeMetrics(p, ofKeyedStreams, keyed)
	writeMetrics(p, ofTopics, topics)
	writeMetrics(p, ofGroups, groups)
	writeMetrics(p, ofBlockedGroups, blocked)
	writeMetrics(p, ofTypes, types)
	writeMetrics(p, ofSettings, settings)
	writeMetrics(p, ofConsumers, consumers)
}

// appendSettings appends one sample for each setting of a group.
func appendSettings(to []labeled[float64], ofGroup string, settings []string) []labeled[float64] {
	previous := ""
	for _, option := range queueopts.Split(settings) {
		name, value := option[0], 1.0
		switch o := queueopts.Describe(name); {
		case name == previous:
			continue
		case !o.Values[0].Kind.IsNumber():
		case o.Separator == "/": // a rate
			count, _ := strconv.ParseFloat(option[1], 64)
			ms, _ := strconv.ParseFloat(option[2], 64)
			value = 1000 * count / ms
		default:
			value, _ = strconv.ParseFloat(option[1], 64)
		}
		previous = name
		to = append(to, labeled[float64]{ofGroup + "," + labels("setting", strings.ToLower(name)), &value})
	}
	return to
}

var ofAllStreams = []metric[stats.Streams]{
	{"millrace_streams_not_shown", "Streams without per-stream metrics, because they exceed metrics-streams or the scraping user cannot read them.", gauge, func(f *stats.Streams) float64 { return float64(f.NotShown) }},
	{"millrace_streams_unreadable", "Streams omitted because the scraping user has no permission to read them.", gauge, func(f *stats.Streams) float64 { return float64(f.Unreadable) }},
}

var ofStreams = []metric[stats.Stream]{
	{"redis_stream_length", "Entries in the stream.", gauge, func(s *stats.Stream) float64 { return float64(s.Length) }},
	{"redis_stream_first_entry_id", "Unix time of the first entry, in milliseconds.", gauge, func(s *stats.Stream) float64 { return float64(s.First) }},
	{"redis_stream_last_entry_id", "Unix time of the last entry, in milliseconds.", gauge, func(s *stats.Stream) float64 { return float64(s.Last) }},
	{"redis_stream_groups", "Consumer groups of the stream.", gauge, func(s *stats.Stream) float64 { return float64(s.Groups) }},
}

var ofKeyedStreams = []metric[stats.Keys]{
	{"millrace_stream_keys", "Keys that have a value with COMPACTBY, or open jobs with UNIQUEBY.", gauge, func(k *stats.Keys) float64 { return float64(k.Keys) }},
	{"millrace_stream_tombstones", "Keys whose latest entry is a tombstone.", gauge, func(k *stats.Keys) float64 { return float64(k.Tombstones) }},
	{"millrace_stream_replaced_entries", "Entries that a later one has replaced, and that wait for compaction.", gauge, func(k *stats.Keys) float64 { return float64(k.Replaced) }},
	{"millrace_stream_unindexed_entries", "Entries that are still to be indexed after a change of COMPACTBY or TOMBSTONE.", gauge, func(k *stats.Keys) float64 { return float64(k.Unindexed) }},
	{"millrace_stream_duplicates_total", "Entries that UNIQUEBY has not added, because their job was open.", counter, func(k *stats.Keys) float64 { return float64(k.Duplicates) }},
}

var ofTopics = []metric[stats.Topic]{
	{"millrace_topic_shards", "Shards of the topic.", gauge, func(t *stats.Topic) float64 { return float64(t.Shards) }},
	{"millrace_topic_shards_unavailable", "Shards that could not be read. Unless this is 0, the topic has no stream or group metrics.", gauge, func(t *stats.Topic) float64 { return float64(t.Missing()) }},
}

var ofGroups = []metric[stats.Group]{
	{"redis_stream_group_consumers", "Consumers in the group.", gauge, func(g *stats.Group) float64 { return float64(g.Consumers) }},
	{"redis_stream_group_messages_pending", "Entries delivered but not yet acknowledged.", gauge, func(g *stats.Group) float64 { return float64(g.Pending) }},
	{"redis_stream_group_last_delivered_id", "Unix time of the last delivered entry, in milliseconds.", gauge, func(g *stats.Group) float64 { return float64(g.LastDelivered) }},
	{"redis_stream_group_entries_read", "Total entries read by the group; absent if unknown.", gauge, func(g *stats.Group) float64 { return known(g.EntriesRead) }},
	{"redis_stream_group_lag", "Entries not yet delivered to the group.", gauge, func(g *stats.Group) float64 { return float64(g.Lag) }},
	{"millrace_group_backlog", "Entries that need a consumer now or have one; during a pause, only those in flight.", gauge, func(g *stats.Group) float64 { return float64(g.Backlog()) }},
	{"millrace_group_runnable", "Entries that have a consumer, or would get one if there were enough.", gauge, func(g *stats.Group) float64 { return float64(g.Queue.Runnable) }},
	{"millrace_group_lag_blocked", "Undelivered entries that ORDERBY, KEYLIMIT or KEYRATE holds back.", gauge, func(g *stats.Group) float64 { return float64(g.Queue.LagBlocked) }},
	{"millrace_group_parked", "Pending entries that have failed permanently in a queue without DEADLETTER.", gauge, func(g *stats.Group) float64 { return float64(g.Queue.Parked) }},
	{"millrace_group_holds_retention", "1 while the group's unfinished jobs hold the stream beyond a retention limit without ACKED.", gauge, func(g *stats.Group) float64 { return oneIf(g.Queue.HoldsRetention) }},
	{"millrace_group_ack_wait_seconds", "The ACKWAIT setting; 0 for a plain group.", gauge, func(g *stats.Group) float64 { return g.Queue.AckWait().Seconds() }},
	{"millrace_group_timing_out", "1 while jobs keep outlasting ACKWAIT.", gauge, func(g *stats.Group) float64 { return oneIf(g.Queue.TimesOut) }},
	{"millrace_group_late", "1 while an entry has waited longer than group-may-lag.", gauge, func(g *stats.Group) float64 { return oneIf(g.Late) }},
	{"millrace_group_lag_seconds", "Age of the oldest undelivered entry.", gauge, func(g *stats.Group) float64 { return g.Behind.Seconds() }},
	{"millrace_group_repeated_deliveries", "Delivery count of a pending entry that was delivered 5 times or more; 0 if there is none.", gauge, func(g *stats.Group) float64 { return float64(g.Repeated.Times) }},
	{"millrace_group_oldest_pending_seconds", "Longest idle time of a pending entry, measured from its last delivery.", gauge, func(g *stats.Group) float64 { return g.Stuck.Seconds() }},
	{"millrace_group_unfinished_seconds", "Age of the oldest pending entry that is not parked, regardless of redeliveries.", gauge, func(g *stats.Group) float64 { return g.Unfinished.Seconds() }},
	{"millrace_group_deliveries_total", "Entries delivered, including redeliveries.", counter, func(g *stats.Group) float64 { return float64(g.Done.Deliveries) }},
	{"millrace_group_redeliveries_total", "Pending entries redelivered.", counter, func(g *stats.Group) float64 { return float64(g.Done.Redeliveries) }},
	{"millrace_group_acknowledged_total", "Entries acknowledged.", counter, func(g *stats.Group) float64 { return float64(g.Done.Acknowledged) }},
	{"millrace_group_dead_letters_total", "Entries moved to the dead-letter queue.", counter, func(g *stats.Group) float64 { return float64(g.Done.Dead) }},
	{"millrace_group_missed_total", "Entries that retention deleted before the group had finished them; an upper bound.", counter, func(g *stats.Group) float64 { return float64(g.Done.Missed) }},
	{"millrace_group_expired_total", "Dead letters that EXPIRE has caused.", counter, func(g *stats.Group) float64 { return float64(g.Rules.Expired) }},
	{"millrace_group_skipped_total", "Entries that did not match the group's FILTER.", counter, func(g *stats.Group) float64 { return float64(g.Rules.Skipped) }},
	{"millrace_group_paused", "1 while the group is paused.", gauge, func(g *stats.Group) float64 { return oneIf(g.Rules.Paused) }},
}

var ofBlockedGroups = []metric[stats.Group]{
	{"millrace_group_blocked", "1 while a pause or a limit stops all deliveries; absent otherwise.", gauge, func(*stats.Group) float64 { return 1 }},
}

var ofTypes = []metric[stats.TypeBacklog]{
	{"millrace_group_runnable_by_type", "Runnable jobs of a type, for the 100 types that have the most.", gauge, func(t *stats.TypeBacklog) float64 { return float64(t.Runnable) }},
}

var ofSettings = []metric[float64]{
	{"millrace_group_setting", "The first number of a setting of XQ.SET, or 1 if it has none. Rates are per second.", gauge, func(v *float64) float64 { return *v }},
}

var ofConsumers = []metric[stats.Consumer]{
	{"redis_stream_group_consumer_messages_pending", "Pending entries of the consumer.", gauge, func(c *stats.Consumer) float64 { return float64(c.Pending) }},
	{"redis_stream_group_consumer_idle_seconds", "Time since the consumer last requested entries.", gauge, func(c *stats.Consumer) float64 { return c.Idle.Seconds() }},
}

// known converts a count to a metric value. -1 means unknown and yields NaN.
func known(n int64) float64 {
	if n < 0 {
		return math.NaN()
	}
	return float64(n)
}
