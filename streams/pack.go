package streams

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// PackNumber identifies a pack by the Raft log entry that created it.
type PackNumber struct {
	Index uint64 // index of the log entry
	Group uint32 // Raft group that owns the log
	Count uint32 // distinguishes packs created by the same log entry
}

func (n PackNumber) String() string { return fmt.Sprintf("%d-%d-%d", n.Group, n.Index, n.Count) }

// PackHash is the XXH3-128 hash of a pack's entries. A log that has lost its tail can reuse a pack number, so only number and hash
// together identify the contents.
type PackHash = [16]byte

// Half selects one of the two encodings of a pack: the full entries, or only their IDs and sizes.
type Half uint8

// The two encodings of a pack. PackEntries supports every operation that PackIDs supports.
const (
	// PackEntries contains the chunks as they were when they were packed.
	PackEntries Half = iota
	// PackIDs contains the same chunks, with each entry's names and values replaced by their stored size and their size in a RESP
	// reply.
	PackIDs
)

// A Pack is an immutable sequence of consecutive chunks. Its bytes stay in memory until Shelve offloads them to tiered storage. A Pack
// is shared between streams and their clones, and is safe for concurrent use.
type Pack struct {
	number   PackNumber
	size     int64 // total size of the chunks' buffers; for a shared pack or a block, of their encodings
	whole    *Pack // for a block, its shared pack
	offset   int64 // for a block, its position
	shared   bool
	hashing  sync.Once
	hash     PackHash
	resident atomic.Pointer[Opened] // the in-memory copy; nil after Shelve, and for a pack restored from a snapshot
	place    atomic.Pointer[Place]
}

// Place is the storage location of one offloaded pack. Its methods must be safe for concurrent use.
type Place interface {
	// InMemory returns the requested encoding of the pack if it is available without blocking, and nil otherwise. It may return the
	// full entries when asked for the IDs.
	InMemory(Half) *Opened
	// Load returns the requested encoding of the pack, decoded by Pack.Open. It may block on I/O.
	Load(*Pack, Half) (*Opened, error)
	// Expect is a prefetch hint: this encoding of the pack will be needed soon. It does not block.
	Expect(*Pack, Half)
	// Passed is a hint that a reader has finished reading this encoding of the pack.
	Passed(Half)
}

// Number returns the number of the pack.
func (p *Pack) Number() PackNumber { return p.number }

// Size returns the size of the packed entries in bytes, including those deleted after packing.
func (p *Pack) Size() int64 { return p.size }

// Hash returns the hash of the pack. The first call for a new pack computes it.
func (p *Pack) Hash() PackHash {
	p.hashing.Do(func() {
		if o := p.resident.Load(); o != nil {
			p.hash = HashOfPack(o.appendEntries(make([]byte, 0, o.memory)))
		}
	})
	return p.hash
}

// HashOfPack returns the hash of a pack with these entries.
func HashOfPack(entries []byte) PackHash { return xxh3.Hash128(entries).Bytes() }

// Shelve records where the pack is stored, and releases the in-memory copy.
func (p *Pack) Shelve(at Place) {
	p.Hash()
	p.place.Store(&at)
	p.resident.Store(nil)
}

// Halves returns the two encodings of the pack: IDs only, and full entries. It returns nil if Shelve has already offloaded the pack.
// The results reuse the buffers forIDs and forEntries, which may be nil.
func (p *Pack) Halves(forIDs, forEntries []byte) (ids, entries []byte) {
	o := p.resident.Load()
	if o == nil {
		return nil, nil
	}
	entries = o.appendEntries(slices.Grow(forEntries[:0], int(o.memory)))
	p.hashing.Do(func() { p.hash = HashOfPack(entries) })
	if p.shared {
		return o.appendSharedIDs(forIDs[:0]), entries
	}
	return appendIDs(forIDs[:0], o.chunks), entries
}

// Memory returns the memory that Shelve will release.
func (p *Pack) Memory() int64 {
	if o := p.resident.Load(); o != nil {
		return o.memory
	}
	return 0
}

// Place returns where the pack is stored, or nil if Shelve has not been called.
func (p *Pack) Place() Place {
	if at := p.place.Load(); at != nil {
		return *at
	}
	if p.whole == nil {
		return nil
	}
	if at, ok := p.whole.Place().(SharedPlace); ok {
		return at.Block(p.offset)
	}
	return nil
}

// Load returns the IDs or the full entries of the pack, as half selects. It may block on I/O. Any error is a *PackError.
func (p *Pack) Load(half Half) (*Opened, error) {
	if o := p.inMemory(half); o != nil {
		return o, nil
	}
	at := p.Place()
	if at == nil {
		return nil, &PackError{p.number, ErrNoPlace}
	}
	o, err := at.Load(p, half)
	if err != nil {
		return nil, &PackError{p.number, err}
	}
	return o, nil
}

func (p *Pack) inMemory(half Half) *Opened {
	if o := p.resident.Load(); o != nil {
		return o
	}
	if p.whole != nil {
		if o := p.whole.resident.Load(); o != nil {
			return o.block(p)
		}
	}
	if at := p.Place(); at != nil {
		return at.InMemory(half)
	}
	return nil
}

func (p *Pack) prefetch(half Half) {
	if at := p.Place(); at != nil {
		at.Expect(p, half)
	}
}
