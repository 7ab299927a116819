//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
)

// errShardInExec rejects SSUBSCRIBE in a transaction, where Redis allows only SUBSCRIBE and PSUBSCRIBE to send several replies.
var errShardInExec = errors.New("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")

const subscribeFlags = PubSub | NoScript | Loading | Stale

// shardChannelSpec returns the key specification for shard channels, which are not keys but are routed like keys.
func shardChannelSpec(last int) []commands.KeySpec {
	return []commands.KeySpec{{Flags: []string{commands.NotKey}, Begin: 1, Last: last, Step: 1}}
}

// SUBSCRIBE channel [channel ...]: the client gets a confirmation for each channel, and
// from then on its messages.
// https://redis.io/docs/latest/commands/subscribe/
var subscribe = Command{
	Name: "subscribe", Syntax: "SUBSCRIBE channel [channel ...]",
	Summary: "Listens for messages published to channels.",
	Since:   "2.0.0", Group: "pubsub", Complexity: "O(N) where N is the number of channels to subscribe to.",
	Arguments: []Argument{{Name: "channel", Type: "string", Multiple: true}},
	Arity:     -2, Flags: subscribeFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: InSubscribed, Channels: commands.AllChannels,
	Serve: serveSubscribe(pubsub.Channel),
}

// PSUBSCRIBE pattern [pattern ...]: SUBSCRIBE for all channels that match a glob pattern.
// https://redis.io/docs/latest/commands/psubscribe/
var psubscribe = Command{
	Name: "psubscribe", Syntax: "PSUBSCRIBE pattern [pattern ...]",
	Summary: "Listens for messages published to channels that match one or more patterns.",
	Since:   "2.0.0", Group: "pubsub", Complexity: "O(N) where N is the number of patterns to subscribe to.",
	// If several patterns match a message, it is delivered first for the pattern that was subscribed to first on this node. In Redis
	// the order is unspecified.
	Arguments: []Argument{{Name: "pattern", Type: "block", Multiple: true, Args: []Argument{{Name: "pattern", Type: "pattern"}}}},
	Arity:     -2, Flags: subscribeFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: InSubscribed, Channels: commands.AllPatterns,
	Serve: serveSubscribe(pubsub.Pattern),
}

// SSUBSCRIBE shardchannel [shardchannel ...]: SUBSCRIBE for shard channels. A shard channel is unrelated to a regular channel of the
// same name.
// https://redis.io/docs/latest/commands/ssubscribe/
var ssubscribe = Command{
	Name: "ssubscribe", Syntax: "SSUBSCRIBE shardchannel [shardchannel ...]",
	Summary: "Listens for messages published to shard channels.",
	Since:   "7.0.0", Group: "pubsub", Complexity: "O(N) where N is the number of shard channels to subscribe to.",
	Arguments: []Argument{{Name: "shardchannel", Type: "string", Multiple: true}},
	Arity:     -2, Flags: subscribeFlags, Categories: CatPubSub | CatSlow,
	Keys:  shardChannelSpec(-1),
	Class: Barrier, Traits: InSubscribed, Channels: commands.AllChannels,
	Serve: serveSubscribe(pubsub.Shard),
}

func serveSubscribe(k pubsub.Kind) func(*ServeCall) error {
	return func(c *ServeCall) error {
		if c.InExec && k == pubsub.Shard {
			return errShardInExec
		}
		c.Out = c.Session.Subscribe(c.Out, k, c.Args[1:])
		return nil
	}
}
