package commands

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// A command that meets unreadable cold entries halfway halts its replica. So a node that knows of
// such entries declares them at the start of each batch:
//
//	lost [first-group first-index first-count last-group last-index last-count from to ids ...]
//
// In the rest of that log entry, a command that would read them fails before it changes anything,
// on every replica, whatever its own files hold. Command.Prefetch predicts what a write reads, so
// a change to that prediction needs a feature level.
//
// From feature.LostJobs on, the commands of a group skip or postpone its lost pending entries instead
// (streams.Stream.Lost). Those stay pending, because a copy may yet turn up.
const (
	internalLost = "lost"

	numbersPerLoss = 9
	// maxLosses limits the size of the command. See mergeNearest.
	maxLosses = 32
	// maxCheckedSteps ends the check of a write after more blocks than a delivery of new entries can hold.
	maxCheckedSteps = 2 * maxColdPage / BlockBytes * stepsPerBlock
)

var errLost = errors.New("it is damaged or missing, and no copy is available: the server log names the file (code pack-damaged)")

// Loss describes unreadable cold entries.
type Loss struct {
	First, Last streams.PackNumber
	From, To    int64 // the unreadable bytes of each pack's entries, excluding To
	IDs         bool  // the IDs are unreadable too
}

func comparePacks(a, b streams.PackNumber) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Count, b.Count))
}

// Covers reports whether a half of a pack or block is unreadable.
func (l Loss) Covers(p *streams.Pack, half streams.Half) bool {
	if comparePacks(p.Number(), l.First) < 0 || comparePacks(p.Number(), l.Last) > 0 {
		return false
	}
	if half == streams.PackIDs {
		return l.IDs
	}
	offset, isBlock := p.Offset()
	return !isBlock || offset < l.To && l.From < offset+p.Size()
}

// DeclareLosses returns the internal command that declares losses, or nil for none. It sorts all.
func DeclareLosses(all []Loss) [][]byte {
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b Loss) int { return comparePacks(a.First, b.First) })
	var numbers []uint64
	for _, l := range mergeNearest(all) {
		for _, n := range []streams.PackNumber{l.First, l.Last} {
			numbers = append(numbers, uint64(n.Group), n.Index, uint64(n.Count))
		}
		numbers = append(numbers, uint64(l.From), uint64(l.To), uint64(Yes(l.IDs)))
	}
	return numericCommand(internalLost, numbers...)
}

// mergeNearest reduces sorted losses to maxLosses by merging the nearest neighbors, with the packs
// between them. It never merges across Raft groups: that range would include future packs.
func mergeNearest(all []Loss) (merged []Loss) {
	var gaps []int // gap i precedes all[i]
	for i := 1; i < len(all); i++ {
		if all[i-1].Last.Group == all[i].First.Group {
			gaps = append(gaps, i)
		}
	}
	width := func(gap int) streams.PackNumber {
		from, to := all[gap-1].Last, all[gap].First
		if from.Index == to.Index {
			return streams.PackNumber{Count: to.Count - from.Count}
		}
		return streams.PackNumber{Index: to.Index - from.Index, Count: to.Count}
	}
	slices.SortFunc(gaps, func(a, b int) int { return comparePacks(width(a), width(b)) })
	closed := make([]bool, len(all))
	for i := range min(len(gaps), len(all)-maxLosses) {
		closed[gaps[i]] = true
	}
	for i, l := range all {
		if !closed[i] {
			merged = append(merged, l)
			continue
		}
		last := &merged[len(merged)-1]
		*last = Loss{First: last.First, Last: l.Last, To: math.MaxInt64, IDs: last.IDs || l.IDs}
	}
	return merged
}

// Losses is a declaration of unreadable cold entries.
type Losses struct {
	all  []Loss
	ids  bool // some IDs are unreadable
	gaps *gaps
}

// declared reports whether there are any losses. ls may be nil.
func (ls *Losses) declared() bool { return ls != nil && len(ls.all) > 0 }

