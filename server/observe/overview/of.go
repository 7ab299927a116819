package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// LongCommand is the time from which a command that blocks a partition is reported.
const LongCommand = 500 * time.Millisecond

// StreamOf builds a Stream from its metrics. The two types cannot be one, because released versions
// exchange the first as JSON, and the second, in another shape, as gob.
func StreamOf(f *stats.Stream, mayLag func(group string) time.Duration) Stream {
	s := Stream{
		Database: f.Database, Name: display.Text(f.Name), Length: f.Length, First: int64(f.First), Last: int64(f.Last), Added: f.Added,
		Scheduled: f.Scheduled, Dependents: f.Dependents, Settings: display.Texts(f.Settings), OnDisk: OnDisk{f.OnDisk, f.BytesOnDisk, int64(f.LastOnDisk)},
		InAll: f.Groups, Groups: make([]Group, len(f.Shown)), Topic: topicOf(f.Topic), Keys: f.Keys, Level: f.Level,
	}
	for i := range f.Shown {
		g := &f.Shown[i]
		s.Groups[i] = Group{
			Name: display.Text(g.Name), Lag: g.Lag, Pending: g.Pending, Behind: g.Behind.Seconds(), Stuck: g.Stuck.Seconds(), Late: g.Late,
			Repeated: g.Repeated.ID, Times: g.Repeated.Times, Backlog: g.Backlog(),
			Queue: g.Queue, Settings: display.Texts(g.Queue.Settings), AckWait: g.Queue.AckWait().Seconds(), Dead: g.Done.Dead, Missed: g.Done.Missed,
			Rules: g.Rules, InAll: g.Consumers, Consumers: make([]Consumer, len(g.Shown)), Shards: g.Shards,
		}
		for j, c := range g.Shown {
			working := c.Pending > 0 && c.Idle <= g.Queue.AckWait()
			inactive := c.Idle > mayLag(g.Name) && !working
			s.Groups[i].Consumers[j] = Consumer{
				Name: display.Text(c.Name), Pending: c.Pending, Idle: c.Idle.Seconds(), Got: max(c.Inactive.Seconds(), -1), Away: inactive, Silent: inactive && c.Pending > 0,
			}
		}
	}
	return s
}
