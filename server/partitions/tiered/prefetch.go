package tiered

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/streams"
)

const (
	// keepPinned is how long the packs of a command stay pinned if nothing reports that it has run.
	keepPinned = 2 * time.Second
	// maxUnpinned is how many bytes of cached entries a read may rely on without pinning them. The reads of
	// other groups can evict more before it runs.
	maxUnpinned = 256 << 10
	// manyPacks is the number of packs from which other nodes are asked to prefetch a command too. Its arguments may have up to
	// maxAnnounced bytes.
	manyPacks    = 16
	maxAnnounced = 512 << 10
)

// Prefetch makes a write wait until there is memory for it, and until the packs that it needs are loaded. Only the write's own
// connection is blocked.
func (p *Packer) Prefetch(q *replication.Request) { p.PrefetchWithin(q, maxThrottle) }

// PrefetchWithin is like Prefetch, with a limit on the wait for memory.
func (p *Packer) PrefetchWithin(q *replication.Request, limit time.Duration) {
	if q.Kind != replication.Change {
		return
	}
	throttled := p.throttled.Load() && mayGrow(q)
	trim := trimHash(q)
	if !throttled && trim != 0 && p.store.loadedTrim.Load() == trim {
		return
	}
	touching := appendTouching(nil, q)
	if !throttled && (touching == nil || !p.needsLoad(touching)) {
		if trim != 0 && p.store.Whole() {
			p.store.loadedTrim.Store(trim)
		}
		return
	}
	pinned, last := &pins{cache: &p.store.cache}, q
	if n := len(q.Exec); n > 0 {
		last = q.Exec[n-1]
	}
	last.Release = pinned.release
	// What a later command reads may depend on this one, and must be predicted exactly if it could be unreadable.
	q.Holds = q.Holds || throttled || !p.store.Whole()
	rejectable := needsMemory(q)
	q.Load = func() error {
		if throttled && !p.awaitMemory(limit) && rejectable {
			return p.MemoryError()
		}
		defer pinned.expire()
		if err := p.load(pinned, touching...); err != nil {
			return commands.WithCode(err)
		}
		if pinned.packs() >= manyPacks {
			p.announce(context.Background(), touching...)
		}
		return nil
	}
}

// trimHash identifies the stream and the trim of an XADD that begins with MAXLEN or MINID, and is 0 for other requests. Producers
// repeat the same trim, and checking each would cost as much as the XADD.
func trimHash(q *replication.Request) (hash uint64) {
	cmd, _ := q.Op.(*commands.Command)
	if cmd == nil || cmd.Name != "xadd" || len(q.Args[2]) == 0 || q.Args[2][0]|0x20 != 'm' {
		return 0
	}
	hash = uint64(q.DB)
	for _, arg := range q.Args[1:5] {
		hash = xxh3.HashSeed(arg, hash)
	}
	return hash
}

// appendTouching appends the commands of a request that may read cold entries.
func appendTouching(to []commands.Request, q *replication.Request) []commands.Request {
	if cmd, _ := q.Op.(*commands.Command); cmd != nil && q.Exec == nil && cmd.Prefetches(q.Args) {
		return append(to, commands.Request{Command: cmd, Args: q.Args, DBIndex: q.DB})
	}
	for _, one := range q.Exec {
		to = appendTouching(to, one)
	}
	return to
}

// findPacked calls find for the replicas that may have a stream with packs under that name, and returns the first result.
func (p *Packer) findPacked(name []byte, find func(*Replica) *keyspace.StreamValue) *keyspace.StreamValue {
	slot := keyspace.Slot(name)
	for _, r := range p.all() {
		if slots := r.coldSlots.Load(); slots == nil || !slots.Has(slot) {
			continue
		}
		if s := find(r); s != nil {
			return s
		}
	}
	return nil
}

