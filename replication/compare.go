package replication

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Replicas that have applied the same entries hold the same state. If a bug or a memory bit flip makes one replica diverge, no client
// can detect it. The leader therefore periodically logs a marker, called a cut (cut.go). At the marker, each replica takes a view of
// its state, hashes it in the background, and sends the hash to the other replicas. A replica whose hash differs from the majority's
// must not serve reads until it has restored a snapshot from the leader.

const (
	// defaultCompareEvery is the interval between two comparisons of the replicas. The first comparison runs after that interval
	// divided by firstComparison.
	defaultCompareEvery = 24 * time.Hour
	firstComparison     = 24
	// healAgain is how often a diverged replica checks whether it is the leader. A leader cannot receive a snapshot, so it must
	// transfer leadership first.
	healAgain = time.Second
	// healPause is the minimum interval between comparisons that follow a snapshot restore. If the first snapshot did not help, an
	// immediate second one would not help either.
	healPause = time.Minute
)

var errDiffers = errors.New("replica state differs from the other replicas; waiting for a snapshot from the leader")

// comparison detects diverged replicas. It tracks the state hash that each replica has reported for the newest comparison marker in
// the log.
type comparison struct {
	every    time.Duration                        // Options.CompareEvery
	program  string                               // Options.Program
	send     func(to uint64, body ...[]byte) bool // Options.Send
	logger   *slog.Logger
	pacer    *pacer.Pacer // may be nil
	group    *group
	queue    *queue
	state    *state
	skipper  *skipper
	ready    *atomic.Bool         // Partition.ready
	snapshot func() (bool, error) // Partition.Snapshot
	stores   *Stores
	transfer func(to uint64) error  // Partition.TransferTo
	barrier  func() <-chan struct{} // readIndexer.barrier
	work     *sync.WaitGroup        // awaited when the partition stops
	stop     <-chan struct{}
	ending   <-chan struct{} // Partition.ending

	health     atomic.Uint32
	quarantine quarantine
	divergence divergence
	own        atomic.Pointer[Digest] // the hash that this replica computed most recently
	asked      atomic.Bool            // a comparison marker is submitted but not applied yet
	poke       syncx.Signal           // wakes the run goroutine
	// restored is when a snapshot from the leader was last restored. Only the run goroutine uses it.
	restored time.Time

	mu         sync.Mutex                // guards the fields below
	index      uint64                    // the log index of the newest comparison marker
	at         time.Time                 // when this replica applied that marker
	reported   map[uint64]reportedDigest // by node; may refer to a marker that this replica has not applied yet
	wrong      []uint64                  // nodes that differ from a majority; ascending
	noMajority bool                      // no majority agrees on a state
}

// reportedDigest is the hash that a replica reports for its state at a log index.
type reportedDigest struct {
	index  uint64
	digest string
}

// The health of this replica's state, as determined by the comparison.
const (
	healthGood     = iota // no difference is known
	healthDiffers         // it differs from the majority's; a snapshot from the leader must replace it
	healthRestored        // the snapshot is restored, and the log entries after it are being reapplied
)

// differs reports whether this replica's state is wrong and must not be shown to clients.
func (c *comparison) differs() bool { return c.health.Load() == healthDiffers }

func (c *comparison) wake() { c.poke.Notify() }

// compare logs a marker at which all replicas hash their state, unless such a marker is in flight.
func (c *comparison) compare() {
	if !c.asked.Swap(true) {
		c.queue.addInternal(&Request{Args: [][]byte{[]byte(requestCut)}, Kind: Internal, To: c})
	}
}

// Fill implements Replier. It is called when the comparison marker was applied or abandoned.
func (c *comparison) Fill(Outcome, []byte) { c.asked.Store(false) }

// run starts comparisons periodically and repairs diverged replicas, until ctx is canceled.
func (c *comparison) run(ctx context.Context) {
	timer := time.NewTimer(c.every / firstComparison)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.poke:
		case <-timer.C:
		}
		c.divergence.save()
		switch c.health.Load() {
		case healthDiffers:
			if allHalted := c.skipper.poll(); !allHalted {
				c.handOver()
			}
			c.askForSnapshot()
			timer.Reset(healAgain)
			continue
		case healthRestored:
			c.reapply(ctx)
		}
		c.answerSnapshotRequest()
		if c.othersDiffer(c.group.self) && c.group.term.leads.Load() {
			c.snapshotForOthers()
		}
		timer.Reset(c.compareWhenDue())
	}
}

// compareWhenDue starts a comparison if it is time for one, and returns how long to wait before the next call.
func (c *comparison) compareWhenDue() time.Duration {
	c.mu.Lock()
	at := c.at
	c.mu.Unlock()
	if wait := c.every - time.Since(at); wait > 0 && !at.IsZero() {
		return wait
	}
	if c.group.term.leads.Load() && !c.group.term.alone.Load() {
		c.compare()
	}
	return c.every / firstComparison
}

// cutLocked is called when a comparison marker is applied. It takes a view of the state and hashes it in the background.
func (c *comparison) cutLocked(index uint64) {
	c.mu.Lock()
	second := index == c.index // if an entry has two markers, only the first one counts
	if !second {
		c.index, c.at, c.wrong, c.noMajority = index, time.Now(), nil, false
	}
	c.mu.Unlock()
	if second || !c.ready.Load() && c.health.Load() != healthRestored {
		return
	}
	view, h := c.state.machine.View(), hashed{sha256.New()}
	h.Write(c.state.origins.appendTo(binary.AppendUvarint(nil, uint64(c.state.time))))
	c.work.Go(func() {
		began := time.Now()
		err := view.Snapshot(untilStopped{h, c.ending})
		c.pacer.Count(pacer.Digests, time.Since(began))
		if err == nil {
			c.broadcastDigest(index, h.Sum(nil))
		}
	})
}

