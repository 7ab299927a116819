package topics

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// probe asks each partition of an XREADGROUP whether it has entries. A probe that blocks is served in the log entry that adds the next
// entry. All of its parts share a replication.Turn, so only one can deliver, and those of a silent partition can be abandoned.
type probe struct {
	*groupRead
	patience time.Duration // for the answers, once no part blocks any more

	shares   []share
	parts    []*part  // for each share; nil if it was not probed
	answered chan int // indexes of parts; has room for all
	slow     []bool   // the partition was slow before
	heard    []bool
	open     int // parts that were sent and have not answered
	awaited  int // those of them whose partitions were not slow
	err      error

	ready     []share // the shares that have entries
	silent    int     // the number of shares about which nothing is known
	delivered bool
}

func (p *probe) run(block bool) error {
	c, turn := p.call, new(replication.Turn)
	sent := p.prepare(block, turn)
	if block {
		c.router.blocked.Store(c, nil)
		defer c.router.blocked.Delete(c)
	}
	if err := c.submit(sent...); err != nil {
		return err
	}
	if block {
		var recheck <-chan time.Time
		if !p.Block || p.awaited < len(p.shares) {
			recheck = time.After(p.patience)
		}
		p.receive(recheck)
		c.cancelAll(sent)
	}
	const periods = 4 // a stall of this process uses up only one of them, and so is not blamed on the partitions
	for i := 0; i < periods && p.awaited > 0 && !p.delivered; i++ {
		late := time.After(p.patience / periods)
		for p.awaited > 0 && !p.delivered && p.receive(late) {
		}
	}
	if p.open > 0 && !p.delivered {
		revoked := make(chan time.Time)
		turn.Revoke(func() { close(revoked) })
		for p.open > 0 && !p.delivered && p.receive(revoked) {
		}
	}
	if !p.delivered {
		p.conclude()
	}
	return p.err
}

// prepare returns the parts to send.
func (p *probe) prepare(block bool, turn *replication.Turn) (sent []*part) {
	health := &p.call.router.health
	p.shares = p.groupRead.shares()
	n := len(p.shares)
	p.parts, p.answered, p.heard, p.slow = make([]*part, n), make(chan int, n), make([]bool, n), make([]bool, n)
	for i, s := range p.shares {
		p.slow[i] = health.isSlow(s.Partition)
		if !health.mayProbe(s.Partition) {
			continue
		}
		one := p.requestFor(s, p.room(s.source), block && !p.slow[i])
		one.req.Kind, one.req.Turn = replication.Ask, turn
		one.done = func(one *part) {
			health.set(s.Partition, causeOf(one.err) == unavailable)
			p.answered <- i
		}
		p.parts[i], sent = one, append(sent, one)
		p.open++
		if !p.slow[i] {
			p.awaited++
		}
	}
	return sent
}

// receive processes one answer. It returns false if stop is ready first.
func (p *probe) receive(stop <-chan time.Time) bool {
	var i int
	select {
	case i = <-p.answered:
	case <-stop:
		return false
	case <-p.call.router.stopped:
		p.err = errGone
		return false
	}
	p.open--
	if !p.slow[i] {
		p.awaited--
	}
	one := p.parts[i]
	p.heard[i] = causeOf(one.err) != unavailable
	switch {
	case one.err == nil && !one.reply.IsNull():
		p.shares[i].entries = append(p.shares[i].entries, deliveryOf(one).Entries...)
		p.delivered = true
	case one.err != nil && commands.IsError(one.err.reply) && (!isFatal(p.err) || one.err.outcome == replication.Uncertain):
		p.err = one.err
	}
	return true
}

func (p *probe) conclude() {
	for i, s := range p.shares {
		switch {
		case !p.heard[i]:
			p.silent++
			if !p.slow[i] {
				p.call.router.health.set(s.Partition, true)
			}
		case p.parts[i].err != nil && p.parts[i].err.outcome == replication.WouldChange:
			p.ready = append(p.ready, s)
		}
	}
}

// timedOut returns the error of a read that has waited too long for its partitions. err is the latest error of a partition, or nil.
func (p *probe) timedOut(err error) error {
	leaderless := slices.ContainsFunc(p.shares, func(s share) bool { return !p.call.router.hasLeader(s.Partition) })
	if !leaderless && causeOf(err) == unavailable {
		return err
	}
	return newFailure(replication.NotRun, replication.ReplyTimedOut(!leaderless))
}
