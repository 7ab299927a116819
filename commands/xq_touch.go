package commands

import (
	"cmp"
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// XQ.TOUCH key group consumer IDS numids id [id ...] [PROGRESS text | ERROR text]: extends the acknowledgment deadline of a consumer's entries.
var xqTouch = Parsed(Command{
	Name: "xq.touch", Syntax: "XQ.TOUCH key group consumer IDS numids id [id ...] [PROGRESS text | ERROR text]",
	Summary: "Resets the acknowledgment timeout of entries that a consumer is still processing, to prevent their redelivery.",
	Differences: "Returns a number per ID: 1 on success, or -1 if this consumer does not own the entry or the job was cancelled (the entry is " +
		"unchanged). `PROGRESS` sets the progress of one job in a work queue. `ERROR` sets its error and clears its progress, for a worker " +
		"that retries the job without releasing it.",
	Since: "0.2.0", Group: "queue", Complexity: "O(log N) for each ID, with N being the number of entries in the PEL of the consumer group.",
	Level: 2,
	Arguments: []Argument{KeyArgument, groupArgument, consumerArgument, idsArgument, {Name: "report", Type: "oneof", Optional: true, Since: "0.6.0", Args: []Argument{
		{Name: "progress", Type: "string", Token: "PROGRESS"}, {Name: "error", Type: "string", Token: "ERROR"},
	}}},
	History: [][2]string{{"0.6.0", "Added the `PROGRESS` and `ERROR` options."}},
	Forms: []Form{
		{Name: "XQ.TOUCH with PROGRESS", Level: feature.JobRecords, Is: hasProgress},
		{Name: "XQ.TOUCH with ERROR", Level: feature.JobRecords, Is: hasTouchError},
	},
	FormerCheck: func(c *Call, args [][]byte) (err error) {
		if c.BelowLevel(feature.JobRecords) {
			_, err = parseTouchedIDs(args)
		}
		return err
	},
	Arity: -7, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:    OneKey(1, "RW", "update"),
	Class:   Log,
	Shorten: shortenTouchError,
}, parseTouch, runXQTouch, ownsNone)

func hasProgress(args [][]byte) bool {
	return len(args) >= 9 && EqualFold(args[len(args)-2], "progress")
}

func hasTouchError(args [][]byte) bool {
	return len(args) >= 9 && EqualFold(args[len(args)-2], "error")
}

func parseTouch(args [][]byte) ([][]byte, error) {
	if !hasProgress(args) && !hasTouchError(args) {
		return parseTouchedIDs(args)
	}
	ids, err := parseTouchedIDs(args[:len(args)-2])
	if err == nil && len(ids) > 1 {
		return nil, errors.New("ERR PROGRESS and ERROR need exactly one ID")
	}
	if hasTouchError(args) {
		return ids, err
	}
	return ids, cmp.Or(err, checkLength("progress", args[len(args)-1], maxProgress))
}

func parseTouchedIDs(args [][]byte) (ids [][]byte, err error) {
	var o nackOptions
	n := 0
	if EqualFold(args[4], "ids") {
		n, err = o.parseIDs(args[4:])
	}
	if err == nil && 4+n != len(args) {
		err = ErrSyntax
	}
	if err != nil {
		return nil, err
	}
	return o.ids, checkIDs(o.ids)
}

func runXQTouch(c *Call, ids [][]byte) error {
	_, q, err := groupOfOwner(c)
	if err != nil {
		return err
	}
	progress, failed := hasProgress(c.Args), hasTouchError(c.Args)
	if (progress || failed) && !q.Policy().Queue() {
		return errNotQueue
	}
	eachOwned(c, q, ids, func(p groups.Pending) int64 {
		if q.Aborted(p.ID) {
			return notOwned
		}
		if progress {
			q.RecordProgress(p.ID, string(c.Args[len(c.Args)-1]))
		}
		if !failed {
			groups.Heartbeat(q.Group, p, c.Now)
			return 1
		}
		recordFailure(c, q.Group, p, release{mode: nackFail, text: string(c.Args[len(c.Args)-1])})
		q.ClearProgress(p.ID)
		p.Time = c.Now
		q.Put(p)
		return 1
	})
	return nil
}

// groupOfOwner looks up the key and the group that the first two arguments name.
func groupOfOwner(c *Call) (*keyspace.Key, *queueGroup, error) {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return nil, nil, err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		return nil, nil, noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	return k, newQueueGroup(s, g, c.Args[1], c.Args[2]), nil
}

// ownsNone implements Command.Quiet for XQ.TOUCH and XQ.NACK. It reports whether the consumer owns none of the entries.
func ownsNone(c *Call, ids [][]byte) bool {
	_, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	for _, id := range ids {
		if _, ok := owned(g, c.Args[3], id); ok {
			return false
		}
	}
	return true
}
