package tiered

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

// ErrMissing is wrapped by the error that Adopt returns when a snapshot references packs that are in no file.
var ErrMissing = errors.New("cold entries are missing")

// Store stores the packs of one data directory. It is safe for concurrent use.
type Store struct {
	files     *packs.Store
	pacer     *pacer.Pacer // may be nil
	logger    *slog.Logger
	cache     cache
	queue     queue
	peers     *rpc.Peers
	fallbacks []*Store
	others    Peers   // nil on a standalone node
	archive   Archive // nil without an archive
	offers    offers
	packer    atomic.Pointer[Packer] // nil until it has its replicas
	piece     atomic.Pointer[served]
	space     atomic.Pointer[func() int64] // returns the disk space available for fetched packs; see LimitFetches

	expected chan func()  // the read-ahead queue; requests are dropped when it is full
	swept    syncx.Signal // notified when files may have become sparse
	unlinked syncx.Signal // notified when files were unlinked

	overdue    atomic.Int64  // the unfinished local reads that are older than hedgeAfter
	replacing  atomic.Int32  // failed reads that are fetching another copy, which has its own timeouts
	lastSource atomic.Uint64 // the node that sent the last fetched pack
	serving    chan struct{} // has a token for each disk read for another node; further ones wait

	aligned  atomic.Bool  // see AtLevel
	behindAt atomic.Int64 // when the Packer last hurried the writer, in Unix ns
	cpu      cpuLoad      // belongs to the goroutine that writes the queue

	loadedTrim atomic.Uint64 // a trimHash that has needed no load since the last log entry, or 0

	reads, hits, waits, repaired, fetched atomic.Uint64
	longestWait                           atomic.Int64

	damaged      damageSet
	wasLost      map[packs.Key]bool // missing packs of which the previous process found no copy
	unrepairable atomic.Bool        // the last repair found no copy of some pack
}

// Open opens the packs in a data directory.
func Open(fs vfs.FS, dir string, logger *slog.Logger) (*Store, error) {
	return open(packs.Open, fs, dir, logger)
}

// OpenReadOnly is like Open, but never modifies the directory.
func OpenReadOnly(fs vfs.FS, dir string, logger *slog.Logger) (*Store, error) {
	return open(packs.OpenReadOnly, fs, dir, logger)
}

func open(store func(vfs.FS, string) (*packs.Store, error), fs vfs.FS, dir string, logger *slog.Logger) (s *Store, err error) {
	s = &Store{logger: logger, expected: make(chan func(), maxExpected), swept: syncx.NewSignal(), unlinked: syncx.NewSignal(), wasLost: map[packs.Key]bool{}}
	if s.files, err = store(fs, dir); err != nil {
		return nil, err
	}
	s.cache.init()
	s.queue.init()
	s.damaged.init()
	for _, f := range s.files.Files() {
		if f.TableErr != nil {
			s.noteDamage(damage{file: f.Number}, f.TableErr)
		}
	}
	return s, nil
}

// SetPacer sets the node's pacer. It must be called before Run.
func (s *Store) SetPacer(p *pacer.Pacer) {
	s.pacer = p
	s.files.SetPacer(p)
	s.SetPace(Hurried, 0)
}

// keepOpenFor limits how long a pack file stays open, so that an idle node holds no descriptors for them.
const keepOpenFor = 5 * time.Second

// KeepOpen sets how many pack files may stay open between reads. The default is none.
func (s *Store) KeepOpen(files int) { s.files.KeepOpen(files) }

// Close closes the store. Run must have returned.
func (s *Store) Close() error { return s.files.Close() }

// Run writes new packs, reads ahead, and compacts, scrubs and frees the files, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { (&queueWriter{store: s}).run(ctx) })
	all.Go(func() { s.scrub(ctx) })
	all.Go(func() { s.freeUnlinked(ctx) })
	all.Go(func() {
		for syncx.Sleep(ctx, keepOpenFor) {
			s.files.CloseKept()
			s.cache.decay()
		}
	})
	for range loaders {
		all.Go(func() { s.loadExpected(ctx) })
	}
	all.Wait()
}

func keyOf(p *streams.Pack) packs.Key {
	n := p.Number()
	return packs.Key{Index: n.Index, Group: n.Group, Count: n.Count, Hash: p.Hash()}
}

// FileOf returns the number of the file that contains a pack, or false if there is none.
func (s *Store) FileOf(p *streams.Pack) (uint64, bool) {
	r := s.files.Find(keyOf(p))
	if r == nil {
		return 0, false
	}
	return r.FileOf(), true
}

// Adopt links restored packs to their files. It returns an error for the first pack that is in no file, unless another node or the
// archive may have it.
func (s *Store) Adopt(restored []keyspace.NewPack) error {
	var missing []keyspace.NewPack
	for _, p := range restored {
		r := s.files.Find(keyOf(p.Pack))
		if r == nil {
			missing = append(missing, p)
			if !s.hasCopies() {
				continue
			}
			r = s.files.RecordFor(keyOf(p.Pack), p.Size())
			s.damaged.add(damage{pack: r})
			if s.wasLost[r.Key()] {
				s.noteLost(r)
			}
		}
		p.Shelve(location{store: s, record: r})
	}
	if !s.hasCopies() || len(missing) == 0 {
		return Missing(missing)
	}
	if !s.hasReplicas() && !s.archive.Follows() { // the log replay of a standalone primary may need the packs, so fetch them from the archive now
		m := newRepairer(s)
		_ = m.repair(context.Background()) // ignore the error; Missing reports any remaining packs more precisely
		return Missing(slices.DeleteFunc(missing, func(p keyspace.NewPack) bool { return s.files.Find(keyOf(p.Pack)) != nil }))
	}
	first := missing[0]
	s.logger.Error("cold entries are missing from the pack files; requesting them from other nodes",
		"code", "pack-damaged", "packs", len(missing), "first", first.Number(), "database", first.Of.DB, "stream", topic.NameOf(first.Of.Name))
	return nil
}

