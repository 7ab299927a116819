package commands

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.CANCEL key name [name ...]: removes entries that are scheduled.
var xqCancel = Command{
	Name: "xq.cancel", Syntax: "XQ.CANCEL key name [name ...]",
	Summary:     "Cancels scheduled entries and returns the number cancelled. Entries already added to the stream are not counted.",
	Differences: "Jobs that [wait for a cancelled one](../build/workflows.md#dependencies) are cancelled too, and are not counted.",
	Since:       "0.2.0", Group: "queue", Complexity: "O(log N) for each name and each of its dependencies, with N the number of the stream's scheduled entries.",
	Level:     2,
	Arguments: []Argument{KeyArgument, {Name: "name", Type: "string", Multiple: true}},
	Arity:     -3, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "delete"),
	Class: Log,
	Run:   runXQCancel,
	Quiet: quietXQCancel,
}

func quietXQCancel(c *Call) bool {
	s, known := c.quietStream(c.Args[1])
	forgets := topic.ParseNote(c.Note).Cancel == topic.ForgetNames
	return known && (s == nil || !slices.ContainsFunc(c.Args[2:], func(name []byte) bool {
		if forgets {
			return knowsName(s, string(name))
		}
		return isScheduled(s, string(name)) || slices.ContainsFunc(s.Workflows().Named(string(name)), hasEnded)
	}))
}

func runXQCancel(c *Call) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	step, n := topic.ParseNote(c.Note).Cancel, int64(0)
	if step == topic.ItemizeCancel {
		c.Out = wire.AppendArray(c.Out, len(c.Args)-2)
	}
	for _, name := range c.Args[2:] {
		before := n
		switch {
		case s == nil || !c.Applying:
		case step == topic.ForgetNames:
			forgetName(s, string(name))
		case cancelByName(c, s, string(name)):
			n++
		}
		if step == topic.ItemizeCancel {
			c.Out = wire.AppendInt(c.Out, n-before)
		}
	}
	if n > 0 {
		c.DB.Touch(k)
	}
	if step != topic.ItemizeCancel {
		c.Out = wire.AppendInt(c.Out, n)
	}
	return nil
}
