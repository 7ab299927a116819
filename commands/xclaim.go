package commands

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-ms] [RETRYCOUNT
// n] [FORCE] [JUSTID] [LASTID id]: makes another consumer the owner of pending entries.
// https://redis.io/docs/latest/commands/xclaim/
var xclaim = Command{
	Name:    "xclaim",
	Syntax:  "XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
	Summary: "Transfers pending entries to a consumer if they have been idle for at least min-idle-time.",
	Since:   "5.0.0", Group: "stream",
	Differences: differsInClaims,
	Complexity:  "O(log N) with N being the number of entries in the PEL of the consumer group.",
	Arguments: []Argument{
		KeyArgument, groupArgument, consumerArgument,
		{Name: "min-idle-time", Type: "string"},
		{Name: "id", Type: "string", Multiple: true},
		{Name: "ms", Type: "integer", Token: "IDLE", Optional: true},
		{Name: "unix-time-milliseconds", Type: "unix-time", Token: "TIME", Optional: true},
		{Name: "count", Type: "integer", Token: "RETRYCOUNT", Optional: true},
		{Name: "force", Type: "pure-token", Token: "FORCE", Optional: true},
		{Name: "justid", Type: "pure-token", Token: "JUSTID", Optional: true},
		{Name: "lastid", Type: "string", Token: "LASTID", Optional: true},
	},
	Arity: -6, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Tips:     []string{"nondeterministic_output"},
	Keys:     []KeySpec{{Flags: []string{"RW", "update"}, Begin: 1, Step: 1, Returns: claimsContents}},
	Class:    Log,
	stores:   consumerOfClaim,
	Prefetch: prefetchXClaim,
	Run:      runXClaim,
	Quiet:    quietXClaim,
}

const differsInClaims = "Without JUSTID, they return entries and therefore require read permission on the key."

// claimsContents reports whether XCLAIM or XAUTOCLAIM returns entries, not only their IDs.
func claimsContents(args [][]byte) bool {
	return !slices.ContainsFunc(args[5:], func(a []byte) bool { return EqualFold(a, "justid") })
}

// claimOptions are XCLAIM's arguments.
type claimOptions struct {
	minIdle    int64
	ids        [][]byte // all valid
	time       int64    // the delivery time to set, in Unix ms
	retryCount int64    // the delivery count to set; negative for the default behavior
	force      bool
	justID     bool
	lastID     streams.ID
}

// parseClaim parses XCLAIM's arguments. The options begin with the first argument that is
// not an ID.
func parseClaim(args [][]byte, now int64) (o claimOptions, err error) {
	minIdle, ok := ParseInt(args[4])
	if !ok {
		return o, errClaimMinIdle
	}
	o.minIdle, o.time, o.retryCount = max(0, minIdle), now, -1
	i := 5
	for i < len(args) {
		if _, ok := streams.ParseID(args[i], 0); !ok {
			break
		}
		i++
	}
	o.ids = args[5:i]
	for i < len(args) {
		n, err := o.parseOption(args[i:], now)
		if err != nil {
			return o, err
		}
		i += n
	}
	if o.time < 0 || o.time > now {
		// Clients use their own clocks, so replace an impossible time with the current time.
		o.time = now
	}
	return o, nil
}

// parseOption parses the first option in args, and returns the number of arguments consumed.
func (o *claimOptions) parseOption(args [][]byte, now int64) (n int, err error) {
	option, value := args[0], []byte(nil)
	if len(args) > 1 {
		value = args[1]
	}
	switch {
	case EqualFold(option, "force"):
		o.force = true
		return 1, nil
	case EqualFold(option, "justid"):
		o.justID = true
		return 1, nil
	case len(args) == 1:
		return 0, unrecognizedClaimOption(option)
	case EqualFold(option, "idle"):
		o.time, err = ParseIntOr(value, errClaimIdle)
		o.time = now - o.time
	case EqualFold(option, "time"):
		o.time, err = ParseIntOr(value, errClaimTime)
	case EqualFold(option, "retrycount"):
		o.retryCount, err = ParseIntOr(value, errClaimRetryCount)
	case EqualFold(option, "lastid"):
		o.lastID, err = parseID(value)
	default:
		return 0, unrecognizedClaimOption(option)
	}
	return 2, err
}

// advances reports whether LASTID moves the group. An ID among the entries of its sub-queues does not, because entries that were finished
// out of order would be delivered again.
func (o *claimOptions) advances(g *groups.Group) bool {
	return g.LastID().Less(o.lastID) && !g.Rules().Examined(o.lastID)
}

func runXClaim(c *Call) error {
	k, s, err := c.streamOrMiss(c.Args[1])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	o, err := parseClaim(c.Args, c.Now)
	if err != nil {
		return err
	}
	if s.Shard() != nil && !o.lastID.IsZero() {
		return errors.New("ERR LASTID is not supported on a topic: use XGROUP SETID")
	}
	if c.Applying && o.advances(g) {
		g.SetLastID(o.lastID)
	}
	consumer := seeConsumer(c, g, c.Args[1], c.Args[2], c.Args[3])
	h := openHeader(&c.Out, int64(len(o.ids)))
	n := int64(0)
	if c.Applying {
		n = claimEntries(c, s, g, &o, consumer)
	}
	if n > 0 && o.time < c.Now {
		c.SignalKey(k, c.Args[1]) // the backdated entry may become claimable sooner for a blocked command with CLAIM
	}
	h.close(&c.Out, '*', n)
	return nil
}

// claimEntries claims the entries in o one at a time, because an ID may be repeated. It returns the number of entries claimed and
// appended to the reply.
func claimEntries(c *Call, s *keyspace.StreamValue, g *groups.Group, o *claimOptions, consumer groups.ConsumerID) (n int64) {
	q := newQueueGroup(s, g, c.Args[1], c.Args[2])
	q.find.onlyIDs = o.justID
	for _, b := range o.ids {
		id, _ := streams.ParseID(b, 0)
		if s.Lost(id, streams.PackEntries) {
			continue
		}
		cur := q.find.find(id)
		if cur == nil {
			// The entry is no longer in the stream, so no consumer can process it.
			if !mayStillRun(c, g, id) && g.Ack(id) {
				refsDropped(c, c.Args[1], s)
			}
			continue
		}
		p, ok := claimable(c, s, g, id, o)
		if !ok || o.retries(c, g) && !admitRetry(c, q, p, consumer) {
			continue
		}
		if p.Parked() {
			p.Count = 0 // as after a redrive
		}
		count := int64(incrementCount)
		switch {
		case o.retryCount >= 0:
			count = o.retryCount
		case o.justID:
			count = p.Count
		}
		if o.justID {
			assignEntry(c, g, p, consumer, o.time, count)
		} else {
			deliverEntry(c, g, p, consumer, o.time, count)
		}
		appendClaimed(c, cur, o.justID)
		n++
	}
	if n > 0 {
		g.SetActive(consumer, c.Now)
	}
	if q.isReleased {
		c.Signal(c.Args[1])
	}
	return n
}

// retries reports whether the command is a worker's retry in a queue, and not a heartbeat or an
// operator's override.
func (o *claimOptions) retries(c *Call, g *groups.Group) bool {
	return c.Level >= feature.QueueClaims && g.Policy().Queue() && o.minIdle > 0 && !o.force && !o.justID
}

// admitRetry treats a pending entry as if ACKWAIT had passed. It returns false if the entry must wait
// for an earlier one, is parked, or has reached the delivery limit.
func admitRetry(c *Call, q *queueGroup, p groups.Pending, consumer groups.ConsumerID) bool {
	if !mayRetry(c, q.s, q.Group, p, consumer) {
		return false
	}
	inFlight := q.InFlight()
	q.Rules().AbandonRead(p)
	q.isReleased = q.isReleased || q.InFlight() < inFlight
	if q.Policy().UsedUp(p.Count) {
		q.isReleased = true
		deadLetterEntry(c, q, p, release{count: p.Count})
		return false
	}
	q.Rules().Reclaimed(p.ID)
	return true
}

func mayRetry(c *Call, s *keyspace.StreamValue, g *groups.Group, p groups.Pending, consumer groups.ConsumerID) bool {
	if p.Parked() || !g.Rules().InOrder(p, consumer) || followsOtherShards(c, s, g) {
		return false
	}
	// A retry releases the rest of the batch, in which an aborted job may still block the value.
	return !g.Rules().AnyFollower(p, func(id streams.ID) bool { return mayStillRun(c, g, id) })
}

// claimable returns the pending entry and whether XCLAIM may claim it. With FORCE, an entry that is not pending becomes pending with a
// delivery count of 1, which the claim then increments, as in Redis. An entry that is blocked by ORDERBY cannot be claimed.
func claimable(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID, o *claimOptions) (p groups.Pending, ok bool) {
	p, pending := g.Get(id)
	if !pending {
		if !o.force {
			return p, false
		}
		closeJob(s, id)
		p = (groups.Pending{ID: id})
		if groups.HasSubqueues(g) {
			p, _ = enterEntry(c, s, g, id)
		}
		p.Count = 1
		return p, !p.Waits()
	}
	return p, p.Claimable(c.Now, o.minIdle) && !p.Waits()
}

// appendClaimed appends the current entry of the cursor, or only its ID.
func appendClaimed(c *Call, cur *streams.Cursor, justID bool) {
	if justID {
		c.Out = appendID(c.Out, cur.ID())
		return
	}
	c.appendEntry(cur)
}

// quietXClaim reports whether the command is a no-op: the consumer exists and there is nothing to claim, or the command will fail.
func quietXClaim(c *Call) bool {
	s, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	o, err := parseClaim(c.Args, c.Now)
	if err != nil {
		return true
	}
	consumer, ok := g.Consumer(c.Args[3])
	if !ok || o.advances(g) {
		return false
	}
	for _, b := range o.ids {
		id, _ := streams.ParseID(b, 0)
		p, pending := g.Get(id)
		switch {
		case mayStillRun(c, g, id):
		case !pending && o.force && s.Has(id), pending && !s.Has(id):
			return false
		case !pending || !p.Claimable(c.Now, o.minIdle) || p.Waits():
		case !o.retries(c, g) || mayRetry(c, s, g, p, consumer):
			return false
		}
	}
	return true
}
