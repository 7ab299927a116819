package replication

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/handoff"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/entry"
)

// Journal appends to the logs of several partitions at once. One goroutine at a time may use it.
type Journal interface {
	// Add queues an entry for the next Append. to is the log with which the partition was started.
	Add(to raft.LogStore, entry *raft.Log)
	// Append writes the added entries with at most one write and one sync, and does not retain their bytes. all is false if some logs
	// were out of space: their entries were not written at all, and each log's last index shows whether its entry was. After an error,
	// the journal must not be used again.
	Append() (all bool, err error)
}

// Solo logs and applies the requests of all partitions of a standalone node. It does not use Raft: the node is the only voter, so an
// entry is committed once it is in the log. The log, term and vote are what Raft would have written, so the node can later start as a
// cluster member with a single-voter group.
//
// With Raft, an entry passes through five goroutines, each of which must be woken on an idle machine. With Solo, the submitting
// goroutine does all the work itself, if it can afford to wait and no other goroutine is already committing. Entries of several
// partitions share one write and one sync. A slow partition, such as one that runs a script, does not delay the others.
type Solo struct {
	journal Journal
	bell    *bell       // wakes Run to commit requests that their submitter does not commit itself
	slow    atomic.Bool // appends take so long that an event loop must not wait for them

	busy  atomic.Bool // a goroutine holds the commit lock (turn) and is committing
	asked atomic.Bool // a caller of Busy wants a flush when the current commit ends
	flush func()      // Options.Flush of the partitions

	// turn is the commit lock, held by the committing goroutine. After releasing it, that goroutine checks for new requests, so a
	// goroutine that failed to acquire it need not retry. It guards the fields below.
	turn       sync.Mutex
	duty       handoff.Task // the task of committing, which passes to another goroutine with the lock when a partition is slow
	partitions []*Partition
	logged     []*Partition  // the partitions whose entries are in the log, and are to be applied
	took       time.Duration // how long an append takes, on average
	patience   time.Duration // the average append time above which slow is set; slowAppend, except in tests
	handOffAt  time.Duration // the constant, except in tests
}

// soloState is Solo's per-partition state.
type soloState struct {
	// All fields are guarded by Solo.turn. While a goroutine works for the partition, it owns entry and buf.
	term    uint64
	working bool     // a goroutine is building or applying an entry of the partition
	then    []func() // called when that goroutine has finished
	entry   raft.Log // the in-flight entry if it has data; otherwise the last applied entry
	buf     []byte   // reused for the data of entries

	applying time.Duration // how long an entry takes to apply, on average; measured only beside other partitions
}

const (
	// slowAppend is how long an append may take, on average, for an event loop to wait for it. Up to this time,
	// waiting costs less than waking another goroutine.
	slowAppend = time.Millisecond
	// handOffAt is how long a partition's entries may take to apply, on average, for other partitions to wait
	// for them.
	handOffAt = 500 * time.Microsecond
	// maxRounds is how many commits an event loop performs in a row before it returns to its own work.
	maxRounds = 4
	// appendAgain is the retry delay for an entry for which the log had no space.
	appendAgain = 100 * time.Millisecond
)

// NewSolo returns a Solo without partitions. Each partition that is started with it in its Options is added.
func NewSolo(j Journal) *Solo {
	s := &Solo{journal: j, bell: newBell(), patience: slowAppend, handOffAt: handOffAt}
	s.duty.Continue = s.passTurn
	return s
}

// leave removes a partition. The entries in its log are applied first. An entry that is waiting for space is dropped; no client has
// received a reply for it.
func (s *Solo) leave(p *Partition) {
	s.whenIdle([]*Partition{p}, func(int) {
		rest := slices.Clone(s.partitions) // a commit may be iterating over the old list
		s.partitions = slices.DeleteFunc(rest, func(other *Partition) bool { return other == p })
	})
}

// Run commits the requests that no event loop commits, until ctx is canceled. It uses one goroutine per partition, so that one remains
// for the other partitions when some are busy with a single partition.
func (s *Solo) Run(ctx context.Context) {
	s.takeTurn()
	partitions := s.partitions
	s.giveTurn()
	var all sync.WaitGroup
	all.Go(func() { readClocks(ctx, partitions) })
	for range partitions {
		all.Go(func() { s.run(ctx) })
	}
	all.Wait()
}

