package partitions

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/figures"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/shelf"
	"github.com/millrace-io/millrace/streams"
)

const (
	// The packer looks at the states every lookBusy while they change, else every lookIdle, and every lookSeldom as long as all
	// entries stay in memory.
	lookBusy   = 10 * time.Millisecond
	lookIdle   = 50 * time.Millisecond
	lookSeldom = time.Second
	// packedAtOnce is how many bytes one log entry packs, about.
	packedAtOnce = 8 << 20
	// unpackedAtOnce is how many packs one log entry brings back. The cache has room for them.
	unpackedAtOnce = 8
	// sparseEvery is how often the packer looks for packs with less than one in sparsePart of their bytes left.
	sparseEvery = 10 * time.Second
	sparsePart  = 4
	// maxBehind is how many bytes may wait for the disk beyond stream-memory before they are written without compression.
	maxBehind = 64 << 20
)

// ErrPacksInCluster says that a cluster can't have packs.
var ErrPacksInCluster = errors.New("only a node on its own can keep entries of streams on disk: in a cluster stream-memory must be all")

// Packer decides which entries of streams leave the memory, and which come back. It logs that, so a start comes to the same packs.
type Packer struct {
	set   *Set
	shelf *shelf.Shelf

	budget atomic.Int64 // what stream-memory comes to; 0: all entries stay in memory
	behind atomic.Int64 // since when more waits for the disk than that allows, in Unix ns; 0: it does not

	// logging is held while commands for packs are on their way to the log, and covers what follows.
	logging  sync.Mutex
	owed     int64     // bytes that are still to be packed
	pause    time.Time // until which nothing is logged, after a failure
	sparseAt time.Time // of the next look for sparse packs
	warned   bool      // that the packs do not fit into the memory
}

// Follow has a change of stream-memory checked.
func (k *Packer) Follow(live *config.Live) {
	live.OnChange("stream-memory", func(c *config.Config) error {
		if k.set.o.Cluster != nil && c.StreamMemory != config.StreamMemoryAll {
			return ErrPacksInCluster
		}
		return nil
	})
}

