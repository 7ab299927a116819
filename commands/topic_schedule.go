package commands

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/resp/wire"
)

// The functions in this file let a router keep the name of a recurring entry unique across shards.

func (s *span) appendScheduled() error {
	c, name := s.c, string(s.c.Args[3])
	h := openHeader(&c.Out, unlimited)
	n := int64(0)
	for shard := range s.Each {
		e := s.index.Shard(shard).Scheduled().Get(name)
		if e == nil {
			continue
		}
		cron := cmp.Or(e.Cron, &scheduled.Cron{})
		c.Out = wire.AppendInt(wire.AppendArray(c.Out, 6), int64(shard))
		c.Out = wire.AppendInt(wire.AppendInt(c.Out, e.At), e.Every)
		c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, cron.Rule), cron.Zone)
		c.Out = wire.AppendBulk(c.Out, groups.TypeOf(e.Fields))
		n++
	}
	h.close(&c.Out, '*', n)
	return nil
}

// ParseRecurring reports whether XQ.SCHEDULE is valid and has CRON or EVERY, and whether it has NX.
func ParseRecurring(args [][]byte) (recurs, onlyNew bool) {
	options := args[:max(FindWord(args, 3, "*"), 0)]
	if FindWord(options, 3, "cron") < 0 && FindWord(options, 3, "every") < 0 {
		return false, false // without copying the fields
	}
	o, err := parseSchedule(args, 0)
	return err == nil && (o.Cron != nil || o.Every != 0), o.onlyNew
}

// InheritDue takes the prepared arguments of a valid XQ.SCHEDULE that replaces old, which is in another
// shard. It returns arguments with the due time that the entry would get in the shard of old.
func InheritDue(args [][]byte, old *scheduled.Entry) ([][]byte, error) {
	o, err := parseSchedule(args, 0)
	if err != nil || !o.keepsDueOf(old) {
		return args, err
	}
	due := strconv.FormatInt(old.At, 10)
	options := []string{"AT", due, "EVERY", strconv.FormatInt(o.Every, 10), "KEEPDUE"}
	if o.Cron != nil {
		options = []string{"CRON", o.Cron.Rule, "TZ", o.Cron.Zone, "FROM", due}
	}
	if o.onlyNew {
		options = append(options, "NX")
	}
	return prepareSchedule(slices.Concat(args[:3], ArgsOf(options), args[FindWord(args, 3, "*"):]), old.At)
}