// readClocks reads the partitions' clocks periodically.
func readClocks(ctx context.Context, partitions []*Partition) {
	syncx.EveryTick(ctx, readEvery, func() {
		for _, p := range partitions {
			p.tickClock()
		}
	})
}

func (s *Solo) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.bell.rung:
		}
		s.takeTurn()
		for s.bell.answer() {
			for s.commit() {
			}
		}
		s.giveTurn()
	}
}

// Help commits the queued requests on the caller's goroutine, an event loop that currently has no other work. It returns false if
// another goroutine commits them instead.
func (s *Solo) Help() (helped bool) {
	for rounds := 0; s.bell.due.Load(); {
		if s.slow.Load() || rounds >= maxRounds {
			s.bell.ring()
			return false
		}
		if !s.turn.TryLock() {
			return false // the goroutine that holds the lock checks for new requests when it releases the lock
		}
		s.busy.Store(true)
		free := s.free()
		for free && rounds < maxRounds && s.bell.answer() {
			for rounds < maxRounds && s.commit() {
				rounds++
			}
		}
		s.release()
		if !free || rounds >= maxRounds {
			s.bell.ring()
			return false
		}
		helped = true
	}
	return helped
}

// free reports whether no other goroutine is working for a partition or holds a state's lock, and no slow partition has
// requests. An event loop must not wait for any of these.
func (s *Solo) free() bool {
	for _, p := range s.partitions {
		if p.standalone.solo.working || !p.state.free() || s.isSlow(p) && p.queue.size() > 0 {
			return false
		}
	}
	return true
}

// Busy reports whether a goroutine is committing. Requests submitted now wait until it ends, and Flush is called then.
func (s *Solo) Busy() bool {
	s.asked.Store(true) // set before busy is read, so that the committing goroutine sees it when it finishes
	return s.busy.Load()
}

// commit builds, logs and applies one entry for each partition that has requests. It returns false if no partition has any, or if a
// log was out of space.
func (s *Solo) commit() bool {
	for _, p := range s.partitions {
		if !p.standalone.solo.working && p.standalone.solo.entry.Data == nil {
			s.work(p, p.standalone.nextEntry)
		}
	}
	s.applyLogged() // entries that a slow goroutine logged before it gave up the commit lock
	for _, p := range s.partitions {
		if !p.standalone.solo.working && p.standalone.solo.entry.Data != nil {
			s.journal.Add(p.stores.Log, &p.standalone.solo.entry)
			s.logged = append(s.logged, p)
		}
	}
	if len(s.logged) == 0 {
		return false
	}
	began := time.Now()
	all, err := s.journal.Append()
	if err != nil {
		// It is not known whether the log has the entries, so no request is answered.
		s.logged[0].Fatal(err)
		s.logged = s.logged[:0]
		return false
	}
	s.observeAppend(time.Since(began))
	stored := s.logged[:0]
	for _, p := range s.logged {
		if all || p.standalone.stored() {
			stored = append(stored, p)
		} else {
			p.standalone.handleNoSpace()
		}
	}
	s.logged = stored
	s.applyLogged()
	return all
}

// applyLogged applies the entries that were written to the log.
func (s *Solo) applyLogged() {
	for len(s.logged) > 0 {
		last := len(s.logged) - 1
		p := s.logged[last]
		s.logged = s.logged[:last]
		s.apply(p)
	}
}

// apply applies a partition's logged entry. If its recent entries were slow, other goroutines continue with
// the other partitions at once.
func (s *Solo) apply(p *Partition) {
	if len(s.partitions) == 1 {
		s.work(p, p.standalone.applyEntry)
		return
	}
	slow, began := s.isSlow(p), time.Now()
	var took time.Duration
	s.work(p, func() {
		if slow {
			s.duty.HandOff()
		}
		p.standalone.applyEntry()
		took = time.Since(began)
	})
	l := &p.standalone.solo
	l.applying += (min(took, 4*s.handOffAt) - l.applying) / 8 // one long entry does not make the partition slow
}

