package replication

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/entry"
)

// MaxEntryBytes is the free space that a partition requires in its log before it accepts any write.
const MaxEntryBytes = maxEntryBytes

// Bounds for an entry and for a batch. A request larger than maxEntryBytes gets a batch of its own.
const (
	maxEntryBytes    = 1 << 20
	maxEntryRequests = 4096
)

// proposer batches the queued requests and proposes them. A leader puts the batches into its log entries, together with those of other
// nodes. A follower forwards them to the leader. The proposer is a goroutine, and owns all fields unless noted otherwise.
type proposer struct {
	giveUp      time.Duration                        // Options.GiveUp
	readOnly    func() error                         // Partition.readOnly
	loads       func() bool                          // Options.Loads
	follows     *atomic.Bool                         // Partition.follows
	tooLarge    func(bytes int64) error              // Options.TooLarge
	maxGrowth   func() int64                         // Options.MaxGrowth
	restrict    func(*Request, int64) error          // Options.Restrict
	send        func(to uint64, body ...[]byte) bool // Options.Send
	preamble    func() [][]byte                      // Options.Preamble
	flush       func()
	queue       *queue
	outbox      *outbox
	readIndexer *readIndexer
	reader      *reader
	maintenance *maintenance
	waits       *waits
	state       *state
	group       *group
	term        *term
	space       *logSpace
	transfer    *transfer
	round       *RoundMember
	early       func(*batch) // applier.applyEarly

	forwarded     atomic.Uint64 // requests forwarded to the leader, excluding resends
	forwardWindow forwardWindow // safe for concurrent use

	stuck  atomic.Bool  // requests currently cannot be sent to any leader
	freed  syncx.Signal // the in-flight window may have space again
	window window       // safe for concurrent use

	// reqs are the requests taken from the queue. Those from index first on are not in a batch yet.
	reqs     []*Request
	first    int
	skipped  bool       // the last refill left the queue untouched, because reqs was not consumed yet
	deferred bool       // reqs waits for the previous entry to be stored
	woken    []*Request // retries of blocked requests
	internal []*Request
	holds    holds
	wakes    []blocking.Wake
	decoded  []*Request // a buffer for the commands of a run
	stops    uint64     // the number of process stalls that were recorded in the log
	notes    notifier   // notifications caused by reads and other unlogged requests
	buf      []byte     // for a batch that is being sent
}

func (p *proposer) free() { p.freed.Notify() }

// stored implements raftshim.Options.Stored.
func (p *proposer) stored(took, roundTrip time.Duration) {
	if p.window.stored(took, roundTrip) {
		p.wake()
	}
}

// wake makes the proposer recheck its requests, although none was submitted.
func (p *proposer) wake() {
	p.free()
	p.queue.poke()
}

// propose is the proposer's goroutine.
func (p *proposer) propose(ctx context.Context) error {
	for {
		var freed syncx.Signal
		if p.hasWork() { // it may wait for a batch that could not be resent, but is applied anyway
			freed = p.freed
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.queue.bell.rung:
		case <-freed:
		}
		for more := true; more; {
			for p.full() && !p.stuck.Load() {
				select {
				case <-ctx.Done():
					return nil
				case <-p.freed:
				}
			}
			more = p.proposeNext()
		}
		p.finishRound()
	}
}

// finishRound ends this partition's part in the node's round if none of its batches is in flight or deferred.
// The apply goroutine also calls it.
func (p *proposer) finishRound() {
	if n, _ := p.outbox.length(); n == 0 && !p.window.isAwaited() {
		p.round.Finish()
	}
}

// full reports whether the in-flight window is full.
func (p *proposer) full() bool {
	if p.term.leads.Load() {
		return p.transfer.held.Load() || p.term.full(p.window.extra())
	}
	n, sent := p.outbox.length()
	return sent && p.forwardWindow.full(n, p.outbox.bytes())
}

// proposeNext proposes or forwards the next requests. It returns false if nothing can be sent now.
func (p *proposer) proposeNext() bool {
	p.prepare()
	if p.stuck.Load() {
		p.refuseStuck()
	}
	pass := p.outbox.currentPass()
	switch leader, _, known := p.term.current(); {
	case p.term.leads.Load():
		return p.proposeEntry(pass)
	case known && leader != p.group.self:
		return p.forward(leader, pass)
	}
	return false
}

// prepare dequeues the submitted requests, and answers those at the head that need not be logged.
func (p *proposer) prepare() {
	p.refill()
	if err := p.readOnly(); err != nil {
		p.dropHolds()
		p.refuseChanges(err)
	}
	if p.follows.Load() {
		p.answerRest()
		return
	}
	p.refuseGrowth()
	p.holdHead()
	if p.term.alone.Load() && p.readIndexer.empty() {
		p.answerHead()
	} else {
		p.askHead()
	}
	p.refuseTooLarge()
}

