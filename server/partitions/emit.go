package partitions

import (
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/routing"
)

// emit delivers the side effects of a request: keyspace notifications and messages go to subscribers, and a script's denials go to the
// ACL log. to is the request's Replier. The partition calls emit in log order, so emit must not block: it appends messages to the
// subscribers' output buffers, within their limits, and their event loops send them.
func (s *Set) emit(to replication.Replier, caused any) {
	to = routing.ClientOf(to)
	wanted := s.All()[0].Machine.Interest() // the enabled notification classes are the same in all partitions
	for _, e := range caused.([]commands.Effect) {
		switch e.Kind {
		case commands.KeyEvent:
			s.emitKeyEvent(to, wanted, e)
		case commands.Published:
			s.front.PublishAfterReply(to, pubsub.Channel, []byte(e.Event), []byte(e.Key))
		case commands.PublishedShard:
			s.front.PublishAfterReply(to, pubsub.Shard, []byte(e.Event), []byte(e.Key))
		case commands.RanInScript:
			s.front.FeedMonitors([]byte(e.Event))
		case commands.DeniedInScript:
			s.front.NoteDenied(to, e.Denial)
		}
	}
}

// ConfigureNotifications configures the state machines to emit the events that notify-keyspace-events selects.
func (s *Set) ConfigureNotifications(c *config.Config) {
	for _, pt := range s.All() {
		pt.Machine.SetInterest(commands.EventMask, commands.Events(c.NotifyKeyspaceEvents.Has))
	}
}

// emitKeyEvent publishes a keyspace notification. As in Redis, the keyspace channel comes before the keyevent channel.
func (s *Set) emitKeyEvent(to replication.Replier, wanted commands.Interest, e commands.Effect) {
	if wanted&commands.EventKeyspace != 0 {
		s.front.PublishAfterReply(to, pubsub.Channel, eventChannel("__keyspace@", e.DB, e.Key), []byte(e.Event))
	}
	if wanted&commands.EventKeyevent != 0 {
		s.front.PublishAfterReply(to, pubsub.Channel, eventChannel("__keyevent@", e.DB, e.Event), []byte(e.Key))
	}
}

func eventChannel(prefix string, db int, of string) []byte {
	b := make([]byte, 0, len(prefix)+len(of)+8)
	b = strconv.AppendInt(append(b, prefix...), int64(db), 10)
	return append(append(b, "__:"...), of...)
}
