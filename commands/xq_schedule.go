package commands

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.SCHEDULE key name [NX] <IN ms | AT unix-ms> [EVERY ms] * field value [field value ...]: schedules an entry to be added later.
var xqSchedule = ParsedAt(Command{
	Name:    "xq.schedule",
	Syntax:  "XQ.SCHEDULE key name [NX] <IN milliseconds | AT unix-time-milliseconds> [EVERY milliseconds] * field value [field value ...]",
	Summary: "Schedules an entry to be added to a stream, once or repeatedly. Creates the key if it doesn't exist.",
	Differences: "Returns 1, or 0 if an entry with this name was already scheduled. That entry is replaced unless `NX` is given. `EVERY` must be " +
		"at least 1000.",
	Since: "0.2.0", Group: "queue", Complexity: "O(log N) with N the number of the stream's scheduled entries.",
	Level: 2,
	Arguments: []Argument{
		KeyArgument, {Name: "name", Type: "string"},
		{Name: "nx", Type: "pure-token", Token: "NX", Optional: true},
		{Name: "time", Type: "oneof", Args: []Argument{
			{Name: "delay", Type: "integer", Token: "IN"}, {Name: "unix-time-milliseconds", Type: "unix-time", Token: "AT"},
		}},
		{Name: "step", Type: "integer", Token: "EVERY", Optional: true},
		{Name: "auto-id", Type: "pure-token", Token: "*"},
		{Name: "data", Type: "block", Multiple: true, Args: []Argument{{Name: "field", Type: "string"}, {Name: "value", Type: "string"}}},
	},
	Arity: -8, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
}, parseSchedule, runXQSchedule, func(c *Call, o scheduleOptions) bool {
	s, known := c.quietStream(c.Args[1])
	return known && s != nil && o.onlyNew && s.Scheduled().Get(o.Name) != nil
})

// minEvery is the shortest EVERY, in ms.
const minEvery = 1000

type scheduleOptions struct {
	scheduled.Entry
	onlyNew bool
}

// parseSchedule parses the arguments, and copies them into the entry.
func parseSchedule(args [][]byte, now int64) (o scheduleOptions, err error) {
	end := FindWord(args, 3, "*")
	if n := len(args) - end - 1; end < 0 || n < 2 || n%2 != 0 {
		return o, ErrSyntax
	}
	o.Name = string(args[2])
	r, times := optionReader{args: args[3:end]}, 0
	for r.next() {
		switch {
		case r.is("nx"):
			o.onlyNew = true
		case r.is("in"):
			o.At = r.number(0, math.MaxInt64/2) + now
			times++
		case r.is("at"):
			o.At = r.number(0, math.MaxInt64/2)
			times++
		case r.is("every"):
			o.Every = r.number(minEvery, math.MaxInt64/4)
		default:
			r.invalid = true
		}
	}
	r.invalid = r.invalid || times != 1
	if err := r.err(); err != nil {
		return o, err
	}
	if tooLarge(args[end+1:]) {
		return o, errTooLarge
	}
	for _, f := range args[end+1:] {
		o.Fields = append(o.Fields, append([]byte{}, f...))
	}
	return o, nil
}

func runXQSchedule(c *Call, o scheduleOptions) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	known := s != nil && s.Scheduled().Get(o.Name) != nil
	if !known {
		if err := checkCapacity(s); err != nil {
			return err // replacing a scheduled entry needs no additional capacity, but a new one does
		}
	}
	if c.Applying && !(known && o.onlyNew) {
		if s == nil {
			s = c.DB.PutStream(c.Args[1])
		}
		s.Schedule(&o.Entry)
		c.DB.Touch(k)
	}
	n := int64(1)
	if known {
		n = 0
	}
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}