// proposeEntry builds an entry and passes it to Raft. It builds none during a leadership transfer.
func (p *proposer) proposeEntry(pass uint64) bool {
	p.deferred = (p.hasWork() || p.term.waiting() > 0) && p.window.await()
	if p.deferred || !p.transfer.beginProposal() {
		return false
	}
	defer p.transfer.endProposal()
	now, stalled := p.time()
	if stalled {
		p.enqueue(entry.AppendHeader(nil, p.state.level.next(), 0))
	}
	b := p.makeEntry(nil, pass, now)
	if b == nil {
		return false
	}
	p.term.proposed()
	p.window.proposed()
	p.enqueue(b)
	return true
}

// enqueue passes an entry to Raft. While Raft is blocked by a stalled disk, it rejects the requests that time out.
//
// It does not wait for Raft's result. Only the log decides the entry's outcome: Raft also reports "leadership lost" for
// entries that this node may still apply, and a failed write for entries that the followers already have.
func (p *proposer) enqueue(data []byte) {
	for {
		f := p.group.raft.ApplyLog(raft.Log{Data: data}, enqueueWithin)
		if broken.Is(broken.EarlyEntryRejected) && f.Error() != nil {
			p.takeBack()
			p.refuse(errNoSpace)
		}
		if !failedAtOnce(f) || f.Error() != raft.ErrEnqueueTimeout {
			return
		}
		if p.stuck.Load() {
			p.prepare()
			p.refuseStuck()
		}
	}
}

// enqueueWithin is how often enqueue checks the queued requests.
const enqueueWithin = 100 * time.Millisecond

// time returns the timestamp for the next entry. stalled is true once after each process stall, and means that an empty entry must be
// logged first.
func (p *proposer) time() (now clockReading, stalled bool) {
	now = p.state.clock.reading()
	stops := p.state.clock.Stops()
	stalled = stops != p.stops && p.state.level.applied.Load() >= feature.StallRecords
	p.stops = stops
	return now, stalled
}

// makeEntry builds an entry from three parts: this node's earlier batches that may have been lost, a new batch of the queued requests,
// and the batches of other nodes. It reuses b if b is large enough. It returns nil if there is nothing to log.
func (p *proposer) makeEntry(b []byte, pass uint64, now clockReading) []byte {
	var again [][]byte
	bytes := int64(0)
	p.buf = p.outbox.unsent(p.buf, pass, time.Now().Add(-p.giveUp), func(encoded []byte) bool {
		if bytes > 0 && bytes+int64(len(encoded)) > maxEntryBytes {
			return false
		}
		bytes += int64(len(encoded)) + 4
		again = append(again, append([]byte(nil), encoded...))
		return true
	})
	size := entry.HeaderSize + int(bytes)
	var own *batch
	if _, sent := p.outbox.length(); sent && p.hasWork() {
		if err := p.space.refusal(p.nextSize() + p.readIndexer.changing.Load() + bytes); err != nil {
			p.refuse(err)
		} else {
			own = p.nextBatch()
			bytes += own.bytes
			size += own.encodedSize()
		}
	}
	others, othersBytes := p.fetch(maxEntryBytes - bytes)
	if len(again) == 0 && own == nil && len(others) == 0 {
		return nil
	}
	size += int(othersBytes)
	if cap(b) < size {
		b = make([]byte, 0, size)
	}
	b = entry.AppendSteppedHeader(b, p.state.level.next(), now.ms, now.steps)
	for _, encoded := range again {
		b = entry.AppendEncoded(b, encoded)
	}
	if own != nil {
		b = p.outbox.propose(b, own, time.Now(), pass)
		if broken.Is(broken.ReplyBeforeCommit) {
			p.early(own)
		}
	}
	for _, encoded := range others {
		b = entry.AppendEncoded(b, encoded)
	}
	return b
}

// fetch dequeues the batches that other nodes have forwarded. If the log has no space for them, it drops them, and their origins
// resend them.
func (p *proposer) fetch(limit int64) ([][]byte, int64) {
	waiting := p.term.waiting()
	if waiting == 0 {
		return nil, 0
	}
	if p.space.refusal(waiting) != nil {
		p.term.refuseInbox()
		return nil, 0
	}
	return p.term.fetch(limit)
}

// forward sends batches to the leader.
func (p *proposer) forward(leader, pass uint64) bool {
	send := func(encoded []byte) bool {
		return p.send != nil && p.send(leader, []byte{msgBatch}, encoded)
	}
	p.buf = p.outbox.unsent(p.buf, pass, time.Now().Add(-p.giveUp), send)
	n, sent := p.outbox.length()
	if !sent || !p.hasWork() {
		return false
	}
	if p.forwardWindow.full(n, p.outbox.bytes()) {
		return true // propose then waits until one of them is applied
	}
	if err := p.space.refusal(p.nextSize() + p.readIndexer.changing.Load()); err != nil {
		p.refuse(err)
		return false
	}
	own := p.nextBatch()
	p.forwarded.Add(uint64(Count(own.reqs)))
	p.outbox.add(own, time.Now())
	p.buf = p.outbox.unsent(p.buf, pass, time.Now().Add(-p.giveUp), send)
	if cap(p.buf) > 4*maxEntryBytes {
		p.buf = nil
	}
	return true
}

// commandName returns the name of a request's command for log messages, which never include arguments.
func commandName(r *Request) string {
	if len(r.Args) == 0 {
		return ""
	}
	return fmt.Sprintf("%.32q", r.Args[0])
}

