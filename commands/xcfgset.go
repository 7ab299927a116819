package commands

import (
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/resp/wire"
)

// XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]: sets how many deduplication IDs (XADD IDMP) the stream retains, and for
// how long. Changing a limit clears all retained IDs.
// https://redis.io/docs/latest/commands/xcfgset/
var xcfgset = Command{
	Name:    "xcfgset",
	Syntax:  "XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
	Summary: "Sets how many idempotent IDs a stream keeps per producer, and for how long.",
	Since:   "8.6.0", Group: "stream", Complexity: "O(1)",
	Differences: "Allows [higher values](../reference/limits.md#streams-and-work-queues) of `IDMP-DURATION` and `IDMP-MAXSIZE` than Redis. " +
		"See [memory cost](../reference/settings.md#stream-idmp-maxsize).",
	Arguments: []Argument{
		KeyArgument,
		{Name: "duration", Type: "integer", Token: "IDMP-DURATION", Optional: true},
		{Name: "maxsize", Type: "integer", Token: "IDMP-MAXSIZE", Optional: true},
	},
	Arity: -2, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
	Run:   runXCfgSet,
	Quiet: quietXCfgSet,
}

// parseLimits parses the options. A limit that is not given keeps its current value.
func parseLimits(args [][]byte, now idmp.Limits) (limits idmp.Limits, err error) {
	limits = now
	var duration, maxSize bool
	for i := 2; i < len(args); i += 2 {
		switch {
		case i+1 == len(args):
			return now, ErrSyntax
		case EqualFold(args[i], "idmp-duration"):
			if duration {
				return now, errConfigDurationTwice
			}
			duration = true
			limits.Duration, err = parseLimit(args[i+1], idmp.MaxDuration, errConfigDuration)
		case EqualFold(args[i], "idmp-maxsize"):
			if maxSize {
				return now, errConfigMaxSizeTwice
			}
			maxSize = true
			limits.MaxSize, err = parseLimit(args[i+1], idmp.MaxMaxSize, errConfigMaxSize)
		default:
			return now, ErrSyntax
		}
		if err != nil {
			return now, err
		}
	}
	if !duration && !maxSize {
		return now, errConfigNothing
	}
	return limits, nil
}

func parseLimit(arg []byte, limit int64, outside error) (int, error) {
	n, err := ParseInteger(arg)
	if err != nil {
		return 0, err
	}
	if n < 1 || n > limit {
		return 0, outside
	}
	return int(n), nil
}

func runXCfgSet(c *Call) error {
	_, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	if s == nil {
		return ErrNoSuchKey
	}
	limits, err := parseLimits(c.Args, s.Producers().Limits())
	if err != nil {
		return err
	}
	if c.Applying {
		s.SetIDMP(limits)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// quietXCfgSet reports whether no limit would change.
func quietXCfgSet(c *Call) bool {
	s, known := c.quietStream(c.Args[1])
	if s == nil {
		return known
	}
	now := s.Producers().Limits()
	limits, err := parseLimits(c.Args, now)
	return err != nil || limits == now
}
