package commands

import (
	"cmp"
	"fmt"
	"math"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.SCHEDULED key start end [AFTER name] [COUNT n]: the entries that are scheduled within a time range. Without AFTER, a page
// includes all entries of its last millisecond, so the next page can start at the following millisecond. With AFTER, a page ends at
// COUNT.
var xqScheduled = Parsed(Command{
	Name: "xq.scheduled", Syntax: "XQ.SCHEDULED key start end [AFTER name] [COUNT count] [WITHCRON]",
	Summary: "Returns the entries of a stream that are scheduled within a time range.",
	Differences: "`COUNT` defaults to 100. Each entry has its name, its due time in Unix ms, its EVERY interval in ms (or 0), and its fields. For " +
		"the next page, pass the last entry's time as `start` and its name as `AFTER`. Without `AFTER`, the reply includes every entry due in " +
		"the same millisecond as its last one, so it can exceed `COUNT`. To prevent that on the first page, pass `AFTER \"\"`. " +
		"`WITHCRON` appends the cron rule and its zone to each entry, or two empty strings.",
	Since: "0.2.0", Group: "queue", Complexity: "O(log N + M) with N the number of the stream's scheduled entries and M the number of those returned.",
	Level: 2,
	Forms: []Form{{Name: "XQ.SCHEDULED with AFTER", Level: feature.ScheduledAfter, Is: func(args [][]byte) bool {
		o, err := parseScheduled(args)
		return err == nil && o.name != ""
	}}, {Name: "XQ.SCHEDULED with WITHCRON", Level: feature.Cron, Is: listsCron}},
	FormerCheck: func(c *Call, args [][]byte) (err error) {
		switch {
		case c.Emulates020():
			_, err = parseScheduledOptions(args, feature.ScheduledAfter-1)
		case c.BelowLevel(feature.Cron):
			_, err = parseScheduledOptions(args, feature.Cron-1)
		}
		return err
	},
	Arguments: []Argument{
		KeyArgument, {Name: "start", Type: "string"}, {Name: "end", Type: "string"},
		{Name: "name", Type: "string", Token: "AFTER", Optional: true, Since: "0.3.0"}, CountArgument,
		{Name: "withcron", Type: "pure-token", Token: "WITHCRON", Optional: true, Since: "0.5.0"},
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
}, parseScheduled, runXQScheduled, nil)

// defaultScheduled is how many entries are returned without COUNT.
const defaultScheduled = 100

type scheduledOptions struct {
	start, end, count int64
	name              string // the first name to return at time start; empty for all names
	withCron          bool
}

func listsCron(args [][]byte) bool {
	o, err := parseScheduled(args)
	return err == nil && o.withCron
}

func parseScheduled(args [][]byte) (scheduledOptions, error) {
	return parseScheduledOptions(args, feature.Cron)
}

// parseScheduledOptions accepts the options that exist at a feature level.
func parseScheduledOptions(args [][]byte, level uint32) (o scheduledOptions, err error) {
	o.count = defaultScheduled
	if o.start, err = parseScheduledTime("start", args[2], "-", math.MinInt64); err != nil {
		return o, err
	}
	if o.end, err = parseScheduledTime("end", args[3], "+", math.MaxInt64); err != nil {
		return o, err
	}
	r := optionReader{args: args[4:]}
	for r.next() {
		switch {
		case r.is("count"):
			o.count = r.number(1, queueopts.NoLimit)
		case level >= feature.Cron && r.is("withcron"):
			o.withCron = true
		case level >= feature.ScheduledAfter && r.is("after"):
			o.name = string(r.text()) + "\x00" // the smallest name after the given one
		default:
			r.invalid = true
		}
	}
	return o, r.err()
}

// parseScheduledTime parses the start or end argument. The token open means an unbounded end, and yields openMs.
func parseScheduledTime(name string, b []byte, open string, openMs int64) (ms int64, err error) {
	if string(b) == open {
		return openMs, nil
	}
	ms, ok := ParseInt(b)
	if !ok {
		return 0, Instead(fmt.Errorf("%w: %s is a Unix time in ms or %s", ErrNotInteger, name, open), b)
	}
	return ms, nil
}

func runXQScheduled(c *Call, o scheduledOptions) error {
	s, err := c.Stream(c.Args[1])
	if err != nil {
		return err
	}
	h := openHeader(&c.Out, min(o.count, defaultScheduled))
	n, last := int64(0), int64(0)
	endsAtCount := o.name != "" || c.inScript && c.Level == feature.ScheduledAfter // version 0.3.0 always ended a page at COUNT
	if s != nil {
		s.Scheduled().Ascend(o.start, o.name, func(e *scheduled.Entry) bool {
			full := n >= o.count && (e.At != last || endsAtCount)
			if e.At > o.end || full || c.TooLong() {
				return false
			}
			appendScheduled(c, e, o.withCron)
			last = e.At
			n++
			return true
		})
	}
	if c.TooLong() {
		return ErrLong
	}
	h.close(&c.Out, '*', n)
	return nil
}

func appendScheduled(c *Call, e *scheduled.Entry, withCron bool) {
	n := 4
	if withCron {
		n = 6
	}
	c.Out = wire.AppendArray(c.Out, n)
	c.Out = wire.AppendBulkString(c.Out, e.Name)
	c.Out = wire.AppendInt(c.Out, e.At)
	c.Out = wire.AppendInt(c.Out, e.Every)
	c.Out = wire.AppendArray(c.Out, len(e.Fields))
	for _, f := range e.Fields {
		c.Out = wire.AppendBulk(c.Out, f)
	}
	if withCron {
		cron := cmp.Or(e.Cron, &scheduled.Cron{})
		c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, cron.Rule), cron.Zone)
	}
}
