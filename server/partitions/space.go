package partitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/storage/snapshot"
)

const (
	// The disk is measured every second, and whenever the log has grown by a step.
	minSpaceStep = 64 << 10
	maxSpaceStep = 4 << 20
)

//lint:file-ignore ST1005 Clients read these texts.

var errQuorumLowOnDisk = errors.New("MISCONF Millrace rejects writes that add data because too few nodes have disk space: " +
	"trim streams, acknowledge pending entries, delete keys, or free space on the full disks")

// spaceGuard rejects writes that add data while the disk still has space for the commands that
// delete data, and for the two snapshots after which their space is free.
type spaceGuard struct {
	set       *Set
	wake      syncx.Signal
	grown     syncx.Signal  // notified when a snapshot may have become due
	measureAt atomic.Uint64 // the value of Log.Written at which the next measurement is due
	budget    atomic.Pointer[spaceBudget]

	mu syncx.Mutex // serializes measurements, and guards the fields below
	// before is the budget when the running snapshot began, or nil. That snapshot uses the space
	// reserved for it, so the free space is estimated until it ends.
	before *spaceBudget
	// loggedAt is Log.Written at the last two ticks, the older first.
	loggedAt   [2]uint64
	signaledAt uint64 // the value of Log.Written when grown was last notified
}

// spaceBudget is one measurement of the disk, in bytes. It is immutable.
type spaceBudget struct {
	size      int64 // 0 if unknown
	free      int64
	snapshots int64 // by how much snapshots and unwritten packs can grow without new data
	largest   int64 // the size of the largest partition's next snapshot
	margin    int64 // for the log
	compact   int64 // for the copy of a pack file
	burst     int64 // for the writes that other nodes accept until they learn that this disk is full

	log       int64 // the size of the log
	packs     int64 // the size of the pack files and the unwritten packs
	unwritten int64 // the size of the unwritten packs
	newest    int64 // the size of the newest snapshots
	usable    int64 // the space for snapshots and the log, including what they occupy

	dataset  int64
	logged   uint64
	peersLow bool // some node of the cluster rejects growth
}

func (b *spaceBudget) reserved() int64 { return b.snapshots + b.margin + b.compact + b.burst }

func (b *spaceBudget) headroom() int64 { return b.free - b.reserved() }

// low reports whether growth is rejected.
func (b *spaceBudget) low() bool { return b.headroom() < 0 }

// tight reports whether snapshots should free what they can, before growth is rejected.
func (b *spaceBudget) tight() bool { return b.headroom() < b.margin }

// scarce reports whether background work should free disk space, here or on another node, as soon as it can.
func (b *spaceBudget) scarce() bool { return b.tight() || b.peersLow }

// worthFreeing returns the least space for which snapshots are taken ahead of their schedule. It
// bounds the write amplification, and is covered by the margin.
func (b *spaceBudget) worthFreeing() int64 {
	if b.low() {
		return max(b.dataset/32, minSpaceStep)
	}
	return max(b.dataset/4, minSpaceStep)
}

func newSpaceGuard(s *Set) *spaceGuard {
	g := &spaceGuard{set: s, wake: syncx.NewSignal(), grown: syncx.NewSignal(), mu: syncx.NewMutex()}
	g.budget.Store(&spaceBudget{free: math.MaxInt64, usable: math.MaxInt64})
	return g
}

func (g *spaceGuard) run(ctx context.Context) {
	tick := time.NewTicker(snapshotCheck)
	defer tick.Stop()
	for ticked := false; g.mu.LockContext(ctx) == nil; {
		if ticked {
			g.loggedAt = [2]uint64{g.loggedAt[1], g.set.o.Disk.Log.Written()}
		}
		g.measureLocked()
		if !ticked { // the Snapshotter has its own ticker
			g.signalGrowthLocked()
		}
		g.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			ticked = true
		case <-g.wake:
			ticked = false
		}
	}
}

// applied is called after each log entry.
func (g *spaceGuard) applied() {
	if g.set.o.Disk.Log.Written() >= g.measureAt.Load() {
		g.wake.Notify()
	}
}

func (g *spaceGuard) beginSnapshot() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.before = g.budget.Load()
}

func (g *spaceGuard) endSnapshot() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.before = nil
	g.measureLocked()
}