func (s *Solo) isSlow(p *Partition) bool { return p.standalone.solo.applying > s.handOffAt }

// observeAppend records the duration of an append.
func (s *Solo) observeAppend(took time.Duration) {
	s.took += (took - s.took) / 8
	s.slow.Store(s.took > s.patience)
}

// nextEntry builds an entry from the queued requests, if there is anything to log.
func (sa *standalone) nextEntry() {
	q, l := &sa.p.proposer, &sa.solo
	q.prepare()
	if !q.hasWork() || sa.p.Follows() {
		return
	}
	var b []byte
	if now, stalled := q.time(); stalled {
		b = entry.AppendHeader(l.buf[:0], sa.p.state.level.next(), 0)
	} else {
		b = q.makeEntry(l.buf[:0], sa.p.outbox.currentPass(), now)
		if b == nil {
			return
		}
	}
	l.buf = b
	l.entry.Index++
	l.entry.Data, l.entry.AppendedAt = b, time.Now()
}

// stored reports whether the partition's current entry was written to the log.
func (sa *standalone) stored() bool {
	last, err := sa.p.stores.Log.LastIndex()
	return err == nil && last == sa.solo.entry.Index
}

// handleNoSpace handles an entry for which the log ran out of space after the entry was built. Its requests are rejected, like all
// writes while there is no space. If space is available again, the entry is retried shortly.
func (sa *standalone) handleNoSpace() {
	l := &sa.solo
	err := sa.p.space.refusal(int64(len(l.entry.Data)))
	if err == nil {
		time.AfterFunc(appendAgain, sa.p.queue.poke)
		return
	}
	l.entry.Index--
	l.entry.Data = nil
	sa.p.proposer.takeBack()
	sa.p.proposer.refuse(err)
}

func (sa *standalone) applyEntry() {
	l := &sa.solo
	sa.p.applier.apply(&l.entry)
	l.entry.Data = nil
	if cap(l.buf) > 4*maxEntryBytes {
		l.buf = nil
	}
}

func (s *Solo) takeTurn() {
	s.turn.Lock()
	s.busy.Store(true)
}

// giveTurn releases the commit lock, and wakes Run if requests have arrived since the last check.
func (s *Solo) giveTurn() {
	s.release()
	if s.bell.due.Load() {
		s.bell.ring()
	}
}

// release releases the commit lock, and flushes if a caller of Busy is waiting for that.
func (s *Solo) release() {
	s.busy.Store(false)
	s.turn.Unlock()
	if s.asked.Swap(false) {
		s.flush()
	}
}

// work runs f, which works only on p. The caller holds the commit lock before and after the call. If f is slow, other goroutines get
// the lock meanwhile and skip p, so a long script delays only its own partition.
func (s *Solo) work(p *Partition, f func()) {
	p.standalone.solo.working = true
	if !s.duty.Step(f) {
		s.takeTurn()
		s.bell.due.Store(true) // requests for p may have arrived meanwhile
	}
	p.standalone.solo.working = false
	for _, next := range p.standalone.solo.then {
		next()
	}
	p.standalone.solo.then = nil
}

// HandOff immediately lets another goroutine take over committing for the other partitions. It is called when the goroutine that works
// for a partition is about to block on disk I/O.
func (s *Solo) HandOff() { s.duty.HandOff() }

// passTurn releases the commit lock on behalf of a slow goroutine, and wakes Run to continue with the other partitions.
func (s *Solo) passTurn() {
	s.bell.due.Store(true)
	s.giveTurn()
}

// whenIdle calls f with the index of each given partition, at a time when no goroutine is working for that partition. f runs with the
// commit lock held.
//
// Most partitions are idle immediately. For a busy one, f runs directly after the entry that is being applied. To clients this is
// still a consistent cut: the entry was already in the log, and no later entry is in the state.
func (s *Solo) whenIdle(of []*Partition, f func(int)) {
	var open sync.WaitGroup
	s.takeTurn()
	s.applyLogged()
	for i, p := range of {
		if !p.standalone.solo.working {
			f(i)
			continue
		}
		open.Add(1)
		p.standalone.solo.then = append(p.standalone.solo.then, func() { f(i); open.Done() })
	}
	s.giveTurn()
	open.Wait()
}
