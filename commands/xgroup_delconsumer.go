package commands

import "github.com/millrace-io/millrace/resp/wire"

// XGROUP DELCONSUMER key group consumer: removes a consumer with its pending entries, and
// returns their number.
// https://redis.io/docs/latest/commands/xgroup-delconsumer/
var xgroupDelConsumer = Command{
	Name: "delconsumer", Syntax: "XGROUP DELCONSUMER key group consumer",
	Summary: "Deletes a consumer from a consumer group, with its pending entries.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	Arguments: []Argument{KeyArgument, groupArgument, consumerArgument},
	Arity:     5, Flags: Write, Categories: CatWrite | CatStream | CatSlow,
	Keys:  OneKey(2, "RW", "delete"),
	Class: Log,
	Run:   runXGroupDelConsumer,
	Quiet: quietXGroupDelConsumer,
}

func runXGroupDelConsumer(c *Call) error {
	s, g, err := xgroupGroup(c)
	if err != nil {
		return err
	}
	dropped := 0
	if id, ok := g.Consumer(c.Args[4]); ok && c.Applying {
		released := 0
		if g.Policy().Queue() {
			released = releaseDeletedConsumer(c, s, g, id)
		}
		dropped = released + g.DeleteConsumer(id)
		if isAssigned(s, g) {
			leaveRoster(c, c.Args[2], s, c.Args[3], c.Args[4])
		}
		retainLater(c, s)
		if released > 0 || g.Policy().Exclusive {
			c.Signal(c.Args[2])
		}
		c.Notify(EventStream, "xgroup-delconsumer", c.Args[2])
	}
	c.Out = wire.AppendInt(c.Out, int64(dropped))
	return nil
}

func quietXGroupDelConsumer(c *Call) bool {
	_, g, known := c.quietGroup(c.Args[2], c.Args[3])
	if g == nil {
		return known
	}
	_, ok := g.Consumer(c.Args[4])
	return !ok
}
