package routing

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// rounds is a command that consumes from keys in several partitions, as XREADGROUP and BLPOP do:
//
//  1. The first round probes all partitions, and changes nothing. So an error in one partition becomes the reply before another
//     partition has delivered anything. If the command may block, it blocks in the partitions that have no data. A part that is woken
//     delivers in the log entry that adds the new element. All parts share a Turn, so only one of them can do that.
//  2. In the second round, the partitions that have data deliver it: concurrently, or one at a time if the order matters. What was
//     delivered reaches the client even if another partition returns an error, which can only have arisen since the first round.
//  3. If other clients were faster and nothing is left, the first round starts again.
//
// Later commands of the same connection run after the reply (Request.Holds), so the connection's order is preserved although rounds
// are submitted late.
type rounds struct {
	router  *slotRouter
	r       *replication.Request
	of      *commands.Spread
	takes   commands.Rounds
	waiting *waitingSpreads
	keys    []commands.Key
	at      []keysAt // the keys grouped by partition, as of the latest probe
	blocks  bool
	until   time.Time // the blocking deadline; zero if there is none

	// These two fields are for the second round. They are owned by the goroutine that fills the last part of the current round.
	turns  []keysAt // partitions that deliver later, when the order matters
	taken  []answer
	probes int // how often the first round has begun; owned likewise

	mu        sync.Mutex // guards the fields below
	now       *round     // the current round
	gone      bool       // the client has closed its side: no round blocks any more
	unblocked bool       // CLIENT UNBLOCK has ended the wait: no further round begins
}

var _ way = (*rounds)(nil)

// routeInRounds prepares a command such as XREADGROUP or BLPOP whose keys are in several partitions. It first probes the partitions,
// and then consumes from those that have data.
func (r *slotRouter) routeInRounds(q *replication.Request, cmd *commands.Command, keys []commands.Key) error {
	takes, err := cmd.Spread.Rounds(cmd, q.Args, q.Proto)
	if err != nil {
		return err
	}
	s := &rounds{router: r, r: q, of: cmd.Spread, takes: takes, waiting: &r.waiting, keys: keys}
	var wait time.Duration
	wait, s.blocks = takes.Blocks()
	if wait > 0 {
		s.until = time.Now().Add(wait)
	}
	if q.Until != nil {
		s.until = *q.Until
		wait = s.left()
	}
	s.now = s.probe(wait)
	q.RouteState, q.Holds = s, true
	return nil
}

// probe returns the first round: requests that check each partition for data without consuming it, and block for up to wait.
func (ro *rounds) probe(wait time.Duration) *round {
	ro.probes++
	ro.at = ro.router.table.Load().byPartition(ro.router.sharding().Of(ro.r.DB), ro.r, ro.keys)
	return ro.ask(ro.at, ro.probed, wait)
}

func (ro *rounds) newRound(done func()) *round {
	r := newRound(ro.router, ro.r.To, done)
	r.whole = true
	return r
}

// returned reports whether any partition has returned its part unexecuted because slots have moved.
func returned(parts []answer) bool {
	return slices.ContainsFunc(parts, func(a answer) bool { return a.outcome == replication.Elsewhere })
}

func (ro *rounds) ask(list []keysAt, done func(), wait time.Duration) *round {
	r, turn := ro.newRound(done), new(replication.Turn)
	for _, k := range list {
		q := &r.add(*ro.r, k.at, k.keys).req
		q.Args, q.Kind, q.Turn = ro.takes.Probe(k.keys, wait), replication.Ask, turn
	}
	return r
}

// withoutWaits makes the parts of a round run as in a transaction, where nothing waits.
func withoutWaits(r *round) *round {
	for _, p := range r.parts {
		p.req.InExec = true
	}
	return r
}

// addTo implements way.
func (ro *rounds) addTo(b *bins) {
	if ro.blocks {
		ro.waiting.add(ro)
	}
	ro.now.addTo(b)
}

// probed is called when all partitions have reported whether they have data, or were unblocked. It replies, probes again, or starts to
// consume.
func (ro *rounds) probed() {
	var ready []keysAt
	answers := ro.now.answers()
	for i, a := range answers {
		if a.outcome == replication.WouldChange {
			ready = append(ready, ro.at[i])
		}
	}
	switch reply, o := ro.merged(answers); {
	case o == replication.Uncertain:
		ro.fill(o, reply) // report the uncertain outcome: a blocked part may have delivered entries that are lost, and probing again would hide that
	case commands.IsError(reply) && severalFailed(answers):
		ro.begin(withoutWaits(ro.ask(eachAlone(ro.at), ro.replyFirstError, 0)))
	case reply != nil:
		ro.fill(o, reply)
	case returned(answers) && !ro.ended():
		ro.begin(ro.probe(ro.left()))
	case len(ready) == 0 || ro.ended():
		ro.fillNothing()
	default:
		ro.taken, ro.turns = nil, nil
		if ro.takes.InTurn() {
			cut := inOrder
			if ro.takes.OneByOne() {
				cut = eachAlone
			}
			turns := cut(ready)
			ready, ro.turns = turns[:1], turns[1:]
		}
		ro.consume(ready) // cannot return false: nothing has been consumed yet, so no limit of the command is reached
	}
}

// severalFailed reports whether several parts have errors, so that it is not known which key's
// error comes first.
func severalFailed(parts []answer) bool {
	n := 0
	for _, p := range parts {
		if commands.IsError(p.Reply) {
			n++
		}
	}
	return n > 1
}

// replyFirstError is called after several partitions returned errors, and each key was then probed separately. It replies with the
// error of the first key that has one.
func (ro *rounds) replyFirstError() {
	for _, p := range ro.now.answers() {
		if commands.IsError(p.Reply) {
			ro.fill(p.outcome, p.Reply)
			return
		}
	}
	ro.begin(ro.probe(ro.left())) // no key fails any longer, so start over
}