// needsLoad reports whether commands may have to wait for the disk. It never waits for a lock of a partition.
func (p *Packer) needsLoad(touching []commands.Request) bool {
	var locked []*Replica
	defer func() {
		for _, r := range locked {
			r.partition.ReadLock().RUnlock()
		}
	}()
	unknown := false
	packed := p.preloader(func(db int, name []byte) *keyspace.StreamValue {
		return p.findPacked(name, func(r *Replica) *keyspace.StreamValue {
			if r.partition.ReadLock().TryRLock() {
				locked = append(locked, r)
				return r.machine.State().PackedStream(db, name)
			}
			s, ok := r.copies.get(keyspace.StreamName{DB: db, Name: string(name)})
			// A command that reaches a damaged pack after it is logged can stop the node. A copy is too stale to rule that out.
			unknown = unknown || !ok || !p.store.Whole()
			return s
		})
	})
	now := time.Now().UnixMilli()
	return slices.ContainsFunc(touching, func(one commands.Request) bool { return packed.NeedsLoad(one, now) || unknown })
}

func (p *Packer) preloader(find commands.PackedStreams) commands.Preloader {
	pre := commands.Preloader{Streams: find, Lost: p.store.Declared(), MaxCached: maxUnpinned}
	if pre.Lost != nil {
		pre.Level, _ = p.o.Node.Levels()
	}
	return pre
}

// load loads and pins the packs that commands need in the current state.
func (p *Packer) load(pinned *pins, touching ...commands.Request) error {
	for _, one := range touching {
		if err := p.loadOne(pinned, one); err != nil {
			return err
		}
	}
	return nil
}

// loadOne tries again if it has found a new loss, which the command may work around.
func (p *Packer) loadOne(pinned *pins, q commands.Request) error {
	for {
		pre := p.preloader(func(db int, name []byte) *keyspace.StreamValue {
			return p.findPacked(name, func(r *Replica) *keyspace.StreamValue { return r.copyFor(db, name, q.Args) })
		})
		err := pre.Load(q, time.Now().UnixMilli(), pinned.add)
		if !IsDamage(err) || p.store.Declared() == pre.Lost {
			return err
		}
	}
}

// announce asks the other nodes to load the packs that commands need, and waits briefly for them. Otherwise their replicas would wait
// for the disk while they apply the commands.
func (p *Packer) announce(ctx context.Context, touching ...commands.Request) {
	var q prefetchRequest
	bytes := 0
	for _, one := range touching {
		q.Commands = append(q.Commands, announced{DB: one.DBIndex, Args: one.Args, Internal: one.Command == nil})
		for _, arg := range one.Args {
			bytes += len(arg)
		}
	}
	if nodes := p.store.reachable(); len(nodes) > 0 && bytes <= maxAnnounced {
		prefetchPacks.All(ctx, p.store.peers, nodes, q) // a node that fails loads the packs when it needs them
	}
}

func (s *Store) handlePrefetch(_ context.Context, _ mesh.Identity, q prefetchRequest) (_ rpc.None, err error) {
	p, pinned := s.packer.Load(), &pins{cache: &s.cache}
	defer pinned.expire()
	for _, one := range q.Commands {
		if p == nil || err != nil || len(one.Args) == 0 {
			break
		}
		r := commands.Request{DBIndex: one.DB, Args: one.Args}
		if !one.Internal {
			r.Command, err = p.o.Table.Resolve(one.Args)
		}
		if err == nil {
			err = p.load(pinned, r)
		}
	}
	return rpc.None{}, err
}

// pins keeps the packs of a command in the cache. It is safe for concurrent use, as a request may be split among partitions.
type pins struct {
	cache *cache
	mu    sync.Mutex // guards the fields below
	items []*item
	timer *time.Timer
}

// add pins a pack or block that was just loaded, and reports whether it could.
func (ps *pins) add(p *streams.Pack, is streams.Half) bool {
	at, ok := p.Place().(location)
	if !ok {
		return true // it has not left memory yet
	}
	it := ps.cache.pin(at.half(is))
	if it == nil {
		return false
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.items = append(ps.items, it)
	return true
}

// packs returns approximately how many different packs are pinned.
func (ps *pins) packs() (n int) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for i, it := range ps.items {
		if i == 0 || it.of != ps.items[i-1].of {
			n++
		}
	}
	return n
}

// expire schedules release.
func (ps *pins) expire() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if len(ps.items) > 0 {
		ps.timer = time.AfterFunc(keepPinned, ps.release)
	}
}

func (ps *pins) release() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.timer != nil {
		ps.timer.Stop()
	}
	ps.cache.unpin(ps.items)
	ps.items = nil
}