// measure updates the budget, and returns it.
func (g *spaceGuard) measure() *spaceBudget {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.measureLocked()
	return g.budget.Load()
}

func (g *spaceGuard) measureLocked() {
	s, was := g.set, g.budget.Load()
	var b *spaceBudget
	if g.before != nil {
		b = g.estimateLocked()
	} else {
		b = g.readLocked()
	}
	if s.o.Cluster != nil {
		b.peersLow = g.checkQuorums()
	}
	g.budget.Store(b)
	g.measureAt.Store(b.logged + uint64(min(max(b.headroom()/(2*tiered.DiskCopies), minSpaceStep), maxSpaceStep)))
	s.o.Disk.SetCopySpace(max(b.free-b.snapshots-b.margin/4-b.compact, 0))
	s.o.Disk.SetLow(b.low() && !s.Follows())
	if b.low() && !was.low() {
		s.o.Logger.Warn("disk is full; rejecting writes that add data", "code", "disk-full",
			"path", s.o.Disk.DataDir.Dir(), "free", b.free, "needed", b.reserved())
	}
}

// readLocked returns the budget for the disk's actual free space.
func (g *spaceGuard) readLocked() *spaceBudget {
	s, d := g.set, g.set.o.Disk
	b := &spaceBudget{
		free: math.MaxInt64, usable: math.MaxInt64, dataset: s.Dataset(),
		logged: d.Log.Written(), packs: d.Packs.DiskBytes(), unwritten: d.Packs.Unwritten(),
	}
	var retained int64
	for _, pt := range s.All() {
		_, kept := pt.snapshotSizes()
		b.newest += kept[0]
		retained += kept[0] + kept[1]
	}
	space := d.Space()
	if space.Free < 0 {
		return b
	}
	b.size, b.free, b.log = space.Size, space.Free, d.Log.Stats().LogBytes
	b.snapshots, b.largest = s.snapshotGrowth()
	b.snapshots += b.unwritten
	b.margin = d.LogMargin(space) + b.dataset/16
	b.compact = min(d.Packs.LargestFile(), space.Size/16)
	if s.o.Cluster != nil {
		b.burst = min(int64(b.logged-g.loggedAt[0]), space.Size/8)
	}
	if g.budget.Load().low() {
		b.margin += b.margin / 8 // hysteresis
	}
	b.usable = b.free - b.unwritten - b.margin - b.compact - b.burst + b.log + retained
	return b
}

// estimateLocked returns the budget from before the running snapshot, less the growth since then.
func (g *spaceGuard) estimateLocked() *spaceBudget {
	s, b := g.set, *g.before
	b.dataset, b.logged, b.packs = s.Dataset(), s.o.Disk.Log.Written(), s.o.Disk.Packs.DiskBytes()
	logged, packed := int64(b.logged-g.before.logged), max(b.packs-g.before.packs, 0)
	b.free = max(b.free-logged-packed, 0)
	b.log += logged
	b.usable -= packed
	if grown := b.dataset - g.before.dataset; grown > 0 {
		b.snapshots += (tiered.DiskCopies - 1) * grown
	} else { // later snapshots omit the entries that were packed
		b.snapshots -= min(packed, -grown, b.snapshots)
	}
	return &b
}

// Reserved returns the free space below which writes that add data are rejected.
func (s *Set) Reserved() int64 { return s.space.budget.Load().reserved() }

// IsScarce reports whether disk space is scarce, or memory is by the measure that the log uses.
func (s *Set) IsScarce() bool {
	return s.space.budget.Load().scarce() || commands.IsMemoryScarce(s.o.Memory.Used(), s.o.Memory.Max())
}

// PackSpace implements tiered.Node.
func (s *Set) PackSpace() int64 {
	b := s.space.budget.Load()
	packed := max(s.o.Disk.Packs.DiskBytes()-b.packs, 0)
	return b.free - b.unwritten - packed - b.largest - b.margin/4 - b.compact
}

// SnapshotSpace implements tiered.Node.
func (s *Set) SnapshotSpace() int64 { return s.space.budget.Load().usable }