// left returns the remaining blocking time: 0 for no limit, or one nanosecond if the deadline has passed.
func (ro *rounds) left() time.Duration {
	if ro.until.IsZero() {
		return 0
	}
	return max(time.Until(ro.until), 1)
}

// merged returns one reply with everything that was delivered. If nothing was, it returns an error with an uncertain outcome, or else
// the first error, or else nil.
func (ro *rounds) merged(parts []answer) (reply []byte, o replication.Outcome) {
	var some []commands.SpreadPart
	for _, p := range parts {
		switch {
		case p.outcome == replication.WouldChange || commands.IsNull(p.Reply):
		case !commands.IsError(p.Reply):
			some = append(some, p.SpreadPart)
		case reply == nil || p.outcome == replication.Uncertain:
			reply, o = p.Reply, p.outcome
		}
	}
	if len(some) > 0 {
		return ro.of.Merge(ro.r.Args, ro.r.Proto, some), replication.Ran
	}
	return reply, o
}

// consumeNext makes the next partition deliver its data. It returns false if there is none, or the command's limits, such as COUNT,
// are reached.
func (ro *rounds) consumeNext() bool {
	if len(ro.turns) == 0 || ro.ended() {
		return false
	}
	next := ro.turns[:1]
	ro.turns = ro.turns[1:]
	return ro.consume(next)
}

// consume submits the requests that make the listed partitions deliver their data. It returns false if the command's limits, such as
// COUNT, are reached.
func (ro *rounds) consume(list []keysAt) bool {
	r := ro.newRound(ro.consumed)
	for _, k := range list {
		args := ro.takes.Consume(k.keys)
		if args == nil {
			return false
		}
		// A command that could block runs as in a transaction. Another one may take several log entries, as XREADGROUP with a filter does.
		q := &r.add(*ro.r, k.at, k.keys).req
		cmd, _ := q.Op.(*commands.Command)
		q.Args, q.InExec = args, cmd.MayBlock == nil || cmd.MayBlock(args)
	}
	ro.begin(r)
	return true
}

// consumed is called when the partitions that consume has addressed have all replied.
func (ro *rounds) consumed() {
	answers := ro.now.answers()
	failed := returned(answers)
	for _, p := range answers {
		if p.outcome == replication.Elsewhere {
			continue
		}
		ro.takes.Consumed(p.Reply)
		failed = failed || commands.IsError(p.Reply)
		ro.taken = append(ro.taken, p)
	}
	if !failed && ro.consumeNext() {
		return
	}
	if reply, o := ro.merged(ro.taken); reply != nil {
		ro.fill(o, reply)
		return
	}
	if ro.ended() || !returned(answers) && (!ro.blocks || !ro.until.IsZero() && time.Now().After(ro.until)) {
		ro.fillNothing()
		return
	}
	ro.begin(ro.probe(ro.left()))
}

// begin submits a round of per-partition requests. If the client has disconnected or was unblocked, they do not block.
func (ro *rounds) begin(r *round) {
	ro.mu.Lock()
	ro.now = r
	gone := ro.gone || ro.unblocked
	ro.mu.Unlock()
	if gone {
		r.cancel()
	}
	r.submit()
}

func (ro *rounds) fill(o replication.Outcome, reply []byte) {
	if ro.blocks {
		ro.waiting.remove(ro)
	}
	ro.r.To.Fill(o, reply)
}

// fillNothing fills a null reply, or an empty one when the client is gone.
func (ro *rounds) fillNothing() {
	ro.mu.Lock()
	gone := ro.gone
	ro.mu.Unlock()
	if gone {
		ro.fill(replication.Dropped, nil)
	} else {
		ro.fill(replication.Ran, wire.AppendNullArray(nil, ro.r.Proto))
	}
}

// ended reports whether no further round may begin. What the first probe has found was there without a
// wait, so it is delivered even to a client that has closed its side, as in a single partition.
func (ro *rounds) ended() bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return ro.unblocked || (ro.gone && ro.probes > 1)
}

func (ro *rounds) current() *round {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return ro.now
}

// cancel implements way.
func (ro *rounds) cancel() {
	ro.mu.Lock()
	ro.gone = true
	r := ro.now
	ro.mu.Unlock()
	r.cancel()
}

// unblock implements way.
func (ro *rounds) unblock(withError bool, done func(bool)) {
	ro.current().unblock(withError, func(ended bool) {
		if ended {
			ro.mu.Lock()
			ro.unblocked = true
			ro.mu.Unlock()
		}
		done(ended)
	})
}

// waits implements way.
func (ro *rounds) waits() bool { return ro.current().waits() }

func (ro *rounds) waitingParts() int { return ro.current().waitingParts() }

// inOrder sorts the keys in argument order, and groups consecutive keys in the same partition.
func inOrder(list []keysAt) (runs []keysAt) {
	runs = eachAlone(list)
	n := 0
	for _, k := range runs {
		if n > 0 && runs[n-1].at == k.at {
			runs[n-1].keys = append(runs[n-1].keys, k.keys...)
		} else {
			runs[n] = k
			n++
		}
	}
	return runs[:n]
}

// eachAlone returns each key separately, in argument order.
func eachAlone(list []keysAt) (single []keysAt) {
	for _, k := range list {
		for i := range k.keys {
			single = append(single, keysAt{k.at, k.keys[i : i+1 : i+1]})
		}
	}
	slices.SortFunc(single, func(a, b keysAt) int { return cmp.Compare(a.keys[0], b.keys[0]) })
	return single
}
