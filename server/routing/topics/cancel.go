package topics

import (
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// planCancel plans XQ.CANCEL, unless it needs cancelAndForget.
func planCancel(c *call) (*scatter, error) {
	if c.topics[0].Key != "" && !inMulti(c.q) {
		return nil, nil
	}
	return onAllShards(merge.Sum)(c)
}

// cancelAndForget runs XQ.CANCEL on a topic with a KEY. Other shards may remember the job of an earlier
// schedule with a canceled name. A second round makes them forget it, as a stream does when a name is reused.
func cancelAndForget(c *call) (merge.Value, error) {
	t := c.topics[0]
	var total int64
	var others [][][]byte
	_, err := c.gather(&scatter{parts: inStep(t, topic.ItemizeCancel, c.onEachShard()), merge: func(replies []merge.Value) merge.Value {
		total, others = merge.Canceled(c.args[2:], replies)
		return nil
	}})
	if err != nil {
		return nil, err
	}
	var parts []*part
	for shard, names := range others {
		if names != nil {
			parts = append(parts, c.part(c.cmd, t, words(c.args[0], t.keys[shard], names)))
		}
	}
	if _, err := c.all(inStep(t, topic.ForgetNames, parts)...); err != nil {
		return nil, uncertain("the schedules are canceled, but their names may still find earlier jobs", err)
	}
	return merge.Int(total), nil
}

func inStep(t *resolved, step topic.CancelStep, parts []*part) []*part {
	note := topic.Note{ID: t.ID, Cancel: step}.Encode()
	for _, p := range parts {
		p.req.Note = note
	}
	return parts
}
