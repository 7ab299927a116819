package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/resp/wire"
)

// PUBSUB: the channels and patterns that have subscribers.
// https://redis.io/docs/latest/commands/pubsub/
var pubSub = Command{
	Name: "pubsub", Syntax: "PUBSUB", Summary: "A container for Pub/Sub commands.",
	Since: "2.8.0", Group: "pubsub", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,
	Class: Barrier,
	Sub: []*Command{
		&pubSubChannels, pubSubHelp, &pubSubNumPat, &pubSubNumSub, &pubSubShardChannels, &pubSubShardNumSub,
	},
}

var pubSubHelp = commands.HelpCommand("pubsub", "pubsub", "6.2.0", 0,
	"CHANNELS [<pattern>]", "    Return the currently active channels matching a <pattern> (default: '*').",
	"NUMPAT", "    Return number of subscriptions to patterns.",
	"NUMSUB [<channel> ...]", "    Return the number of subscribers for the specified channels, excluding",
	"    pattern subscriptions(default: no channels).",
	"SHARDCHANNELS [<pattern>]", "    Return the currently active shard level channels matching a <pattern> (default: '*').",
	"SHARDNUMSUB [<shardchannel> ...]", "    Return the number of subscribers for the specified shard level channel(s)",
)

const pubSubFlags = PubSub | Loading | Stale

// PUBSUB CHANNELS [pattern]: the channels with subscribers, in byte order. Subscribers of
// patterns do not count.
var pubSubChannels = Command{
	Name: "channels", Syntax: "PUBSUB CHANNELS [pattern]",
	Summary: "Returns the active channels.",
	Since:   "2.8.0", Group: "pubsub",
	Complexity: "O(N log N) where N is the number of active channels, and assuming constant time pattern matching (relatively short channels and patterns)",
	Arguments:  []Argument{{Name: "pattern", Type: "pattern", Optional: true}},
	Arity:      -2, Flags: pubSubFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: Stateless,
	Serve: serveChannels(pubsub.Channel),
}

// PUBSUB SHARDCHANNELS [pattern].
var pubSubShardChannels = Command{
	Name: "shardchannels", Syntax: "PUBSUB SHARDCHANNELS [pattern]",
	Summary: "Returns the active shard channels.",
	Since:   "7.0.0", Group: "pubsub",
	Complexity: "O(N log N) where N is the number of active shard channels, and assuming constant time pattern matching (relatively short shard channels).",
	Arguments:  []Argument{{Name: "pattern", Type: "pattern", Optional: true}},
	Arity:      -2, Flags: pubSubFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: Stateless,
	Serve: serveChannels(pubsub.Shard),
}

// PUBSUB NUMSUB [channel ...]: each channel with the number of its subscribers, as a flat
// list in both protocols.
var pubSubNumSub = Command{
	Name: "numsub", Syntax: "PUBSUB NUMSUB [channel [channel ...]]",
	Summary: "Returns a count of subscribers to channels.",
	Since:   "2.8.0", Group: "pubsub", Complexity: "O(N) for the NUMSUB subcommand, where N is the number of requested channels",
	Arguments: []Argument{{Name: "channel", Type: "string", Optional: true, Multiple: true}},
	Arity:     -2, Flags: pubSubFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: Stateless,
	Serve: serveNumSub(pubsub.Channel),
}

// PUBSUB SHARDNUMSUB [shardchannel ...].
var pubSubShardNumSub = Command{
	Name: "shardnumsub", Syntax: "PUBSUB SHARDNUMSUB [shardchannel [shardchannel ...]]",
	Summary: "Returns the count of subscribers of shard channels.",
	Since:   "7.0.0", Group: "pubsub", Complexity: "O(N) for the SHARDNUMSUB subcommand, where N is the number of requested shard channels",
	Arguments: []Argument{{Name: "shardchannel", Type: "string", Optional: true, Multiple: true}},
	Arity:     -2, Flags: pubSubFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: Stateless,
	Serve: serveNumSub(pubsub.Shard),
}

// PUBSUB NUMPAT: the number of different patterns with subscribers.
var pubSubNumPat = Command{
	Name: "numpat", Syntax: "PUBSUB NUMPAT",
	Summary: "Returns a count of unique pattern subscriptions.",
	Since:   "2.8.0", Group: "pubsub", Complexity: "O(1)",
	Arity: 2, Flags: pubSubFlags, Categories: CatPubSub | CatSlow,
	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		c.Out = wire.AppendInt(c.Out, int64(len(c.Node.PubSub().AllNames(pubsub.Pattern, []byte("*")))))
		return nil
	},
}

func serveChannels(k pubsub.Kind) func(*ServeCall) error {
	return func(c *ServeCall) error {
		pattern := []byte("*")
		switch len(c.Args) {
		case 2:
		case 3:
			pattern = c.Args[2]
		default:
			return commands.WrongSubcommandShape("PUBSUB", c.Args[1])
		}
		names := c.Node.PubSub().AllNames(k, pattern)
		c.Out = wire.AppendArray(c.Out, len(names))
		for _, name := range names {
			c.Out = wire.AppendBulkString(c.Out, name)
		}
		return nil
	}
}

func serveNumSub(k pubsub.Kind) func(*ServeCall) error {
	return func(c *ServeCall) error {
		names, r := c.Args[2:], c.Node.PubSub()
		c.Out = wire.AppendArray(c.Out, 2*len(names))
		for _, name := range names {
			c.Out = wire.AppendBulk(c.Out, name)
			c.Out = wire.AppendInt(c.Out, int64(r.Subscribers(k, name)+r.Remote().Subscribers(k, name)))
		}
		return nil
	}
}
