package commands

import "github.com/millrace-io/millrace/internal/state/feature"

// XQ.RESUME key group: ends a pause.
var xqResume = Command{
	Name: "xq.resume", Syntax: "XQ.RESUME key group",
	Summary: "Ends the pause of a consumer group. It has no effect if the group is not paused.",
	Since:   "0.4.0", Group: "queue", Complexity: "O(1)",
	Level:     feature.Rules,
	Arguments: []Argument{KeyArgument, groupArgument},
	Arity:     3, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
	Run:   func(c *Call) error { return pauseGroup(c, 0) },
}
