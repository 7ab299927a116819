package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/resp/wire"
)

// PUBLISH channel message: sends a message and returns the number of receivers. Messages are not stored, so delivery is at-most-once.
// https://redis.io/docs/latest/commands/publish/
var publish = Command{
	Name: "publish", Syntax: "PUBLISH channel message",
	Summary: "Posts a message to a channel.",
	Since:   "2.0.0", Group: "pubsub",
	Complexity: "O(N+M) where N is the number of clients subscribed to the receiving channel and M is the total number of subscribed patterns (by any client).",
	// PUBLISH runs after all earlier commands on its connection have completed, so a client that receives the message sees their
	// changes. In RESP3, a message to the publisher itself follows the reply, as in Redis 7.4.
	Arguments: []Argument{{Name: "channel", Type: "string"}, {Name: "message", Type: "string"}},
	Arity:     3, Flags: PubSub | Loading | Stale | Fast, Categories: CatPubSub | CatFast,
	Class: Deferred, Channels: commands.FirstChannel,
	Serve: servePublish(pubsub.Channel),
}

// SPUBLISH shardchannel message: PUBLISH for a shard channel.
// https://redis.io/docs/latest/commands/spublish/
var spublish = Command{
	Name: "spublish", Syntax: "SPUBLISH shardchannel message",
	Summary: "Posts a message to a shard channel.",
	Since:   "7.0.0", Group: "pubsub", Complexity: "O(N) where N is the number of clients subscribed to the receiving shard channel.",
	Arguments: []Argument{{Name: "shardchannel", Type: "string"}, {Name: "message", Type: "string"}},
	Arity:     3, Flags: PubSub | Loading | Stale | Fast, Categories: CatPubSub | CatFast,
	Keys:  shardChannelSpec(0),
	Class: Deferred, Channels: commands.FirstChannel,
	Serve: servePublish(pubsub.Shard),
}

func servePublish(k pubsub.Kind) func(*ServeCall) error {
	return func(c *ServeCall) error {
		c.Out = wire.AppendInt(c.Out, int64(c.Session.Publish(k, c.Args[1], c.Args[2])))
		return nil
	}
}