// from returns the losses that the commands of a feature level work around, or nil for none.
func (ls *Losses) from(level uint32) *Losses {
	if !ls.declared() || level < feature.LostJobs {
		return nil
	}
	return ls
}

func (ls *Losses) covers(p *streams.Pack, half streams.Half) bool {
	return slices.ContainsFunc(ls.all, func(l Loss) bool { return l.Covers(p, half) })
}

func applyLosses(m *Machine, args [][]byte) error {
	lost, err := ParseLosses(args)
	if err != nil {
		return err
	}
	if m.gaps != nil {
		lost.gaps = m.gaps.gaps
	}
	m.lost = lost
	return nil
}

// ParseLosses parses the arguments of the command from DeclareLosses, after its name.
func ParseLosses(args [][]byte) (lost *Losses, err error) {
	lost = new(Losses)
	for one := range slices.Chunk(args, numbersPerLoss) {
		var n [numbersPerLoss]uint64
		for i, arg := range one {
			if n[i], err = strconv.ParseUint(string(arg), 10, 64); err != nil {
				return nil, ErrSyntax
			}
		}
		l := Loss{
			First: streams.PackNumber{Group: uint32(n[0]), Index: n[1], Count: uint32(n[2])},
			Last:  streams.PackNumber{Group: uint32(n[3]), Index: n[4], Count: uint32(n[5])},
			From:  int64(n[6]), To: int64(n[7]), IDs: n[8] != 0,
		}
		lost.all = append(lost.all, l)
		lost.ids = lost.ids || l.IDs
	}
	return lost, nil
}

// lostPack is the panic value that aborts a read of a declared loss. Unlike a *streams.PackError,
// it occurs on all replicas alike.
type lostPack streams.PackNumber

func (ls *Losses) abortAt(p *streams.Pack, half streams.Half) {
	if ls.covers(p, half) {
		panic(lostPack(p.Number()))
	}
}

// untilLoss calls read, which must change no stream, and aborts it with an error at a declared loss.
func untilLoss(c *Call, read func() error) (err error) {
	tolerant := c.packs.tolerant
	c.packs.abortsAtLoss, c.packs.tolerant = true, false
	defer func() {
		c.packs.abortsAtLoss, c.packs.tolerant = false, tolerant
		switch v := recover().(type) {
		case nil:
		case lostPack:
			err = WithCode(&streams.PackError{Number: streams.PackNumber(v), Err: errLost})
		default:
			panic(v)
		}
	}()
	return read()
}

// untilLoss calls a prefetch, and ends it where the function of the same name will end its command.
func (pr *Prefetcher) untilLoss(prefetch func()) {
	pr.aborts = pr.lost != nil
	defer func() {
		pr.aborts = false
		switch v := recover().(type) {
		case nil, lostPack:
		default:
			panic(v)
		}
	}()
	prefetch()
}

// checkLosses returns an error if a prefetch meets a declared loss.
func checkLosses(c *Call, prefetch func(*Prefetcher)) error {
	c.packs.steps, c.packs.last = 0, nil // earlier reads depend on whether this replica builds a reply
	return untilLoss(c, func() error {
		prefetch(&Prefetcher{streams: c.State.PackedStream, db: c.DBIndex, now: c.Now, checks: c, lost: c.packs.lost.from(c.Level)})
		return nil
	})
}

// checksAllPending reports whether a pass for checkLosses must continue beyond maxCheckedSteps, as
// reads of pending entries do.
func (pr *Prefetcher) checksAllPending() bool {
	return pr.checks != nil && pr.checks.Level >= feature.ColdLimits
}

// runUnlessLost runs a command of a log entry that has declared losses.
func runUnlessLost(c *Call) error {
	cmd := c.Command
	if !c.packs.lost.declared() {
		return cmd.Run(c)
	}
	if cmd.Class == Read && !cmd.Scripts {
		c.DiscardReply = false // all replicas must stop at the same pack
		return untilLoss(c, func() error { return cmd.Run(c) })
	}
	if cmd.Prefetch != nil && (cmd.Check == nil || cmd.Check(c.Args) == nil) {
		if err := checkLosses(c, func(pr *Prefetcher) { cmd.Prefetch(pr, c.Args) }); err != nil {
			return err
		}
	}
	return cmd.Run(c)
}

