package topics

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

func planReport(how func(merge.Report, []merge.Value) merge.Value) func(*call) (*scatter, error) {
	return func(c *call) (*scatter, error) {
		return onAllShards(func(replies []merge.Value) merge.Value { return how(merge.Report{Proto: c.proto}, replies) })(c)
	}
}

func planQueueInfo(c *call) (*scatter, error) {
	t, r := c.topics[0], merge.Report{Proto: c.proto, WithShards: len(c.args) > 2}
	return onAllShards(func(replies []merge.Value) merge.Value {
		info := r.Record(merge.Parse(replies, merge.Value.Record))
		return info.With("shards", merge.Int(int64(t.Shards))).With("key", merge.Text(t.Key)).Encode(c.proto)
	})(c)
}

// streamInfo raises the floors to the last ID that it reports, because programs start reading there.
func streamInfo(c *call) (merge.Value, error) {
	replies, err := c.all(c.onEachShard()...)
	if err != nil {
		return nil, err
	}
	r := merge.Report{Proto: c.proto, Limit: commands.SelectionOf(c.cmd, c.args).Count}
	info := r.Record(merge.Parse(replies, merge.Value.Record))
	err = raiseFloors(c, c.topics[0], info.Get("last-generated-id").ID())
	if err != nil && causeOf(err) != readOnly {
		return nil, err
	}
	return info.Encode(c.proto), nil
}

func trimmed(c *call) (merge.Value, error) {
	e, err := extentOf(c, c.topics[0])
	return merge.Text(e.Trimmed.String()), err
}

func listShards(c *call) (merge.Value, error) {
	t := c.topics[0]
	from, end := 0, t.Shards
	if len(c.args) > 2 {
		from = t.ShardOfValue(c.args[2])
		end = from + 1
	}
	statuses, err := statusesOf(c, c.command(t, commands.ShardStatus, t.keys[from:end]))
	var list []merge.Value
	for i, status := range statuses {
		slot := t.Slot(from + i)
		list = append(list, merge.Record{
			{Name: "shard", Value: merge.Int(int64(from + i))},
			{Name: "slot", Value: merge.Int(int64(slot))},
			{Name: "tag", Value: merge.Text("{" + hashslot.TagOf(slot) + "}")},
			{Name: "partition", Value: merge.Int(int64(c.router.PartitionOf(slot)))},
			{Name: "length", Value: merge.Int(int64(status.Length))},
		}.Encode(c.proto))
	}
	return merge.List(list...), err
}

func planScheduled(c *call) (*scatter, error) {
	wanted := commands.SelectionOf(c.cmd, c.args)
	return onAllShards(func(replies []merge.Value) merge.Value {
		return merge.List(merge.Schedules(merge.Parse(replies, merge.Value.Schedules), wanted)...)
	})(c)
}

func planJobs(c *call) (*scatter, error) {
	count, proto := commands.JobsCount(c.args), c.q.Proto
	return onAllShards(func(replies []merge.Value) merge.Value {
		if count == 0 {
			return merge.JobCounts(replies, proto)
		}
		return merge.JobsPage(replies, count)
	})(c)
}
