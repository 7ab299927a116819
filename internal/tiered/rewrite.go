package tiered

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/streams"
)

const (
	// A pass visits every key. After one that finds nothing, the next follows after passEvery, or after passShare times its duration.
	passEvery = 5 * time.Second
	passShare = 50
	// The share of the packs that may be garbage. Tolerating more while entries move to disk keeps the write amplification low.
	busyGarbage  = 1.0 / 2
	quietGarbage = 1.0 / 8
	// A stream's consecutive small blocks are merged when there are manyBlocks. fewBlocks suffice when the references to all blocks, of
	// about refBytes each, use more than 1/indexPart of the memory.
	manyBlocks = 64
	fewBlocks  = 4
	refBytes   = 24
	indexPart  = 4
	// rewrittenAtOnce is the approximate number of bytes that one log entry reads from packs.
	rewrittenAtOnce = 4 << 20
)

// rewriter moves entries out of their packs: to reclaim disk space, to merge small blocks, or back to memory.
type rewriter struct {
	*Packer
	applied uint64 // the sum of the replicas' log indexes at the last pass
	packed  int64  // Packer.packed then
	settled bool   // the last pass was quiet and found nothing
	next    time.Time
}

func (w *rewriter) run(ctx context.Context) {
	for more := false; more || syncx.Sleep(ctx, pollSeldom); {
		more = w.due() && w.pass(ctx)
	}
}

func (w *rewriter) due() bool {
	applied := uint64(0)
	for _, r := range w.all() {
		applied += r.partition.Applied()
	}
	if w.sums().Packs == 0 || time.Now().Before(w.next) || w.settled && applied == w.applied && !w.unpacks.Load() {
		return false
	}
	w.applied = applied
	return true
}

// pass plans and executes the rewrites that are due, and reports whether it has rewritten anything.
func (w *rewriter) pass(ctx context.Context) (more bool) {
	if w.store.Flush() != nil { // a pack that is written has its hash
		return false
	}
	began, packed := time.Now(), w.Packer.packed()
	quiet := packed == w.packed
	level, _ := w.o.Node.Levels()
	toMemory := w.unpacks.Load() || level < commands.LevelSharedPacks
	plans := w.plan(quiet, toMemory)
	pause := max(passEvery, passShare*time.Since(began))
	w.packed, w.settled = packed, quiet
	for r, plan := range plans {
		w.settled = w.settled && len(plan) == 0
		for len(plan) > 0 && ctx.Err() == nil && (toMemory || w.mayRewrite()) {
			var done bool
			plan, done = w.rewrite(ctx, r, plan, toMemory)
			more = more || done
		}
	}
	// Deletions make more packs sparse all the time, so only a backlog justifies another pass at once.
	more = more && (w.unpacks.Load() || time.Since(began) > passEvery)
	if !more {
		w.next = time.Now().Add(pause)
	}
	return more
}

// mayRewrite allows rewriting to use half of the log's reserve, because a full disk could not be freed otherwise.
func (w *rewriter) mayRewrite() bool {
	free, err := w.o.Disk.Free()
	return err != nil || free >= w.reserve()/2
}

// plan returns the ranges to rewrite in each partition that this node leads.
func (w *rewriter) plan(quiet, toMemory bool) map[*Replica][]plannedRange {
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
	if quiet {
		garbage = quietGarbage
	}
	if w.sums().Blocks*refBytes > memoryLimit(w.o.Live.Config())/indexPart {
		minBlocks = fewBlocks
	}
	if toMemory {
		maxBlocks = 1
	}
	all := toMemory && w.unpacks.Load()
	wanted := func(h streams.Held) bool { return all || used[keyOf(h.Pack)].sparse }
	small := func(h streams.Held) bool { return h.Occupied < smallBlock && !wanted(h) }
	any, plans := all || used.markSparse(garbage), map[*Replica][]plannedRange{}
	for r, v := range views {
		if !toMemory {
			plans[r] = planRuns(v, maxPlanned/len(views)/fewBlocks, minBlocks, maxBlocks, small)
		}
		if any {
			plans[r] = append(plans[r], planRuns(v, 2*maxPlanned, 1, maxBlocks, wanted)...)
		}
	}
	return plans
}

// rewrite proposes one log entry for the first ranges of a plan, and returns the others. After an error it returns none.
func (w *rewriter) rewrite(ctx context.Context, r *Replica, plan []plannedRange, toMemory bool) (rest []plannedRange, done bool) {
	pinned := &pins{cache: &w.store.cache}
	defer pinned.release()
	var ranges []commands.PackRange
	for bytes, blocks := int64(0), 0; len(plan) > 0 && bytes < rewrittenAtOnce && blocks < commands.MaxPackRanges; plan = plan[1:] {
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

func repackRequest(ranges ...commands.PackRange) commands.Request {
	return commands.Request{Args: commands.Repack(commands.BlockBytes, ranges...)}
}
