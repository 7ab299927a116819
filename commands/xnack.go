package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XNACK key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT n] [FORCE]: releases pending entries, whichever consumer
// owns them. They stay pending without an owner, and any consumer may claim them at once.
// https://redis.io/docs/latest/commands/xnack/
var xnack = Command{
	Name:    "xnack",
	Syntax:  "XNACK key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
	Summary: "Releases pending entries of a consumer group for another consumer to claim, and returns the number released.",
	Since:   "8.8.0", Group: "stream",
	Complexity: "O(log N) for each ID, with N being the number of entries in the PEL of the consumer group.",
	Arguments: []Argument{
		KeyArgument, groupArgument,
		nackModeArgument,
		idsArgument,
		{Name: "count", Type: "integer", Token: "RETRYCOUNT", Optional: true},
		{Name: "force", Type: "pure-token", Token: "FORCE", Optional: true},
	},
	Arity: -7, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Prefetch: prefetchXNack,
	Run:      runXNack,
	Quiet:    quietXNack,
}

var nackModeArgument = Argument{Name: "mode", Type: "oneof", Args: []Argument{
	{Name: "silent", Type: "pure-token", Token: "SILENT"},
	{Name: "fail", Type: "pure-token", Token: "FAIL"},
	{Name: "fatal", Type: "pure-token", Token: "FATAL"},
}}

type nackMode uint8

const (
	nackSilent nackMode = iota // the delivery does not count
	nackFail                   // the delivery counts
	nackFatal                  // the delivery count is set to the maximum, because a retry would not help
)

// nackOptions are XNACK's arguments.
type nackOptions struct {
	mode       nackMode
	ids        [][]byte
	retryCount int64 // the delivery count to set; negative to derive it from the mode
	force      bool
}

func parseNackMode(b []byte) (nackMode, error) {
	switch {
	case EqualFold(b, "silent"):
		return nackSilent, nil
	case EqualFold(b, "fail"):
		return nackFail, nil
	case EqualFold(b, "fatal"):
		return nackFatal, nil
	}
	return 0, errNackMode
}

func parseNack(args [][]byte) (o nackOptions, err error) {
	o.retryCount = -1
	if o.mode, err = parseNackMode(args[3]); err != nil {
		return o, err
	}
	for i := 4; i < len(args); {
		n, err := o.parseOption(args[i:])
		if err != nil {
			return o, err
		}
		i += n
	}
	if o.ids == nil {
		return o, errNackNoIDs
	}
	return o, checkIDs(o.ids)
}

// parseOption parses the first option in args, and returns the number of arguments consumed.
func (o *nackOptions) parseOption(args [][]byte) (n int, err error) {
	switch {
	case EqualFold(args[0], "force"):
		o.force = true
		return 1, nil
	case len(args) == 1:
	case EqualFold(args[0], "ids"):
		count, ok := ParseInt(args[1])
		if !ok || count <= 0 {
			return 0, errNackNumIDs
		}
		if count > int64(len(args)-2) {
			return 0, errNackTooFewIDs
		}
		o.ids = args[2 : 2+count]
		return 2 + int(count), nil
	case EqualFold(args[0], "retrycount"):
		o.retryCount, err = ParseInteger(args[1])
		if err == nil && o.retryCount < 0 {
			err = errNackRetryCount
		}
		return 2, err
	}
	return 0, unrecognizedNackOption(args[0])
}

// count returns the delivery count of an entry after its release.
func (o *nackOptions) count(count int64) int64 {
	switch {
	case o.retryCount >= 0:
		return o.retryCount
	case o.mode == nackFatal:
		return math.MaxInt64
	case o.mode == nackSilent:
		return max(0, count-1)
	}
	return count
}

// pending returns the pending entry with that ID. With FORCE an entry of the stream that is not pending becomes pending.
// A parked entry cannot be released.
func (o *nackOptions) pending(s *keyspace.StreamValue, g *groups.Group, id streams.ID) (p groups.Pending, ok bool) {
	p, ok = g.Get(id)
	if !ok {
		p.ID, ok = id, o.force && s.Has(id)
	}
	return p, ok && !p.Parked()
}

func runXNack(c *Call) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	o, err := parseNack(c.Args)
	if err != nil {
		return err
	}
	released := int64(0)
	if c.Applying {
		q := newQueueGroup(s, g, c.Args[1], c.Args[2])
		for _, a := range o.ids {
			id, _ := streams.ParseID(a, 0)
			if p, ok := o.pending(s, g, id); ok {
				if _, pending := g.Get(id); !pending && groups.HasSubqueues(g) {
					p, _ = enterEntry(c, s, g, id)
				}
				closeJob(s, id)
				releaseEntry(c, q, p, release{mode: o.mode, count: o.count(p.Count), delay: -1})
				released++
			}
		}
	}
	if released > 0 {
		c.SignalKey(k, c.Args[1])
	}
	c.Out = wire.AppendInt(c.Out, released)
	return nil
}

func quietXNack(c *Call) bool {
	s, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	o, err := parseNack(c.Args)
	if err != nil {
		return true
	}
	for _, a := range o.ids {
		id, _ := streams.ParseID(a, 0)
		if _, ok := o.pending(s, g, id); ok {
			return false
		}
	}
	return true
}