// hasWork reports whether there are requests to make a batch of.
func (p *proposer) hasWork() bool {
	return p.first < len(p.reqs) || len(p.woken) > 0 || len(p.internal) > 0 || p.readIndexer.mustLog()
}

// nextSize is an upper bound for the size of the next batch.
func (p *proposer) nextSize() int64 {
	n := int64(maxEntryBytes)
	if p.first < len(p.reqs) {
		n += p.reqs[p.first].size()
	}
	return n
}

// refill dequeues internal commands and the retries of blocked requests. It dequeues all submitted requests too, once the previous
// ones are consumed or their deferred entry is due.
func (p *proposer) refill() {
	var more, woken, internal []*Request
	settled := p.holds.settled.Load()
	switch left := len(p.reqs) - p.first; {
	case left == 0:
		clear(p.reqs)
		p.reqs, woken, internal = p.queue.drain(p.reqs)
		p.first, p.skipped, p.deferred = 0, false, false
	case p.deferred && left < maxEntryRequests && !p.window.isAwaited():
		more, woken, internal = p.queue.drain(nil)
		p.reqs = append(slices.Delete(p.reqs, 0, p.first), more...)
		p.first, p.skipped, p.deferred = 0, false, false
	default:
		woken, internal = p.queue.takeUrgent()
		p.skipped = true
	}
	woken = p.waits.allowed(woken)
	p.woken = append(p.woken, woken...)
	p.internal = append(p.internal, internal...)
	p.reviewHolds(settled, woken)
}

// consumed must be called with the size of the requests that were removed from reqs. After the last one, it repeats the wakeup of any
// requests that refill had to leave in the queue.
func (p *proposer) consumed(bytes int64) {
	p.queue.done(bytes)
	if p.skipped && p.first == len(p.reqs) {
		p.queue.poke()
	}
}

// nextBatch builds a batch from the next requests, in this order: internal requests, retries of blocked requests, requests that wait
// for ReadIndex, and newly submitted requests.
func (p *proposer) nextBatch() *batch {
	b := p.outbox.newBatch()
	if args := p.preamble(); args != nil {
		b.reqs = append(b.reqs, &Request{Args: args, Kind: Internal, To: discarded{}})
	}
	b.reqs = append(b.reqs, p.internal...)
	clear(p.internal)
	p.internal = p.internal[:0]
	b.reqs = append(b.reqs, p.woken...)
	clear(p.woken)
	p.woken = p.woken[:0]
	p.readIndexer.answerLocal()
	for _, r := range p.readIndexer.drain(nil) { // also for a sole voter: requests may have been queued while there were other voters
		p.addTo(b, r)
	}
	taken := int64(0)
	for n, start := 0, p.first; p.first < len(p.reqs) && n < maxEntryRequests; {
		r := p.reqs[p.first]
		size := r.size()
		if p.first > start && taken+size > maxEntryBytes {
			break
		}
		if r.Run != nil && p.mayWake(r.Run) {
			p.splitAt(p.first)
			continue
		}
		p.reqs[p.first] = nil
		p.first++
		if !p.hold(r) {
			n, taken = n+r.count(), taken+size
			p.addTo(b, r)
		}
	}
	b.bytes = taken
	p.consumed(taken)
	if p.first < len(p.reqs) {
		p.queue.poke()
	}
	return b
}

// addTo appends a client's request to a batch.
func (p *proposer) addTo(b *batch, r *Request) {
	b.reqs = append(b.reqs, r)
	if !r.logged() || r.Run != nil {
		return
	}
	if r.Sequence {
		p.state.limitReplies(r)
	}
	p.reserveFor(b, r)
}

// reserveFor appends blocked requests to the batch directly after r, if r may produce the data that they wait for. Waking a blocked
// client and delivering to it thus cost one commit, not two.
func (p *proposer) reserveFor(b *batch, r *Request) {
	if p.waits.none() {
		return
	}
	if r.Sequence {
		p.reserveForSequence(b, r)
		return
	}
	p.wakes = p.state.wakes(r, p.wakes[:0])
	for _, wake := range p.wakes {
		b.reqs = append(b.reqs, p.reserve(r.Pipeline, wake)...)
	}
}

// takeBack requeues the requests of a standalone node's newest entry, which was not written to the log.
func (p *proposer) takeBack() {
	if n, _ := p.outbox.length(); n == 0 { // the entry was the empty one that records a process stall
		p.stops = 0 // makes the proposer create that entry again
		return
	}
	p.requeueHeld() // first, because they follow the batch
	b := p.outbox.takeBack()
	var reqs []*Request
	for _, r := range b.reqs {
		switch {
		case r.Woken:
			p.woken = append(p.woken, r)
		case r.Kind == Internal:
			p.internal = append(p.internal, r)
		case r.isPiece():
		default:
			if r.override == inPieces {
				r.override = asItIs
			}
			reqs = append(reqs, r)
			p.queue.done(-r.size())
		}
	}
	p.reqs, p.first = append(reqs, p.reqs[p.first:]...), 0
	p.outbox.recycle(b)
}
