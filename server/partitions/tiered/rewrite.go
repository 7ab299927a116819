package tiered

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/streams"
)

const (
	// A pass visits every key. The next follows after passShare times its duration, or after passEvery if it is urgent.
	passEvery = 5 * time.Second
	passShare = 50
	// The share of the packs that may be garbage. Tolerating more while entries move to disk keeps the write amplification low.
	busyGarbage  = 1.0 / 2
	quietGarbage = 1.0 / 8
	// On a nearly full disk, each pack or file with this share of garbage is copied.
	scarceGarbage = 1.0 / 32
	// A stream's consecutive small blocks are merged when there are manyBlocks. fewBlocks suffice when memory is short.
	manyBlocks = 64
	fewBlocks  = 4
	// rewrittenAtOnce is the approximate number of bytes that one log entry reads from packs.
	rewrittenAtOnce = 4 << 20
	// A pass that need not hurry reads only rewrittenGently for each log entry, which then delays
	// clients by about a millisecond.
	rewrittenGently = 256 << 10
)

// rewriter moves entries out of their packs: to reclaim disk space, to merge small blocks, or back to memory.
type rewriter struct {
	*Packer
	packed   int64     // Packer.packed at the last poll
	packedAt time.Time // when that last changed
	space    Space     // at the last poll
	last     passResult
}

// conditions determine the plan of a pass.
type conditions struct {
	applied    uint64 // the sum of the replicas' log indexes
	bytes      int64  // StreamSums.PackSize
	quiet      bool   // no entries have moved to disk lately
	fragmented bool   // memory is short, and merging blocks may help
	unpacks    bool
	scarce     bool // Space.Scarce
}

type passResult struct {
	conditions
	planned, rewritten bool
	ended              time.Time
	pause              time.Duration
}

func (w *rewriter) run(ctx context.Context) {
	for syncx.Sleep(ctx, pollSeldom) {
		w.pollSpace()
		now := w.conditions()
		w.merging.Store(now.fragmented && (w.last.rewritten || !w.last.fragmented))
		if now.bytes > 0 && w.due(now) {
			w.last = w.pass(ctx, now)
		}
	}
}

// pollSpace updates w.space. While space is scarce, any change may allow more files to be compacted.
func (w *rewriter) pollSpace() {
	if w.store.Stored() == 0 {
		return
	}
	space := w.o.Node.CopySpace()
	if space.Scarce && space != w.space {
		w.store.swept.Notify()
	}
	w.space = space
}

func (w *rewriter) conditions() conditions {
	if packed := w.Packer.packed(); packed != w.packed {
		w.packed, w.packedAt = packed, time.Now()
	}
	sums := w.sums()
	c := conditions{bytes: sums.PackSize, quiet: time.Since(w.packedAt) > passEvery, unpacks: w.unpacks.Load(), scarce: w.space.Scarce}
	c.fragmented = sums.Blocks >= fewBlocks*sums.Cold && sums.PackSize < sums.Blocks*smallBlock &&
		w.o.Node.Dataset()-sums.Recent > memoryLimit(w.o.Live.Config())/2-processBytes/2
	for _, r := range w.all() {
		c.applied += r.partition.Applied()
	}
	return c
}

func (w *rewriter) due(now conditions) bool {
	last, since := &w.last, time.Since(w.last.ended)
	switch {
	case now == last.conditions && !last.planned:
		return false
	case w.merging.Load(), now.unpacks && (last.rewritten || !last.unpacks), since >= last.pause:
		return true
	}
	urgent := now.bytes < last.bytes/8*7 || now.quiet && !last.quiet && w.unused.slack.Load() > now.bytes/8
	return urgent && since >= passEvery
}

// pass plans and executes the rewrites that are due.
func (w *rewriter) pass(ctx context.Context, now conditions) passResult {
	if now.fragmented || now.unpacks || now.scarce {
		defer w.store.pacer.Hurry(pacer.Rewriting)()
	}
	began, run := time.Now(), w.store.pacer.Begin(pacer.Rewriting)
	toMemory := now.unpacks
	plans, sparse := w.plan(now, w.isGentle(&run))
	planning := time.Since(began)
	run.Count(planning)
	result := passResult{conditions: now, planned: sparse, pause: passShare * planning}
	if !now.scarce {
		result.pause = max(result.pause, passEvery)
	}
	for r, plan := range plans {
		result.planned = result.planned || len(plan) > 0
		for len(plan) > 0 && ctx.Err() == nil {
			limit := w.batchBytes(now)
			if limit < min(plan[0].bytes, rewrittenAtOnce) || limit == 0 {
				break
			}
			if w.isGentle(&run) {
				limit = min(limit, rewrittenGently)
			}
			var done bool
			started := time.Now()
			plan, done = w.rewrite(ctx, r, plan, limit, toMemory)
			syncx.Sleep(ctx, run.Step(time.Since(started), limit))
			result.rewritten = result.rewritten || done
		}
	}
	result.ended = time.Now()
	if result.rewritten && time.Since(began) > 2*planning { // there may be a backlog
		result.pause = 0
	}
	return result
}