// unreadable returns the packs that are missing, or known to be damaged.
func (s *Store) unreadable(all []keyspace.NewPack) (keys []packs.Key) {
	for _, p := range all {
		if k := keyOf(p.Pack); s.findIntact(k) == nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// adoptLost lets a standalone node start without packs that are in no file.
func (s *Store) adoptLost(missing []keyspace.NewPack) {
	first := missing[0]
	s.logger.Error("cold entries are missing from the pack files; starting without them: see millrace health",
		"code", "pack-damaged", "packs", len(missing), "first", first.Number(), "database", first.Of.DB, "stream", topic.NameOf(first.Of.Name))
	s.files.NumberAbove(uint64(time.Now().Unix())) // the missing files may be put back, so their names must stay free
	for _, p := range missing {
		r := s.files.RecordFor(keyOf(p.Pack), p.Size())
		s.damaged.add(damage{pack: r})
		s.noteLost(r)
		p.Shelve(location{store: s, record: r})
	}
}

// Missing returns the error for packs that are in no file, with its remedy, or nil if all is empty.
func Missing(all []keyspace.NewPack) error {
	if len(all) == 0 {
		return nil
	}
	return fmt.Errorf("%w; restore the files, a backup or the archive, or run millrace recover to create a new data directory without these entries",
		DescribeMissing(all))
}

// DescribeMissing is like Missing, without the remedy.
func DescribeMissing(all []keyspace.NewPack) error {
	if len(all) == 0 {
		return nil
	}
	first := all[0]
	return fmt.Errorf("%w: pack %v of stream %.200q in database %d is not in any file in directory %s (%s missing in all)",
		ErrMissing, first.Number(), topic.NameOf(first.Of.Name), first.Of.DB, packs.DirName, display.Count(len(all), "pack is", "packs are"))
}

// Names lists the packs that a snapshot references.
type Names []*packs.Record

// NamesOf returns the packs of a view, once all of them are durable.
func (s *Store) NamesOf(v *keyspace.View) (names Names, err error) {
	if !v.HasPacks() {
		return nil, nil
	}
	if err := s.Flush(); err != nil {
		return nil, err
	}
	for _, p := range v.Packs() {
		names = names.With(p)
	}
	return names, nil
}

// With appends a pack, which must already have a file.
func (n Names) With(p *streams.Pack) Names { return append(n, p.Place().(location).record) }

func recordsOf(all []Names) [][]*packs.Record {
	records := make([][]*packs.Record, len(all))
	for i, names := range all {
		records[i] = names
	}
	return records
}

// Sweep deletes the packs that no snapshot in kept references. It spares the packs for which young returns true (those created after
// their group's newest snapshot), and those of a snapshot that a leader is about to send.
func (s *Store) Sweep(kept []Names, young func(group uint32, index uint64) bool) error {
	removed, err := s.files.Sweep(recordsOf(kept), func(k packs.Key) bool { return young(k.Group, k.Index) || s.offers.name(k) })
	s.forgetGone()
	if removed > 0 {
		s.unlinked.Notify()
	}
	s.swept.Notify()
	return err
}

// Waited records that a partition had to wait for a pack.
func (s *Store) Waited(took time.Duration) {
	s.waits.Add(1)
	for was := s.longestWait.Load(); int64(took) > was && !s.longestWait.CompareAndSwap(was, int64(took)); was = s.longestWait.Load() {
	}
}

// ResetCounts resets the read and wait counters.
func (s *Store) ResetCounts() {
	s.reads.Store(0)
	s.hits.Store(0)
	s.waits.Store(0)
	s.longestWait.Store(0)
}

// Unwritten returns the bytes of the packs that are only in memory so far.
func (s *Store) Unwritten() int64 { return s.queue.bytes.Load() }

// Memory returns the bytes of the unwritten packs and of the cache.
func (s *Store) Memory() int64 { return s.Unwritten() + s.cache.bytes.Load() }

// Stored returns the total size of the packs on disk, as streams.Pack.Size counts it.
func (s *Store) Stored() int64 { return s.files.Stats().Size }

// Missing returns the size of the packs that the node has yet to fetch.
func (s *Store) Missing() int64 { return s.offers.missing() }

// Stats returns the store's share of the statistics. Packer.Stats adds the rest.
func (s *Store) Stats() stats.Packs {
	files := s.files.Stats()
	return stats.Packs{
		ColdEntries: stats.ColdEntries{Files: files.Bytes, Damaged: s.damaged.reported()},
		Dead:        files.DeadBytes, Unwritten: s.Unwritten(), Cached: s.cache.bytes.Load(),
		Missing: s.offers.missing(), Repaired: s.repaired.Load(), Fetched: s.fetched.Load(),
		Reads: s.reads.Load(), Hits: s.hits.Load(), Waits: s.waits.Load(), LongestWait: time.Duration(s.longestWait.Load()),
	}
}