// Run packs and unpacks until ctx ends.
func (k *Packer) Run(ctx context.Context) {
	for k.set.o.Cluster == nil {
		pause := lookIdle
		if k.set.copyPacked() {
			pause = lookBusy
		}
		switch {
		case k.step(ctx):
			pause = 0
		case k.budget.Load() == 0 && k.set.sums().Packs == 0:
			pause = lookSeldom
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// step logs what is due, and reports whether there may be more.
func (k *Packer) step(ctx context.Context) (more bool) {
	k.logging.Lock()
	defer k.logging.Unlock()
	sums, now := k.set.sums(), time.Now()
	budget := k.settle(sums, now)
	var err error
	switch {
	case now.Before(k.pause):
	case budget == 0 && sums.Packs == 0:
		err = k.shelf.Unprepare()
	case budget == 0:
		more, err = k.unpack(ctx, func(streams.Held, bool) bool { return true })
	case k.owes(sums, budget):
		more, err = k.pack(ctx)
	case now.After(k.sparseAt) && sums.Packs > 0:
		// The first pack of a stream is about to be trimmed away, and stays.
		if more, err = k.unpack(ctx, func(h streams.Held, first bool) bool { return !first && h.Bytes < h.Size()/sparsePart }); !more {
			k.sparseAt = now.Add(sparseEvery)
		}
	}
	if err != nil && ctx.Err() == nil {
		k.set.o.Logger.Error("old entries can't be moved between memory and disk", "err", err)
		k.pause = now.Add(snapshotAgain)
	}
	return more && err == nil
}

// settle computes the budget, and tells the shelf what follows from it.
func (k *Packer) settle(sums keyspace.StreamSums, now time.Time) (budget int64) {
	c := k.set.o.Live.Config()
	budget, all := budgetOf(c, k.set.Dataset()-sums.Sealed)
	k.shelf.SetCache(budget / cachePart)
	pace, over := shelf.Gentle, sums.Sealed+k.shelf.Unwritten()-budget
	switch {
	case k.shelf.Unwritten() == 0 || over <= 0:
		k.behind.Store(0)
	case over > maxBehind:
		pace = shelf.Plain
	default:
		pace = shelf.Hurried
	}
	if k.shelf.SetPace(pace, budget/packedPart); pace != shelf.Gentle {
		k.behind.CompareAndSwap(0, now.UnixNano())
	}
	fits := sums.Packs == 0 || fitsIntoMemory(c, k.set.Dataset()+sums.PackSize)
	if all && !fits && !k.warned {
		k.set.o.Logger.Warn("the streams do not fit into the memory: old entries stay on disk, as with stream-memory auto", "packed", sums.PackSize)
	}
	if k.warned = all && !fits; all && fits {
		budget = 0
	}
	k.budget.Store(budget)
	return budget
}

// owes reports whether there is something to pack. That begins when the recent entries have all that the cache leaves of the
// budget, and ends when a part of them is packed.
func (k *Packer) owes(sums keyspace.StreamSums, budget int64) bool {
	if limit := budget - budget/cachePart; k.owed <= 0 && sums.Sealed > limit && k.hasRoom() {
		k.owed = sums.Sealed - limit + limit/packedPart
	}
	return k.owed > 0
}

// hasRoom reports whether the disk has room for packs. The log comes first.
func (k *Packer) hasRoom() bool {
	free, err := k.set.o.Disk.Free()
	return err != nil || free >= k.reserve()
}

// reserve returns how many bytes of the disk packs leave to the log.
func (k *Packer) reserve() int64 {
	size, _ := k.set.o.Disk.Size() // 0: not known
	return 2*min(k.set.o.Live.Config().SnapshotLogBytes, maxReserve) + size/20
}

const maxReserve = 1 << 60 // so that the sum can't overflow

// pack logs one entry that packs the largest streams of the partition that has most.
func (k *Packer) pack(ctx context.Context) (more bool, err error) {
	most := k.set.All[0]
	for _, pt := range k.set.All {
		if pt.sums().Sealed > most.sums().Sealed {
			most = pt
		}
	}
	var all [][][]byte
	most.Inspect(func(replication.StateMachine, int64) {
		left := min(k.owed, packedAtOnce)
		for _, s := range most.Machine.Packable() {
			if left <= 0 {
				break
			}
			if args := most.Machine.NextPack(s.StreamName, left); args != nil {
				all, left = append(all, args), left-s.Bytes
			}
		}
	})
	before := most.packed.Load()
	err = k.log(ctx, most, all)
	made := most.packed.Load() - before
	if k.owed -= made; made == 0 { // the streams are too small, or have been trimmed meanwhile
		k.owed, k.pause = 0, time.Now().Add(lookSeldom)
	}
	return k.owed > 0, err
}

// unpack logs one entry that brings back some of the packs that are wanted. first says that a stream has no older one.
func (k *Packer) unpack(ctx context.Context, wanted func(h streams.Held, first bool) bool) (more bool, err error) {
	for _, pt := range k.set.All {
		pt.copyPacked()
		var all [][][]byte
		for name, s := range pt.packedStreams() {
			first := true
			s.EachPack(func(h streams.Held) bool {
				if len(all) < unpackedAtOnce && wanted(h, first) {
					if _, err := h.Load(streams.PackEntries); err == nil { // else it stays, and the shelf reports it
						all = append(all, commands.Unpack(name, h.First))
					}
				}
				first = false
				return len(all) < unpackedAtOnce
			})
		}
		if len(all) > 0 {
			return true, k.log(ctx, pt, all)
		}
	}
	k.pause = time.Now().Add(lookIdle)
	return false, nil
}

// log logs commands for packs, and returns when they are applied.
func (k *Packer) log(ctx context.Context, pt *Partition, all [][][]byte) error {
	if len(all) == 0 {
		return nil
	}
	if err := k.set.Allows(commands.LevelPacks, "stream-memory"); err != nil {
		return err
	}
	if err := k.shelf.Prepare(); err != nil {
		return err
	}
	done := make(reply, len(all))
	for _, args := range all {
		pt.SubmitInternal(&replication.Request{Args: args, To: done})
	}
	return k.set.await(ctx.Done(), done)
}

// PackAll packs all sealed chunks, and returns when the packs are on disk.
func (k *Packer) PackAll(ctx context.Context) error {
	if k.set.o.Cluster != nil {
		return ErrPacksInCluster
	}
	k.logging.Lock()
	defer k.logging.Unlock()
	for _, pt := range k.set.All {
		for made := int64(packedAtOnce); made >= packedAtOnce/2; {
			before := pt.packed.Load()
			if err := k.log(ctx, pt, pt.commands().PackAll()); err != nil {
				return err
			}
			made = pt.packed.Load() - before
		}
		pt.copyPacked()
	}
	k.set.copyPacked()
	return k.shelf.Flush()
}

// Figures returns the figures of packs.
func (k *Packer) Figures() figures.Packs {
	f, sums := k.shelf.Figures(), k.set.sums()
	f.Count, f.Bytes, f.Budget = sums.Packs, sums.PackSize, k.budget.Load()
	if since := k.behind.Load(); since != 0 {
		f.Behind = time.Since(time.Unix(0, since))
	}
	return f
}

// Needs returns how many bytes of the disk have to be free for packs to be written; 0 if there are none to come.
func (k *Packer) Needs() int64 {
	if k.budget.Load() == 0 {
		return 0
	}
	return k.reserve()
}