// rulesMeetLoss reports whether the maintenance of one of so many streams needs lost entries.
func rulesMeetLoss(c *Call, s *keyspace.StreamValue, budget int) bool {
	return c.packs.lost.declared() && s.HasPacks() && checkLosses(c, func(pr *Prefetcher) { prefetchRules(pr, s, budget) }) != nil
}

// retentionMeetsLoss reports whether a trim of the stream's retention policy needs lost IDs.
func retentionMeetsLoss(c *Call, s *keyspace.StreamValue, t streams.Trim) bool {
	if !c.packs.lost.declared() || !s.HasPacks() {
		return false
	}
	o := trimOptions{Trim: t, refs: keepRefs}
	if s.Retention().Acked {
		o.refs = onlyAcked
	}
	return checkLosses(c, func(*Prefetcher) { tryTrim(c, s, &o) }) != nil
}

// sweepMeetsLoss is like retentionMeetsLoss for retentionPass.sweep.
func sweepMeetsLoss(c *Call, s *keyspace.StreamValue, t streams.Trim, part streams.TrimRange, holders Holders) bool {
	if !c.packs.lost.declared() || !c.packs.lost.ids || !s.HasPacks() {
		return false
	}
	held := newHolds(s, holders.Include)
	return checkLosses(c, func(*Prefetcher) {
		streams.TrimPart(trialOf(c, s), t, c.Limits, part, func(id streams.ID) bool { return !held.has(id) })
	}) != nil
}

// trialOf returns a copy of a stream's entries, whose trims meet the same losses.
func trialOf(c *Call, s *keyspace.StreamValue) *streams.Stream {
	trial := s.Stream.Clone()
	trial.Watch((*packWatcher)(c), streams.PackIDs)
	return trial
}

// tryTrim runs a trim on a copy of the stream, if it could meet a loss.
func tryTrim(c *Call, s *keyspace.StreamValue, o *trimOptions) {
	if !c.packs.lost.ids {
		return
	}
	trial := trialOf(c, s)
	switch o.refs {
	case keepRefs:
		trial.Trim(o.trim(), c.Limits)
	case dropRefs:
		trial.TrimEntries(o.trim(), c.Limits, streams.MaxID, func(streams.ID) bool { return true })
	default:
		walk := newPendingWalk(s)
		trial.TrimEntries(o.trim(), c.Limits, newStreamRefs(s).delivered, func(id streams.ID) bool { return !walk.has(id) })
	}
}

// tryRedrive reads the dead letters of an XQ.REDRIVE, and what it reads of their stream.
func tryRedrive(pr *Prefetcher, o *redrive, args [][]byte) {
	dead, s := pr.watchedStream(args[1]), pr.watchedStream(args[2])
	if dead == nil || s == nil {
		return
	}
	letters, _ := o.find(dead, topic.NameOf(args[2]), args[3], feature.Newest)
	for _, l := range letters {
		pr.one(s, l.id, streams.PackEntries)
		s.RevRange(streams.MinID, l.id) // a reinserted entry joins the block before it
	}
	if len(letters) > 0 {
		tryRedriveSpace(s)
	}
}

// watchedStream returns a stream whose reads are prefetched, or nil. It needs pr.checks.
func (pr *Prefetcher) watchedStream(name []byte) *keyspace.StreamValue {
	k, _ := pr.checks.DB.Get(name, pr.now)
	if k == nil || k.Kind() != keyspace.StreamKind {
		return nil
	}
	return streamOf(k.Watched(pr, streams.PackEntries))
}

// tryRedriveSpace reads what redriveSpace will read from a watched stream, which may be nil.
func tryRedriveSpace(s *keyspace.StreamValue) {
	if space := (redriveSpace{s: s}); s != nil && space.limits() != nil {
		space.measure()
	}
}