// CopySpace implements tiered.Node. It measures the disk again, because copies use space faster than
// the log grows.
func (s *Set) CopySpace() tiered.Space {
	b := s.space.budget.Load()
	unwritten := s.o.Disk.Packs.Unwritten()
	free, err := s.o.Disk.Free()
	if err != nil {
		return tiered.UnlimitedSpace()
	}
	snapshots, _ := s.snapshotGrowth()
	spare := free - unwritten - snapshots - b.margin/4
	rewrite := spare - b.compact
	if !b.low() { // rewriting must not cause writes to be rejected
		rewrite = min(rewrite, b.headroom()/2)
	}
	if b.peersLow { // the full nodes store the new packs too, and their reports lag
		rewrite = min(rewrite, min(b.margin/2, s.quorumCopySpace())-unwritten-s.Packer.Unused())
	}
	return tiered.Space{Compact: spare, Rewrite: rewrite, Scarce: b.scarce()}
}

// quorumCopySpace returns how many bytes of rewritten packs a quorum of each partition can store. A
// minority without space must not keep the others from freeing theirs.
func (s *Set) quorumCopySpace() int64 {
	c := s.o.Cluster
	low, up := c.LowOnDisk(), c.UpNodes()
	slices.SortFunc(low, func(a, b uint64) int { return cmp.Compare(c.CopySpaceOf(a), c.CopySpaceOf(b)) })
	for i, node := range low {
		if slices.ContainsFunc(s.All(), func(pt *Partition) bool { return NeedsAnyOf(low[:i+1], pt.Voters(), up) }) {
			return c.CopySpaceOf(node)
		}
	}
	return math.MaxInt64
}

// checkQuorums marks the partitions that can commit only with a node that is low on disk space. It
// reports whether there is any such node.
func (g *spaceGuard) checkQuorums() bool {
	low := g.set.o.Cluster.LowOnDisk()
	for _, pt := range g.set.All() {
		pt.quorumLow.Store(len(low) > 0 && NeedsAnyOf(low, pt.Voters(), g.set.o.Cluster.UpNodes()))
		pt.snapshots.Prefer(len(low) > 0)
		pt.dispensable.Store(slices.Contains(low, g.set.o.Origin.Node) && !pt.quorumLow.Load())
	}
	return len(low) > 0
}

// NeedsAnyOf reports whether the voters that are up have a quorum only with some of the nodes.
func NeedsAnyOf(nodes, voters, up []uint64) bool {
	with, without := 0, 0
	for _, v := range voters {
		if !slices.Contains(up, v) {
			continue
		}
		with++
		if !slices.Contains(nodes, v) {
			without++
		}
	}
	return 2*with > len(voters) && 2*without <= len(voters)
}

// snapshotGrowth returns the free space with which the partitions can keep taking snapshots, one at
// a time. Each retains two. It also returns the size of the largest.
func (s *Set) snapshotGrowth() (growth, largest int64) {
	var retained int64
	for _, pt := range s.All() {
		next, kept := pt.snapshotSizes()
		retained += max(next-kept[0], 0) + max(next-kept[1], 0)
		largest = max(largest, next)
	}
	return retained + largest, largest
}

// snapshotSizes returns the estimated size of the next snapshot, and the sizes of the two newest.
func (pt *Partition) snapshotSizes() (next int64, kept [snapshot.Retained]int64) {
	list := pt.store.Candidates()
	for i := range min(len(list), len(kept)) {
		kept[i] = list[i].Bytes
	}
	now, saved := pt.dataset.Load(), pt.savedDataset.Load()
	if now >= saved {
		return kept[0] + now - saved, kept
	}
	return int64(float64(kept[0]) * float64(now) / float64(saved)), kept
}

// QuorumLowOnDisk reports whether growth is rejected because too few voters have disk space.
func (pt *Partition) QuorumLowOnDisk() bool { return pt.quorumLow.Load() }

// refuse implements replication.Options.Refuse in a cluster. A replica that the quorum does not need
// stops storing the log before its disk is completely full. After a trim, it thus has the space for
// the leader's snapshot, which frees the rest.
func (pt *Partition) refuse(bytes int64) error {
	if err := pt.set.refuse(bytes); err != nil {
		return err
	}
	b := pt.set.space.budget.Load()
	if b.free >= b.largest+b.margin/4 || !pt.dispensable.Load() {
		return nil
	}
	return fmt.Errorf("MISCONF Millrace rejects writes on this node because the disk of %s is full: trim streams, acknowledge pending entries or delete keys through another node, or free %s on that disk",
		pt.set.o.Disk.DataDir.Dir(), display.Bytes(b.margin/4-b.headroom()))
}

