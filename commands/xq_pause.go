package commands

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.PAUSE key group [milliseconds]: stops the deliveries of a consumer group.
var xqPause = Parsed(Command{
	Name: "xq.pause", Syntax: "XQ.PAUSE key group [milliseconds]",
	Summary:     "Stops the deliveries of a consumer group, for the given time or until XQ.RESUME.",
	Differences: "It replaces an earlier pause. XQ.SET does not end a pause. The time is at most 2592000000 (30 days).",
	Since:       "0.4.0", Group: "queue", Complexity: "O(1)",
	Level:     feature.Rules,
	Arguments: []Argument{KeyArgument, groupArgument, {Name: "milliseconds", Type: "integer", Optional: true}},
	Arity:     -3, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
}, parsePause, pauseGroup, nil)

func parsePause(args [][]byte) (ms int64, err error) {
	switch {
	case len(args) == 3:
		return math.MaxInt64, nil
	case len(args) > 4:
		return 0, ErrSyntax
	}
	ms, ok := ParseInt(args[3])
	if !ok || ms < 1 || ms > queueopts.MaxWait {
		return 0, OutOfRange("the pause", args[3], 1, queueopts.MaxWait)
	}
	return ms, nil
}

// pauseGroup makes the group's pause end after the given time.
func pauseGroup(c *Call, ms int64) error {
	_, q, err := groupOfOwner(c)
	if err != nil {
		return err
	}
	if ms > 0 || q.Rules().Paused(c.Now) {
		q.EnableRules().Pause(c.Now + min(ms, math.MaxInt64-c.Now))
		rulesChanged(c, q.key, q.s)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}
