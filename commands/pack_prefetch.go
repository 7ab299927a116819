package commands

import (
	"bytes"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// A write command that waits for disk I/O stalls its whole partition, so the packs (blocks of stream entries on disk) that it will
// need are loaded before it is appended to the log. Command.Prefetch reads the relevant entries from the stream or a recent
// copy. The command itself loads any packs that the prefetch missed.

const (
	// maxPrefetchEntries and maxPrefetchBytes limit how many entries one prefetch reads, and how many bytes it loads
	// without being able to pin them.
	maxPrefetchEntries = 20_000
	maxPrefetchBytes   = 8 << 20
	// readaheadPacks is how many packs (blocks of entries on disk) are loaded in the background from a consumer group's position
	// onward, in case other consumers advance the group first.
	readaheadPacks = 4
	// After a large read, up to maxReadaheadPacks are loaded.
	maxReadaheadPacks = 8
	// maxTries is how many blocks a pass without waits loads from the page cache. A pass
	// that waits needs a copy of the group, which then copies every part that it modifies.
	maxTries = 48
)

// PackedStreams returns a stream for reading, or nil unless it has entries on disk.
type PackedStreams func(db int, name []byte) *keyspace.StreamValue

// Preloader loads the cold entries of commands that are about to be logged.
type Preloader struct {
	Streams PackedStreams
	Lost    *Losses // what their log entry will declare; may be nil
	Level   uint32  // the feature level of that entry
	// MaxCached, unless 0, is how many bytes of a stream's cached entries NeedsLoad relies on. A larger read needs Load to pin them.
	MaxCached int
}

func (p Preloader) prefetcher(r Request, now int64) *Prefetcher {
	return &Prefetcher{streams: p.Streams, lost: p.Lost.from(p.Level), db: r.DBIndex, now: now, values: maxValues}
}

// Prefetches reports whether a write command may need entries that are on disk.
func (c *Command) Prefetches(args [][]byte) bool {
	return c.Prefetch != nil && (c.Name != "xadd" || mayTrim(args))
}

// mayTrim reports whether an XADD may have an option other than a leading IDMP or IDMPAUTO, without parsing it.
func mayTrim(args [][]byte) bool {
	next := 2
	switch {
	case bytes.EqualFold(args[next], []byte("idmp")):
		next += 3
	case bytes.EqualFold(args[next], []byte("idmpauto")):
		next += 2
	}
	return next < len(args) && len(args[next]) >= len("idmp") && args[next][0] > '9' // an ID begins with a digit, or is *
}

// Prefetcher tracks one pass over the on-disk stream entries that a command will need.
type Prefetcher struct {
	streams PackedStreams
	lost    *Losses                                // those that the command works around; may be nil
	pin     func(*streams.Pack, streams.Half) bool // nil in a pass without waits
	missing func() error                           // loads the pack at which a pass without waits has stopped
	checks  *Call                                  // the call that is being applied, in a pass for checkLosses
	values  valueLimit                             // Preloader assumes the newest level; 0 for checkLosses, which must not stop early
	db      int
	now     int64
	entries int   // entries read so far
	probes  bool  // the pass is for NeedsLoad, so Load follows a miss
	inStep  bool  // prefetchStep has begun
	aborts  bool  // see untilLoss
	tries   int   // blocks requested from the page cache so far
	bytes   int64 // bytes of packs loaded so far that are not pinned

	maxCached int // Preloader.MaxCached in a pass for NeedsLoad, and otherwise 0
}

// NeedsLoad reports whether a write command would have to wait for disk I/O when it is applied. It does not block.
func (p Preloader) NeedsLoad(r Request, now int64) (lacks bool) {
	defer recoverWouldBlock(&lacks)
	pr := p.prefetcher(r, now)
	pr.probes = true
	pr.maxCached = p.MaxCached
	return pr.run(r) != nil
}

// Load loads from disk the stream entries that a write command needs. If it fails, the command must not be appended to the log.
// It calls pin for each loaded pack or block, which reports whether that will stay in memory.
func (p Preloader) Load(r Request, now int64, pin func(*streams.Pack, streams.Half) bool) error {
	pr := p.prefetcher(r, now)
	pr.pin = pin
	return pr.run(r)
}

func (pr *Prefetcher) run(r Request) (err error) {
	defer streams.Catch(&err)
	switch {
	case r.Command == nil && string(r.Args[0]) == internalRepack:
		prefetchRepack(pr, r.Args)
	case r.Command == nil || r.Command.Prefetch == nil:
	case r.Command.Check == nil || r.Command.Check(r.Args) == nil:
		r.Command.Prefetch(pr, r.Args)
	}
	return nil
}

// EntersPack implements streams.Watcher.
func (pr *Prefetcher) EntersPack(p *streams.Pack, half streams.Half, waits bool) {
	if pr.checks != nil {
		(*packWatcher)(pr.checks).EntersPack(p, half, waits)
		return
	}
	if pr.aborts {
		pr.lost.abortAt(p, half)
	}
	if waits && pr.pin == nil && !pr.tryLoad(p, half) {
		pr.missing = func() error {
			if _, err := p.Load(half); err != nil {
				return WithCode(err)
			}
			return nil
		}
		panic(wouldBlock{})
	}
	if pr.pin == nil {
		return
	}
	loaded, err := p.Load(half)
	if err != nil {
		panic(err)
	}
	loaded.Release()
	if !pr.pin(p, half) && waits {
		pr.bytes += p.Size()
	}
}

// tryLoad loads a block for a step, or the IDs of a block, if that needs no wait for the disk.
func (pr *Prefetcher) tryLoad(p *streams.Pack, half streams.Half) bool {
	pr.tries++
	_, isBlock := p.Offset()
	at, shared := p.Place().(streams.SharedPlace)
	wanted := pr.inStep || half == streams.PackIDs
	return wanted && pr.tries <= maxTries && isBlock && shared && p.Size() <= maxTriedBytes && at.TryLoad(p, half)
}

// Tolerates implements streams.Watcher.
func (pr *Prefetcher) Tolerates(*streams.PackError) bool { return false }

// HasLosses implements streams.LossWatcher.
func (pr *Prefetcher) HasLosses() bool { return pr.lost != nil }

// Lost implements streams.LossWatcher.
func (pr *Prefetcher) Lost(p *streams.Pack, half streams.Half) bool { return pr.lost.covers(p, half) }

// isLost is streams.Stream.Lost as the command will see it.
func (pr *Prefetcher) isLost(s *keyspace.StreamValue, id streams.ID, half streams.Half) bool {
	return pr.lost != nil && pr.watched(s).Lost(id, half)
}

// more counts an entry, and reports whether the prefetch is still within its limits.
func (pr *Prefetcher) more() bool {
	if pr.checks != nil {
		return pr.checks.packs.steps < maxCheckedSteps
	}
	pr.entries++
	return pr.entries <= maxPrefetchEntries && pr.bytes < maxPrefetchBytes
}

// stream returns the named stream, or nil if it has no entries on disk. The entries must be read through Prefetcher.watched.
func (pr *Prefetcher) stream(name []byte) *keyspace.StreamValue {
	return pr.streams(pr.db, name)
}

func (pr *Prefetcher) watched(s *keyspace.StreamValue) *streams.Stream {
	return s.Watched(pr, streams.PackEntries)
}

// one prefetches the entry with the given ID.
func (pr *Prefetcher) one(s *keyspace.StreamValue, id streams.ID, half streams.Half) {
	switch {
	case s.LastPacked().Less(id) || !pr.more():
	case half == streams.PackIDs:
		pr.watched(s).Has(id)
	case pr.checks != nil: // for a deleted entry, commands read the next one
		(&entryFinder{s: pr.watched(s)}).find(id)
	default:
		pr.watched(s).Range(id, id)
	}
}

// job is like one, for a command that works around a lost entry.
func (pr *Prefetcher) job(s *keyspace.StreamValue, id streams.ID, half streams.Half) {
	if !pr.isLost(s, id, half) {
		pr.one(s, id, half)
	}
}

// from prefetches up to limit entries, starting at id. Unless the client has asked for that count, it stops
// at maxPrefetchBytes: an earlier command of the same pipeline may yet pause or limit the group.
func (pr *Prefetcher) from(s *keyspace.StreamValue, id streams.ID, limit int64, counted bool) {
	last := s.LastPacked()
	if last.Less(id) {
		return
	}
	if !pr.probes { // while every block is cached, the cursor keeps the read-ahead going
		s.Expect(id, streams.PackEntries, readaheadPacks)
	}
	bytes := 0
	cur := pr.watched(s).Preview(id, last)
	defer cur.Close()
	for ; limit != 0 && pr.more() && cur.Next(); limit-- {
		bytes += cur.PackedSize()
		if pr.maxCached > 0 && bytes > pr.maxCached {
			panic(wouldBlock{})
		}
		if !counted && bytes >= maxPrefetchBytes && pr.checks == nil {
			return
		}
	}
	if pr.pin != nil && limit == 0 { // other consumers may be waiting for as much each
		s.Expect(cur.ID(), streams.PackEntries, min(readaheadPacks*bytes/maxPackBytes, maxReadaheadPacks))
	}
}

// deliverable caps the COUNT of a read at MAXINFLIGHT. The entries in flight may be acknowledged first.
func (pr *Prefetcher) deliverable(g *groups.Group, o *readOptions) int64 {
	most := g.Policy().MaxInFlight
	if most > 0 && (o.limit < 0 || o.limit > most) && !o.noAck && pr.checks == nil {
		return most
	}
	return o.limit
}

// pending returns a callback for iterating over a group's pending entries, which prefetches up to limit of them. A negative limit
// means no limit.
func (pr *Prefetcher) pending(s *keyspace.StreamValue, limit int64) func(groups.Pending) bool {
	last := s.LastPacked()
	var find *entryFinder
	return func(p groups.Pending) bool {
		limit--
		if limit == -1 || last.Less(p.ID) || !pr.more() && !pr.checksAllPending() {
			return false
		}
		if find == nil {
			find = &entryFinder{s: pr.watched(s)}
		}
		if !find.s.Lost(p.ID, streams.PackEntries) {
			find.find(p.ID)
		}
		return true
	}
}

// named prefetches the entries with the given IDs. s may be nil.
func (pr *Prefetcher) named(s *keyspace.StreamValue, ids [][]byte, half streams.Half) {
	eachID(s, ids, func(id streams.ID) { pr.one(s, id, half) })
}

// jobs is like named, for a command that works around lost entries.
func (pr *Prefetcher) jobs(s *keyspace.StreamValue, ids [][]byte, half streams.Half) {
	eachID(s, ids, func(id streams.ID) { pr.job(s, id, half) })
}

// eachID calls fn for the valid IDs, unless s is nil.
func eachID(s *keyspace.StreamValue, ids [][]byte, fn func(streams.ID)) {
	if s == nil {
		return
	}
	for _, arg := range ids {
		if id, ok := streams.ParseID(arg, 0); ok {
			fn(id)
		}
	}
}

func prefetchXDel(t *Prefetcher, args [][]byte) {
	t.named(t.stream(args[1]), args[2:], streams.PackIDs)
}

func prefetchXIdmpRecord(t *Prefetcher, args [][]byte) {
	t.named(t.stream(args[1]), args[4:], streams.PackIDs)
}

func prefetchXDelEx(t *Prefetcher, args [][]byte) {
	o, _ := parseDelete(args[2:])
	t.named(t.stream(args[1]), o.ids, streams.PackIDs)
}

func prefetchXAckDel(t *Prefetcher, args [][]byte) {
	o, _ := parseDelete(args[3:])
	t.jobs(t.stream(args[1]), o.ids, streams.PackIDs)
}

func prefetchXClaim(t *Prefetcher, args [][]byte) {
	o, _ := parseClaim(args, t.now)
	half := streams.PackEntries
	if o.justID && !o.force && t.checks == nil {
		half = streams.PackIDs
	}
	t.jobs(t.stream(args[1]), o.ids, half)
}

func prefetchXNack(t *Prefetcher, args [][]byte) {
	o, _ := parseNack(args)
	if o.force { // it looks up the entries that are not pending
		t.named(t.stream(args[1]), o.ids, streams.PackEntries)
	} else {
		t.jobs(t.stream(args[1]), o.ids, streams.PackEntries)
	}
}

func prefetchXQNack(t *Prefetcher, args [][]byte) {
	o, _ := parseXQNack(args)
	t.jobs(t.stream(args[1]), o.ids, streams.PackEntries)
}

// prefetchAcked implements Command.Prefetch for XACK, which reads entries only if the stream's retention policy removes acknowledged
// entries.
func prefetchAcked(t *Prefetcher, args [][]byte) {
	if s := t.stream(args[1]); s != nil && s.Retention() != nil && s.Retention().Acked {
		t.jobs(s, args[3:], streams.PackIDs)
	}
}

func prefetchXReadGroup(t *Prefetcher, args [][]byte) {
	o, _ := parseXReadGroup(args)
	for i, key := range o.keys {
		prefetchForGroup(t, t.stream(key), &o, o.ids[i])
	}
}

func prefetchForGroup(t *Prefetcher, s *keyspace.StreamValue, o *readOptions, id []byte) {
	if s == nil || s.Group(o.group) == nil {
		return
	}
	g := s.Group(o.group)
	after, history, err := parseGroupID(id)
	consumer, known := g.Consumer(o.consumer)
	if !history {
		after = g.LastID()
	}
	if !history && o.claim && t.checks != nil {
		prefetch := t.pending(s, -1)
		g.Ascend(streams.MinID, func(p groups.Pending) bool { return !p.Claimable(t.now, o.minIdle) || prefetch(p) })
	}
	switch from, more := after.Next(); {
	case err != nil || !more:
	case history && known:
		if first, ok := exhaustedFirst(g, consumer, after); ok && (t.checks == nil || t.checks.Level >= feature.OrderedRereads) {
			t.job(s, first.ID, streams.PackEntries)
		}
		g.AscendOwner(consumer, from, t.pending(s, o.limit))
	case !history && g.Rules() != nil:
		if g.Rules().NextIsOldest(o.types) {
			s.Expect(from, streams.PackEntries, readaheadPacks)
		}
		prefetchStep(t, s, g, groups.StepBudget, t.deliverable(g, o), o.types)
	case !history:
		limit := t.deliverable(g, o)
		prefetchDue(t, s, g, limit)
		t.from(s, from, limit, o.limit >= 0)
	}
}

// prefetchStep prefetches for a group with delivery rules. limit is 0 for maintenance.
func prefetchStep(t *Prefetcher, s *keyspace.StreamValue, g *groups.Group, budget int, limit int64, types [][]byte) {
	t.inStep = true
	if t.checks != nil {
		budget *= 2 // the prediction is approximate, and must not end before the step does
	}
	if !g.Rules().Paused(t.now) {
		prefetchDue(t, s, g, limit)
	}
	step := groups.Step{Stream: t.watched(s), Now: t.now, Budget: budget, MaxValues: t.values.of(s), Types: types}
	step.Prefetch(g.Rules(), limit)
}

// prefetchDue prefetches the entries that a queue group will dead-letter next, and up to limit that
// it will redeliver. A negative limit means no limit.
func prefetchDue(t *Prefetcher, s *keyspace.StreamValue, g *groups.Group, limit int64) {
	cold := false
	g.Ascend(streams.MinID, func(oldest groups.Pending) bool {
		cold = !s.LastPacked().Less(oldest.ID)
		return false
	})
	if !cold || !g.Policy().Queue() {
		return
	}
	beyondLimit := t.checks != nil && g.Rules() != nil // a step may release all entries that are due
	g.AscendDue(t.now, func(p groups.Pending) bool {
		switch {
		case limit == 0 && !beyondLimit:
			return false
		case g.Policy().UsedUp(p.Count):
			t.job(s, p.ID, streams.PackEntries)
		case limit != 0:
			t.job(s, p.ID, streams.PackEntries)
			limit--
		}
		return t.more()
	})
}

// prefetchXAutoClaim prefetches the IDs of the entries that it scans, and the entries that it returns.
func prefetchXAutoClaim(t *Prefetcher, args [][]byte) {
	o, _ := parseAutoClaim(args)
	s := t.stream(args[1])
	if s == nil || s.Group(args[2]) == nil {
		return
	}
	g, scans := s.Group(args[2]), o.scanLimit()
	if t.checks != nil {
		g.Ascend(o.start, t.pending(s, scans))
		return
	}
	may := claimRule{g: g, now: t.now, minIdle: o.minIdle, capacity: g.Room()}
	ids, entries := entryFinder{s: t.watched(s), onlyIDs: true}, entryFinder{s: t.watched(s)}
	g.Ascend(o.start, func(p groups.Pending) bool {
		if scans == 0 || s.LastPacked().Less(p.ID) || !t.more() {
			return false
		}
		scans--
		if ids.s.Lost(p.ID, streams.PackEntries) {
			return true
		}
		if !o.justID && o.limit > 0 && may.claim(p) {
			entries.find(p.ID)
			o.limit--
		}
		ids.find(p.ID)
		return true
	})
}

func prefetchRedrive(t *Prefetcher, args [][]byte) {
	o, _ := parseRedrive(args)
	if t.checks != nil {
		tryRedrive(t, &o, args)
		return
	}
	if deadStream := t.stream(args[1]); deadStream != nil {
		t.from(deadStream, o.start, o.count, o.count >= 0)
	}
}

// trim prefetches the IDs that a trim reads.
func (pr *Prefetcher) trim(s *keyspace.StreamValue, o *trimOptions) {
	if pr.checks != nil {
		tryTrim(pr.checks, s, o)
		return
	}
	pr.watched(s).LoadForTrim(o.Trim)
}

// prefetchXTrim prefetches the pack (block of entries on disk) in which the trim ends.
func prefetchXTrim(t *Prefetcher, args [][]byte) {
	how, _ := parseTrim(args)
	if s := t.stream(args[1]); s != nil {
		t.trim(s, &how)
	}
}

// prefetchXAdd is like prefetchXTrim.
func prefetchXAdd(t *Prefetcher, args [][]byte) {
	o, _ := parseAdd(args)
	if o.noEvict && t.checks != nil {
		tryRedriveSpace(t.watchedStream(args[1]))
	}
	if o.Kind == streams.TrimNone {
		return
	}
	if s := t.stream(args[1]); s != nil {
		o.MaxLen -= min(o.MaxLen, 1) // the trim follows the new entry
		t.trim(s, &o.trimOptions)
	}
}

// prefetchXSetID implements Command.Prefetch for XSETID, which reopens the last block if the new ID is within it.
func prefetchXSetID(t *Prefetcher, args [][]byte) {
	s := t.stream(args[1])
	if id, err := parseID(args[2]); s != nil && err == nil && id.Less(s.LastPacked()) {
		last, _ := s.LastEntryID()
		t.one(s, last, streams.PackEntries)
	}
}
