package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.NACK key group consumer <SILENT | FAIL | FATAL> IDS numids id [id ...] [DELAY ms] [ERROR text] [DEADID id]: releases
// entries that this consumer has in flight.
var xqNack = Parsed(Command{
	Name:    "xq.nack",
	Syntax:  "XQ.NACK key group consumer <SILENT | FAIL | FATAL> IDS numids id [id ...] [DELAY milliseconds] [ERROR text] [DEADID id]",
	Summary: "Releases entries that a consumer could not process, for immediate or delayed redelivery.",
	Differences: "FAIL counts as a delivery attempt, SILENT does not, and FATAL prevents further attempts. `DELAY` is at most 30 days. " +
		"Returns a number per ID: 1 if the entry was released or parked, 2 if it was dead-lettered, or -1 if this consumer does not own it " +
		"(the entry is unchanged). `DEADID`, with FATAL and one job of a work queue, names a dead letter that the worker has added itself: the " +
		"job becomes `dead` without another one. The server does not verify that ID.",
	Since: "0.2.0", Group: "queue", Complexity: "O(log N) for each ID, with N being the number of entries in the PEL of the consumer group.",
	Level: 2,
	Arguments: []Argument{
		KeyArgument, groupArgument, consumerArgument, nackModeArgument, idsArgument,
		{Name: "delay", Type: "integer", Token: "DELAY", Optional: true},
		{Name: "text", Type: "string", Token: "ERROR", Optional: true},
		{Name: "dead-id", Type: "string", Token: "DEADID", Optional: true, Since: "0.6.0"},
	},
	History: [][2]string{{"0.6.0", "Added the `DEADID` option."}},
	Forms:   []Form{{Name: "XQ.NACK with DEADID", Level: feature.JobRecords, Is: hasDeadID}},
	FormerCheck: func(c *Call, args [][]byte) error {
		if c.BelowLevel(feature.JobRecords) && hasDeadID(args) {
			return ErrSyntax
		}
		return nil
	},
	Arity: -8, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "update"),
	Class:    Log,
	Prefetch: prefetchXQNack,
	Shorten:  shortenError,
}, parseXQNack, runXQNack, func(c *Call, o xqNackOptions) bool { return ownsNone(c, o.ids) })

// xqNackOptions are XQ.NACK's arguments.
type xqNackOptions struct {
	nackOptions
	delay  int64 // negative to derive it from the mode
	text   string
	textAt int // the index of text in the arguments

	hasDeadID bool
	deadID    streams.ID
}

func hasDeadID(args [][]byte) bool {
	if len(args) < 8 {
		return false
	}
	o, _ := parseXQNack(args)
	return o.hasDeadID
}

func parseXQNack(args [][]byte) (o xqNackOptions, err error) {
	o.retryCount, o.delay = -1, -1
	if o.mode, err = parseNackMode(args[4]); err != nil {
		return o, Instead(err, args[4])
	}
	for i := 5; i < len(args); {
		switch {
		case EqualFold(args[i], "ids"):
			n, err := o.parseIDs(args[i:])
			if err != nil {
				return o, err
			}
			i += n
			continue
		case i+1 == len(args):
			return o, ErrSyntax
		case EqualFold(args[i], "delay"):
			o.delay, err = ParseInteger(args[i+1])
			if err != nil || o.delay < 0 || o.delay > queueopts.MaxWait {
				return o, OutOfRange("DELAY", args[i+1], 0, queueopts.MaxWait)
			}
		case EqualFold(args[i], "error"):
			o.text, o.textAt = string(args[i+1]), i+1
		case EqualFold(args[i], "deadid"):
			o.hasDeadID = true
			o.deadID, err = parseID(args[i+1])
			if err != nil {
				return o, err
			}
		default:
			return o, ErrSyntax
		}
		i += 2
	}
	if o.ids == nil {
		return o, errNackNoIDs
	}
	if o.hasDeadID && (o.mode != nackFatal || len(o.ids) > 1) {
		return o, errors.New("ERR DEADID needs FATAL and exactly one ID")
	}
	return o, checkIDs(o.ids)
}

// parseIDs parses IDS numids id [id ...], and returns the number of arguments consumed.
func (o *nackOptions) parseIDs(args [][]byte) (n int, err error) {
	n, err = o.parseOption(args)
	if err == errNackNumIDs {
		err = Instead(err, args[1])
	}
	return n, err
}

func runXQNack(c *Call, o xqNackOptions) error {
	k, q, err := groupOfOwner(c)
	if err != nil {
		return err
	}
	if o.hasDeadID && !q.Policy().Queue() {
		return errNotQueue
	}
	eachOwned(c, q, o.ids, func(p groups.Pending) int64 {
		r := release{mode: o.mode, count: o.count(p.Count), delay: o.delay, text: o.text}
		if !o.hasDeadID || q.Aborted(p.ID) {
			return releaseEntry(c, q, p, r)
		}
		recordFailure(c, q.Group, p, r)
		q.Rules().AbandonBatch(p)
		q.isReleased = true // the entry may have held back others
		return finishDead(c, q, p, o.deadID)
	})
	if q.isReleased || q.Room() > 0 && q.Policy().MaxInFlight > 0 {
		c.SignalKey(k, c.Args[1])
	}
	return nil
}

// owned returns the pending entry with that ID if the consumer has it in flight.
func owned(g *groups.Group, consumer, id []byte) (p groups.Pending, ok bool) {
	owner, ok := g.Consumer(consumer)
	if !ok {
		return p, false
	}
	at, _ := streams.ParseID(id, 0)
	p, ok = g.Get(at)
	return p, ok && p.Owner == owner
}

// eachOwned calls fn for each of the given entries that the calling consumer has in flight, and appends the results to the reply.
func eachOwned(c *Call, q *queueGroup, ids [][]byte, fn func(groups.Pending) int64) {
	c.Out = wire.AppendArray(c.Out, len(ids))
	for _, id := range ids {
		p, ok := owned(q.Group, c.Args[3], id)
		if !ok || !c.Applying {
			c.Out = wire.AppendInt(c.Out, notOwned)
			continue
		}
		q.Touch(p.Owner, c.Now)
		q.Rules().Renew(p.Owner, c.Now)
		c.Out = wire.AppendInt(c.Out, fn(p))
	}
}