// isGentle reports whether a pass should take short steps.
func (w *rewriter) isGentle(run *pacer.Run) bool {
	return !run.NeedsLongSteps() && w.store.pacer.Load() == pacer.Light
}

// batchBytes returns about how much the next log entry of a pass may rewrite. A plan is abandoned when disk space becomes scarce.
func (w *rewriter) batchBytes(planned conditions) int64 {
	if planned.unpacks {
		return rewrittenAtOnce
	}
	space := w.o.Node.CopySpace()
	if space.Scarce && !planned.scarce {
		return 0
	}
	return min(space.Compact, rewrittenAtOnce)
}

// plan returns the ranges to rewrite in each partition that this node leads, and whether any packs are sparse, even if
// there is no space to rewrite them yet.
func (w *rewriter) plan(now conditions, gentle bool) (map[*Replica][]plannedRange, bool) {
	toMemory := now.unpacks
	used, views := usage{}, map[*Replica]*keyspace.View{}
	for _, r := range w.all() {
		if r.Sums().Packs == 0 {
			continue
		}
		v, led := r.partition.Commands().State(), r.partition.Leads()
		used.count(v, led)
		if led {
			views[r] = v
		}
	}
	w.unused.slack.Store(used.slack())
	garbage, minBlocks, maxBlocks := busyGarbage, manyBlocks, commands.MaxPackRanges
	if now.quiet {
		garbage = quietGarbage
	}
	if now.fragmented {
		minBlocks = fewBlocks
	}
	if toMemory {
		maxBlocks = 1
	}
	maxBytes := int64(maxMerged)
	if gentle {
		maxBytes = rewrittenGently
	}
	all := now.unpacks
	wanted := func(h streams.Held) bool { return all || used[h.Number()].sparse }
	small := func(h streams.Held) bool { return h.Occupied < smallBlock && !wanted(h) }
	var sparse []*packUsage
	if now.scarce {
		sparse = used.sparseByFile(w.store)
	} else {
		sparse = used.sparsest(garbage)
	}
	any, plans := all || used.mark(sparse, w.space.Rewrite), map[*Replica][]plannedRange{}
	for r, v := range views {
		if !toMemory && !now.scarce { // merging creates garbage
			plans[r] = planRuns(v, maxPlanned/len(views)/fewBlocks, minBlocks, maxBlocks, maxMerged, small)
		}
		if any {
			plans[r] = append(plans[r], planRuns(v, 2*maxPlanned, 1, maxBlocks, maxBytes, wanted)...)
		}
	}
	return plans, len(sparse) > 0
}

// rewrite proposes one log entry for the first ranges of a plan, and returns the others. After an error it returns none.
func (w *rewriter) rewrite(ctx context.Context, r *Replica, plan []plannedRange, limit int64, toMemory bool) (rest []plannedRange, done bool) {
	pinned := &pins{cache: &w.store.cache}
	defer pinned.release()
	var ranges []commands.PackRange
	for bytes, blocks := int64(0), 0; len(plan) > 0 && bytes < limit && blocks < commands.MaxPackRanges; plan = plan[1:] {
		bytes += plan[0].bytes + int64(len(plan[0].Name))
		blocks += plan[0].blocks
		if w.load(pinned, repackRequest(plan[0].PackRange)) == nil { // an unreadable pack stays, and the store reports the error
			ranges = append(ranges, plan[0].PackRange)
		}
	}
	if len(ranges) == 0 {
		return plan, false
	}
	repack := repackRequest(ranges...)
	w.announce(ctx, repack)
	all := [][][]byte{repack.Args}
	if toMemory {
		all = nil
		for _, one := range ranges {
			all = append(all, commands.Unpack(one.StreamName, one.From))
		}
	}
	if !r.partition.Leads() || toMemory && w.throttled.Load() || w.propose(ctx, r, all) != nil || w.store.Overfull() && w.store.Flush() != nil {
		return nil, false
	}
	w.noteProgress()
	return plan, true
}

// rewriteAtOnce is like rewrite, for a long step outside a pass.
func (w *rewriter) rewriteAtOnce(ctx context.Context, r *Replica, plan []plannedRange) (rest []plannedRange) {
	began := time.Now()
	rest, _ = w.rewrite(ctx, r, plan, rewrittenAtOnce, false)
	w.store.pacer.Count(pacer.Rewriting, time.Since(began))
	return rest
}

func repackRequest(ranges ...commands.PackRange) commands.Request {
	return commands.Request{Args: commands.Repack(commands.BlockBytes, ranges...)}
}