// hashed is a SectionWriter that keeps only the hash of a snapshot. Replicas with the same state write the same sections.
type hashed struct{ hash.Hash }

// Section implements SectionWriter.
func (h hashed) Section(kind uint8, body []byte) error {
	h.Write(binary.AppendUvarint([]byte{kind}, uint64(len(body))))
	h.Write(body)
	return nil
}

// broadcastDigest sends the hash of this replica's state at a log index to all replicas. It includes the program version, because
// another version may hash the same state differently.
func (c *comparison) broadcastDigest(index uint64, digest []byte) {
	c.own.Store(&Digest{index, hex.EncodeToString(digest)})
	if c.send == nil {
		return
	}
	report := append(digest, c.program...)
	for _, m := range c.group.committed() {
		if m.Node == c.group.self {
			continue
		}
		c.send(m.Node, binary.AppendUvarint([]byte{msgDigest}, index), report)
	}
	c.receiveDigest(c.group.self, index, report)
}

// receiveDigest records the digest that a replica has reported. Replicas that run a different program version are ignored.
func (c *comparison) receiveDigest(node, index uint64, report []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(report) < sha256.Size || string(report[sha256.Size:]) != c.program {
		return
	}
	if c.reported == nil {
		c.reported = make(map[uint64]reportedDigest)
	}
	c.reported[node] = reportedDigest{index, string(report[:sha256.Size])}
	c.evaluateLocked()
}

// evaluateLocked compares the state hashes reported for the newest comparison. The caller must hold c.mu.
func (c *comparison) evaluateLocked() {
	voters := votersOf(c.group.committed())
	digests := make(map[uint64]string)
	for node, s := range c.reported {
		if s.index == c.index {
			digests[node] = s.digest
		}
	}
	right, several := majorityDigest(digests, voters)
	if right == "" {
		if several && len(digests) >= len(voters) && !c.noMajority {
			c.noMajority = true
			c.logger.Error("replica states differ and no majority agrees: compare what clients read on each node, "+
				"and replace the incorrect nodes with empty ones (their data is discarded)", "code", "partition-no-majority-state",
				"index", c.index)
		}
		return
	}
	for node, digest := range digests {
		at, known := slices.BinarySearch(c.wrong, node)
		if digest == right || known {
			continue
		}
		c.wrong = slices.Insert(c.wrong, at, node)
		c.logger.Error("replica state differs from the majority and will be replaced by a snapshot from the leader: test that machine's memory",
			"code", "partition-replica-differs", "index", c.index, "node", fmt.Sprintf("%016x", node))
		if node == c.group.self {
			c.divergence.is.Store(true)
			c.health.Store(healthDiffers)
			c.ready.Store(false) // reapplied entries must not notify clients a second time
		}
		c.wake()
	}
}

// majorityDigest returns the digest on which a majority of the voters agrees, or "" if there is none. several reports whether the
// voters disagree.
func majorityDigest(digests map[uint64]string, voters []uint64) (majority string, several bool) {
	count := make(map[string]int)
	for _, node := range voters {
		if d, ok := digests[node]; ok {
			count[d]++
		}
	}
	for d, n := range count {
		if n > len(voters)/2 {
			majority = d
		}
	}
	return majority, len(count) > 1
}

// differing implements Partition.Differing.
func (c *comparison) differing() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noMajority {
		return len(c.reported)
	}
	return len(c.wrong)
}

// reapply makes Raft apply the log entries after the leader's snapshot. Raft does so when a new entry arrives, so reapply logs a
// comparison marker. That comparison also shows whether the snapshot fixed the state.
func (c *comparison) reapply(ctx context.Context) {
	if c.quarantine.needs.Load() == 0 { // a replica that merely halted has not diverged
		if !c.restored.IsZero() && time.Since(c.restored) < healPause {
			select {
			case <-ctx.Done():
				return
			case <-time.After(healPause):
			}
		}
		c.restored = time.Now()
	}
	c.compare()
	for barrier := c.barrier(); barrier != nil; {
		select {
		case <-ctx.Done():
			return
		case <-barrier:
			barrier = nil
		case <-c.poke:
			if c.differs() { // the replica has halted again
				c.wake()
				return
			}
		}
	}
	c.state.mu.RLock() // prevents a concurrent halt
	defer c.state.mu.RUnlock()
	if c.health.CompareAndSwap(healthRestored, healthGood) {
		c.quarantine.needs.Store(0)
		c.ready.Store(true)
		c.logger.Info("restored this replica from the leader's snapshot")
	}
}

// othersDiffer reports whether the state of a node other than self is wrong.
func (c *comparison) othersDiffer(self uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.wrong, func(node uint64) bool { return node != self })
}

func (c *comparison) snapshotForOthers() {
	if _, err := c.snapshot(); err != nil {
		c.logger.Error("cannot take the snapshot needed to repair an inconsistent replica", "code", "snapshot-for-repair-failed", "err", err)
	}
}