// maxGrowth implements replication.Options.MaxGrowth.
func (pt *Partition) maxGrowth() int64 {
	b := pt.set.space.budget.Load()
	if b.low() || pt.quorumLow.Load() {
		return 0
	}
	return (b.headroom() + b.margin/2) / tiered.DiskCopies
}

// restrict implements replication.Options.Restrict, with the rules of maxmemory.
func (pt *Partition) restrict(q *replication.Request, bytes int64) error {
	if !routing.NeedsMemory(q) {
		pt.restrictScripts(q)
		shortenIf(q, func() bool { return true })
		return nil
	}
	return routing.WithSpaceAdvice(q, pt.growthError(bytes))
}

// shortenIf applies Command.Shorten to a command or a transaction. It calls full only for the
// commands that can be shortened.
func shortenIf(q *replication.Request, full func() bool) {
	if cmd, _ := q.Op.(*commands.Command); cmd != nil && cmd.Shorten != nil && full() {
		q.Args = cmd.Shorten(q.Args)
	}
	for _, queued := range q.Exec {
		shortenIf(queued, full)
	}
}

// growthError returns the error for a write that the disks have no space for.
func (pt *Partition) growthError(bytes int64) error {
	b := pt.set.space.budget.Load()
	if !b.low() && pt.quorumLow.Load() {
		return errQuorumLowOnDisk
	}
	return fmt.Errorf("MISCONF Millrace rejects writes that add data because the disk of %s is full (%s free, %s reserved for snapshots and the log): %s %s on that disk",
		pt.set.o.Disk.DataDir.Dir(), display.Bytes(b.free), display.Bytes(b.reserved()),
		pt.set.spaceAdvice(b), display.Bytes(max(tiered.DiskCopies*bytes-b.headroom(), 0)+b.margin/4))
}

// spaceAdvice lists the remedies for a full disk. The text ends before the amount to free.
func (s *Set) spaceAdvice(b *spaceBudget) string {
	if s.archiveLags.Load() {
		return "restore access to backup-to so that the log can be archived, set backup-log to no (which leaves a gap in the archive), or free"
	}
	if b.free < minSpaceStep { // no snapshot fits
		return "free"
	}
	advice := "trim streams, acknowledge pending entries, delete keys, or free"
	// The budget's dataset may predate a deletion.
	if dataset := s.Dataset(); dataset > minSpaceStep && s.entryBytes() < dataset/16 { // trimming would free next to nothing
		advice = "acknowledge pending entries with XACK (trimming does not remove them), delete consumer groups or keys, or free"
	}
	if slices.ContainsFunc(s.All(), (*Partition).hasShrunk) {
		return "the next snapshots free the space of recently deleted data, so retry shortly; if the error persists, " + advice
	}
	return advice
}

// SpaceToFree returns how many more free bytes the disk needs to accept new data, with some to spare.
// It returns 0 if the disk has them, or if its free space is unknown.
func (s *Set) SpaceToFree() int64 {
	b := s.space.budget.Load()
	if !b.low() {
		return 0
	}
	return b.margin/4 - b.headroom()
}

// TooLittleToDelete reports whether the disk would lack space even if clients deleted all data.
func (s *Set) TooLittleToDelete() bool {
	b := s.space.budget.Load()
	stored := tiered.DiskCopies*b.dataset + s.entryBytes() + s.o.Disk.Log.Stats().LogBytes
	return stored < -b.headroom() && !slices.ContainsFunc(s.All(), (*Partition).hasShrunk)
}

// entryBytes returns the size of all stream entries, in memory and in packs.
func (s *Set) entryBytes() (bytes int64) {
	for _, pt := range s.All() {
		sums := pt.packs.Sums()
		bytes += sums.Recent + sums.PackSize
	}
	return bytes
}

func (pt *Partition) restrictScripts(q *replication.Request) {
	if cmd, _ := q.Op.(*commands.Command); cmd != nil && cmd.Scripts {
		q.Note = commands.NoteFullDisk(q.Note, pt.Level())
	}
	for _, queued := range q.Exec {
		pt.restrictScripts(queued)
	}
}
