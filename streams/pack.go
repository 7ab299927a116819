package streams

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// PackNumber names a pack by the place in a log that made it.
type PackNumber struct {
	Index uint64 // of the log entry
	Group uint32 // whose log it is
	Count uint32 // tells the packs of that entry apart
}

func (n PackNumber) String() string { return fmt.Sprintf("%d-%d-%d", n.Group, n.Index, n.Count) }

// PackHash is the XXH3-128 of a pack's entries. A log that has lost its end gives a number out again, so only number
// and hash together name the bytes.
type PackHash = [16]byte

// Half is one of the two forms of a pack's bytes.
type Half uint8

// The halves. What can be done with the IDs can be done with the entries, too.
const (
	// PackEntries are the chunks as they were when they were packed.
	PackEntries Half = iota
	// PackIDs are the same chunks with two sizes in place of the names and values of each entry.
	PackIDs
)

// A Pack is the bytes of a run of chunks, which never change. They are in memory until Shelve gives them another place.
// Streams, their clones and any goroutine share it.
type Pack struct {
	number  PackNumber
	size    int64 // of the chunks' buffers
	hashing sync.Once
	hash    PackHash
	fresh   atomic.Pointer[Opened] // nil once it has a place, and after a restore
	place   atomic.Pointer[Place]
}

// Place keeps the bytes of one pack outside of the stream. Any goroutine may call its methods.
type Place interface {
	// InMemory returns that half, or the entries in place of the IDs, if that takes no wait. Else it returns nil.
	InMemory(Half) *Opened
	// Load returns a half that Pack.Open has made. It may wait for a disk.
	Load(*Pack, Half) (*Opened, error)
	// Expect says that the half will be needed soon. It does not wait.
	Expect(*Pack, Half)
	// Passed says that a reader has come to the end of the half.
	Passed(Half)
}

// Number returns the number of the pack.
func (p *Pack) Number() PackNumber { return p.number }

// Size returns the bytes of the entries that were packed, with those that were deleted since.
func (p *Pack) Size() int64 { return p.size }

// Hash returns the hash of the pack. The first call for a new pack computes it.
func (p *Pack) Hash() PackHash {
	p.hashing.Do(func() {
		if o := p.fresh.Load(); o != nil {
			p.hash = HashOfPack(o.appendEntries(make([]byte, 0, o.memory)))
		}
	})
	return p.hash
}

// HashOfPack returns the hash of a pack with these entries.
func HashOfPack(entries []byte) PackHash { return xxh3.Hash128(entries).Bytes() }

// Shelve gives the pack its place, and lets go of its memory.
func (p *Pack) Shelve(at Place) {
	p.Hash()
	p.place.Store(&at)
	p.fresh.Store(nil)
}

// Halves returns the bytes of a pack that has no place yet; nil if it has one. They take the memory of the two buffers, which may be nil.
func (p *Pack) Halves(forIDs, forEntries []byte) (ids, entries []byte) {
	o := p.fresh.Load()
	if o == nil {
		return nil, nil
	}
	entries = o.appendEntries(slices.Grow(forEntries[:0], int(o.memory)))
	p.hashing.Do(func() { p.hash = HashOfPack(entries) })
	return o.appendIDs(forIDs[:0]), entries
}

// Place returns where the bytes of the pack are; nil as long as it has them itself.
func (p *Pack) Place() Place {
	if at := p.place.Load(); at != nil {
		return *at
	}
	return nil
}

// Load returns a half of the pack. It may wait for a disk. Its error is a *PackError.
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
	if o := p.fresh.Load(); o != nil {
		return o
	}
	if at := p.Place(); at != nil {
		return at.InMemory(half)
	}
	return nil
}

func (p *Pack) expect(half Half) {
	if at := p.Place(); at != nil {
		at.Expect(p, half)
	}
}
