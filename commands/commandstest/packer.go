package commandstest

import (
	"fmt"
	"math/rand/v2"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// Packer moves stream entries between memory and packs on a simulated disk, at random. New packs are evicted from memory immediately.
type Packer struct {
	// Unreadable, if non-nil, is returned by every load of entries.
	Unreadable error
	// Lost, if non-nil, selects further loads that fail.
	Lost  func(*streams.Pack, streams.Half) bool
	Loads int // number of loads so far
	// Expected is the number of blocks that were requested as read-ahead.
	Expected int
	// PageCached lets blocks be loaded without a wait.
	PageCached bool
	// Shared adds shared packs. They close chunks early, which changes approximate trims and sizes.
	Shared bool

	rng   *rand.Rand
	files map[packName]*packFile
}

// NewPacker returns a Packer. Packers with the same seed issue the same commands for equal states.
func NewPacker(seed uint64) *Packer {
	return &Packer{rng: rand.New(rand.NewPCG(seed, 43)), files: map[packName]*packFile{}}
}

type packName struct {
	number streams.PackNumber
	hash   streams.PackHash
}

// packFile is an in-memory stand-in for a pack's file. Loaded data stays cached until the next Stir.
type packFile struct {
	of     *Packer
	halves [2][]byte
	opened [2]*streams.Opened
	blocks map[int64]*packFile
}

func (f *packFile) Block(offset int64) streams.Place {
	if f.blocks[offset] == nil {
		f.blocks[offset] = &packFile{of: f.of, halves: f.halves}
	}
	return f.blocks[offset]
}

func (f *packFile) TryLoad(p *streams.Pack, half streams.Half) bool {
	if !f.of.PageCached {
		return false
	}
	_, err := f.Load(p, half)
	return err == nil
}

func (f *packFile) ExpectBlocks(_ *streams.Pack, _ streams.Half, bounds []int64) {
	f.of.Expected += len(bounds) - 1
}

func (f *packFile) InMemory(half streams.Half) *streams.Opened { return f.opened[half] }
func (f *packFile) Expect(*streams.Pack, streams.Half)         {}
func (f *packFile) Passed(streams.Half)                        {}

func (f *packFile) Load(p *streams.Pack, half streams.Half) (o *streams.Opened, err error) {
	f.of.Loads++
	if f.of.Unreadable != nil && half == streams.PackEntries {
		return nil, f.of.Unreadable
	}
	if f.of.Lost != nil && f.of.Lost(p, half) {
		return nil, streams.ErrCorrupt
	}
	b, err := p.Cut(half, f.halves[half])
	if err == nil {
		f.opened[half], err = p.Open(half, b)
	}
	return f.opened[half], err
}

// Stir applies random pack and unpack commands, as part of the log entry that the machine applied last.
func (pa *Packer) Stir(m *commands.Machine) {
	var all [][][]byte
	var ranges []commands.PackRange
	state := m.State()
	for i := range state.Databases() {
		state.DB(i).Each(func(key *keyspace.Key) bool {
			if s, err := key.Stream(); err == nil {
				name := keyspace.StreamName{DB: i, Name: key.Name()}
				all = pa.draw(all, name, s)
				ranges = append(ranges, commands.PackRange{StreamName: name, To: s.LastID()})
			}
			return true
		})
	}
	switch {
	case !pa.Shared:
	case pa.rng.IntN(4) == 0:
		all = append(all, commands.Offload(1+pa.rng.Int64N(100), ranges...))
	case pa.rng.IntN(30) == 0:
		all = append(all, commands.Repack(1+pa.rng.Int64N(100), ranges...))
	}
	for i, args := range all {
		if err := m.ApplyInternal(commands.Request{Args: args}, uint32(1+i)); err != nil {
			panic(fmt.Sprintf("%q: %v", args, err))
		}
	}
	pa.AttachPacks(m)
}

func (pa *Packer) draw(all [][][]byte, name keyspace.StreamName, s *keyspace.StreamValue) [][][]byte {
	if s.Chunks() > 1 && pa.rng.IntN(3) == 0 {
		upTo := streams.MaxID // choose by ID and not by memory usage, which differs between equal states
		if span := s.LastID().Ms - s.FirstID().Ms; span > 0 && pa.rng.IntN(2) == 0 {
			upTo.Ms = s.FirstID().Ms + pa.rng.Uint64N(span)
		}
		all = append(all, commands.Pack(name, upTo, 1+pa.rng.Int64N(200)))
	}
	s.EachPack(func(h streams.Held) bool {
		h.Place().(*packFile).opened = [2]*streams.Opened{}
		clear(h.Place().(*packFile).blocks)
		if pa.rng.IntN(50) == 0 && pa.Unreadable == nil {
			all = append(all, commands.Unpack(name, h.First))
		}
		return true
	})
	return all
}

// AttachPacks backs a machine's new packs with in-memory files, including the packs of a restored state.
func (pa *Packer) AttachPacks(m *commands.Machine) {
	for _, p := range m.State().TakePacks() {
		at := pa.files[packName{p.Number(), p.Hash()}]
		if ids, entries := p.Halves(nil, nil); entries != nil {
			at = &packFile{of: pa, blocks: map[int64]*packFile{}}
			at.halves[streams.PackIDs], at.halves[streams.PackEntries] = ids, entries
			pa.files[packName{p.Number(), p.Hash()}] = at
		}
		p.Shelve(at)
	}
}
