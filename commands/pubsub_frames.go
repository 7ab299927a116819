package commands

import (
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/resp/wire"
)

// verbs has the first word of each message, by kind of subscription.
var verbs = [...]struct{ subscribe, unsubscribe, message string }{
	pubsub.Channel: {"subscribe", "unsubscribe", "message"},
	pubsub.Pattern: {"psubscribe", "punsubscribe", "pmessage"},
	pubsub.Shard:   {"ssubscribe", "sunsubscribe", "smessage"},
}

// AppendSubscribed appends the confirmation of a subscription. n holds the client's subscription counts, including the new
// subscription.
func AppendSubscribed(b []byte, p wire.Proto, k pubsub.Kind, name []byte, n pubsub.Counts) []byte {
	b = wire.AppendPush(b, p, 3)
	b = wire.AppendBulkString(b, verbs[k].subscribe)
	b = wire.AppendBulk(b, name)
	return wire.AppendInt(b, int64(n.Shown(k)))
}

// AppendUnsubscribed appends the confirmation of an UNSUBSCRIBE, even if the client was not
// subscribed to name. A nil name means that the client had no subscriptions at all.
func AppendUnsubscribed(b []byte, p wire.Proto, k pubsub.Kind, name []byte, n pubsub.Counts) []byte {
	b = wire.AppendPush(b, p, 3)
	b = wire.AppendBulkString(b, verbs[k].unsubscribe)
	if name == nil {
		b = wire.AppendNull(b, p)
	} else {
		b = wire.AppendBulk(b, name)
	}
	return wire.AppendInt(b, int64(n.Shown(k)))
}

// AppendMessage appends a message in the form that subscribers get.
func AppendMessage(b []byte, p wire.Proto, m *pubsub.Message) []byte {
	elements := 3
	if m.Kind == pubsub.Pattern {
		elements = 4
	}
	b = wire.AppendPush(b, p, elements)
	b = wire.AppendBulkString(b, verbs[m.Kind].message)
	if m.Kind == pubsub.Pattern {
		b = wire.AppendBulkString(b, m.Pattern)
	}
	b = wire.AppendBulk(b, m.Channel)
	return wire.AppendBulk(b, m.Payload)
}
