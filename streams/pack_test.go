package streams_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

// fakePlace stores the bytes of a pack, and counts the loads of each half.
type fakePlace struct {
	halves [2][]byte
	loads  [2]int
	broken [2]error
}

func (*fakePlace) InMemory(streams.Half) *streams.Opened { return nil }
func (*fakePlace) Expect(*streams.Pack, streams.Half)    {}
func (*fakePlace) Passed(streams.Half)                   {}

func (f *fakePlace) Load(p *streams.Pack, half streams.Half) (*streams.Opened, error) {
	f.loads[half]++
	if f.broken[half] != nil {
		return nil, f.broken[half]
	}
	b, err := p.Cut(half, f.halves[half])
	if err != nil {
		return nil, err
	}
	return p.Open(half, b)
}

func (f *fakePlace) Scan(blocks *streams.Pack, buf *[]byte) (*streams.Opened, error) {
	b, err := blocks.Cut(streams.PackEntries, f.halves[streams.PackEntries])
	clear(*buf)
	*buf = append((*buf)[:0], b...)
	f.loads[streams.PackEntries]++
	if err = errors.Join(err, f.broken[streams.PackEntries]); err != nil {
		return nil, err
	}
	return blocks.Open(streams.PackEntries, *buf)
}

func (f *fakePlace) Block(int64) streams.Place                       { return f }
func (*fakePlace) TryLoad(*streams.Pack, streams.Half) bool          { return false }
func (*fakePlace) ExpectBlocks(*streams.Pack, streams.Half, []int64) {}

type fakeStore struct {
	places map[streams.PackNumber]*fakePlace
	index  uint64
}

func newFakeStore() *fakeStore { return &fakeStore{places: map[streams.PackNumber]*fakePlace{}} }

// pack packs a stream. If shelved is false the packs stay in memory.
func (sh *fakeStore) pack(s *streams.Stream, how streams.Packing, shelved bool) (made []*fakePlace) {
	sh.index++
	how.Number.Index = sh.index
	return sh.store(s.Pack(how), shelved)
}

func (sh *fakeStore) builder(blockBytes int64) *streams.PackBuilder {
	sh.index++
	return &streams.PackBuilder{BlockBytes: blockBytes, PackBytes: 40 * blockBytes, Number: streams.PackNumber{Index: sh.index}, MaxPacks: 8}
}

// shareSome moves ranges of all streams into the same packs.
func (sh *fakeStore) shareSome(t *rapid.T, pairs []pair) {
	b := sh.builder(rapid.SampledFrom([]int64{1, 100, 2000}).Draw(t, "block bytes"))
	for _, p := range pairs {
		from := rapid.SampledFrom([]streams.ID{streams.MinID, someID(t, p)}).Draw(t, "from")
		to := rapid.SampledFrom([]streams.ID{streams.MaxID, someID(t, p)}).Draw(t, "to")
		if rapid.Bool().Draw(t, "rewrite") {
			before := p.stream.EntryBytes()
			b.WithinSize = rapid.Bool().Draw(t, "within size")
			b.Rewrite(p.stream, from, to)
			if after := p.stream.EntryBytes(); b.WithinSize && after > before {
				t.Fatalf("the entries have grown from %d to %d bytes", before, after)
			}
		} else {
			b.Add(p.stream, from, to)
		}
		if p.stream.AllPacked() {
			idle := p.stream.Idle()
			*p.stream = *idle.Stream()
			p.stream.Unshare()
		}
	}
	sh.store(b.Packs(), rapid.Bool().Draw(t, "shelved"))
}

func (sh *fakeStore) store(packs []*streams.Pack, shelved bool) (made []*fakePlace) {
	for _, p := range packs {
		at := new(fakePlace)
		at.halves[streams.PackIDs], at.halves[streams.PackEntries] = p.Halves(nil, nil)
		sh.places[p.Number()], made = at, append(made, at)
		if shelved {
			p.Shelve(at)
		}
	}
	return made
}

func (sh *fakeStore) packSome(t *rapid.T, p pair) {
	sh.pack(p.stream, streams.Packing{
		UpTo: someID(t, p), MaxBytes: rapid.Int64Range(1, 2000).Draw(t, "most"),
		MaxPacks: rapid.IntRange(1, 32).Draw(t, "packs"),
	}, rapid.Bool().Draw(t, "shelved"))
}

func unpackSome(t *rapid.T, p pair) {
	var all []streams.ID
	p.stream.EachPack(func(h streams.Held) bool { all = append(all, h.First); return true })
	if len(all) > 0 && !p.stream.Unpack(rapid.SampledFrom(all).Draw(t, "pack")) {
		t.Fatal("the pack is not found")
	}
}

func pieces(s *streams.Stream) (all [][]byte) {
	add := func(kind byte) func([]byte) error {
		return func(b []byte) error { all = append(all, append([]byte{kind}, b...)); return nil }
	}
	_ = new(streams.PackTable).ForEachPiece(s, add('c'), add('p'))
	return all
}

// restored round-trips the stream through a snapshot that references its packs.
func (sh *fakeStore) restored(t fataler, s *streams.Stream) *streams.Stream {
	r, err := streams.NewFromHeader(s.AppendHeader(nil))
	var table streams.PackTable
	for _, b := range pieces(s) {
		if b[0] == 'c' {
			err = errors.Join(err, r.AddChunk(b[1:]))
			continue
		}
		fresh, failed := table.Restore(r, b[1:])
		if failed != nil {
			t.Fatalf("restore: %v", failed)
		}
		for _, p := range fresh {
			at := sh.places[p.Number()]
			p.Shelve(at)
			if p.Hash() != streams.HashOfPack(at.halves[streams.PackEntries]) {
				t.Fatalf("pack %v has another hash than its bytes", p.Number())
			}
		}
	}
	err = errors.Join(err, r.Complete())
	if err != nil || !slices.EqualFunc(pieces(s), pieces(r), bytes.Equal) {
		t.Fatalf("a restored stream has another encoding: %v", err)
	}
	return r
}

func framed(fields [][]byte) int {
	text := fmt.Sprintf("*%d\r\n", len(fields))
	for _, f := range fields {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(f), f)
	}
	return len(text)
}

func squeezed(s *streams.Stream) (all []byte) {
	_ = s.ForEachSqueezed(func(b []byte) error { all = append(all, b...); return nil })
	return s.AppendHeader(all)
}

// The reference model supports neither byte counts nor TrimEntries, so this test compares against a stream without packs. The entries
// have the same names, and are too small to trigger compaction.
func TestPacksChangeNoTrim(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		lim := streams.Limits{MaxEntries: rapid.IntRange(1, 6).Draw(t, "max entries")}
		plain, packed, sh := streams.New(), streams.New(), newFakeStore()
		id := func() streams.ID { return streams.ID{Ms: rapid.Uint64Range(0, plain.LastID().Ms+1).Draw(t, "id")} }
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				for range rapid.IntRange(1, 40).Draw(t, "entries") {
					next, fields := streams.ID{Ms: plain.LastID().Ms + 1}, [][]byte{nil, make([]byte, rapid.IntRange(0, 30).Draw(t, "size"))}
					plain.Append(next, fields, lim)
					packed.Append(next, fields, lim)
				}
			},
			"pack": func(t *rapid.T) {
				sh.pack(packed, streams.Packing{UpTo: id(), MaxBytes: rapid.Int64Range(1, 400).Draw(t, "most"), MaxPacks: 32}, true)
			},
			"share": func(t *rapid.T) {
				b := sh.builder(rapid.Int64Range(1, 100).Draw(t, "block bytes"))
				if upTo, ok := packed.PackUpTo(1<<20, 0); ok {
					b.Add(packed, streams.MinID, upTo)
				}
				sh.store(b.Packs(), true)
			},
			"trim": func(t *rapid.T) {
				how := streams.Trim{
					Kind:   rapid.SampledFrom([]streams.TrimKind{streams.TrimMaxLen, streams.TrimMinID, streams.TrimMaxBytes}).Draw(t, "kind"),
					MaxLen: rapid.Uint64Range(1, plain.Len()+1).Draw(t, "max len"), MinID: id(),
					MaxBytes: rapid.Int64Range(200, plain.EntryBytes()+200).Draw(t, "max bytes"),
				}
				trim := func(s *streams.Stream) uint64 { return s.Trim(how, lim) }
				if upTo, kept := id(), rapid.Uint64Range(0, 3).Draw(t, "kept"); kept > 0 {
					trim = func(s *streams.Stream) uint64 {
						return s.TrimEntries(how, lim, upTo, func(id streams.ID) bool { return id.Ms%4 >= kept })
					}
				}
				if got, want := trim(packed), trim(plain); got != want {
					t.Fatalf("%+v removes %d entries, want %d", how, got, want)
				}
			},
			"": func(t *rapid.T) {
				streams.CheckInvariants(t, packed)
				if !bytes.Equal(squeezed(packed), squeezed(plain)) || packed.FirstID() != plain.FirstID() {
					t.Fatal("the streams differ")
				}
			},
		})
	})
}

// tenPacks returns a stream with the IDs 1-0 to 1001-0, in ten packs of ten chunks and a tail.
func tenPacks() (*streams.Stream, []*fakePlace) {
	s := streams.New()
	for i := range uint64(1001) {
		s.Append(streams.ID{Ms: i + 1}, [][]byte{[]byte("f"), make([]byte, 100)}, streams.Limits{MaxEntries: 10})
	}
	return s, newFakeStore().pack(s, streams.Packing{UpTo: streams.MaxID, MaxBytes: 10_000, MaxPacks: 32}, true)
}

func TestCallsLoadOnlyWhatTheyNeed(t *testing.T) {
	at := func(ms uint64) streams.ID { return streams.ID{Ms: ms} }
	all := func(c streams.Cursor) {
		for c.Next() {
			c.AppendFields(nil)
		}
	}
	lim := streams.DefaultLimits
	for name, row := range map[string]struct {
		do           func(s *streams.Stream)
		ids, entries int
	}{
		"the tail":               {func(s *streams.Stream) { all(s.Range(streams.ID{Ms: 1000, Seq: 1}, streams.MaxID)) }, 0, 0},
		"the last of a pack":     {func(s *streams.Stream) { all(s.Range(at(100), at(100))) }, 0, 1},
		"the first, backwards":   {func(s *streams.Stream) { all(s.RevRange(at(101), at(101))) }, 0, 1},
		"all":                    {func(s *streams.Stream) { all(s.Range(streams.MinID, streams.MaxID)) }, 0, 10},
		"a count":                {func(s *streams.Stream) { s.Range(at(50), at(950)).Count(-1) }, 0, 2},
		"a lag":                  {func(s *streams.Stream) { s.CountAfter(at(450)) }, 1, 0},
		"a deletion":             {func(s *streams.Stream) { s.Delete(at(450)) }, 1, 0},
		"a trim of whole packs":  {func(s *streams.Stream) { s.Trim(streams.Trim{Kind: streams.TrimMinID, MinID: at(501)}, lim) }, 0, 0},
		"a trim into a pack":     {func(s *streams.Stream) { s.Trim(streams.Trim{Kind: streams.TrimMaxLen, MaxLen: 496}, lim) }, 1, 0},
		"a trim without effect":  {func(s *streams.Stream) { s.Trim(streams.Trim{Kind: streams.TrimMaxLen, MaxLen: 1001}, lim) }, 0, 0},
		"a snapshot":             {func(s *streams.Stream) { pieces(s) }, 0, 0},
		"the deletion of a tail": {func(s *streams.Stream) { s.Delete(at(1001)) }, 0, 1},
	} {
		s, places := tenPacks()
		row.do(s)
		ids, entries := 0, 0
		for _, p := range places {
			ids, entries = ids+p.loads[streams.PackIDs], entries+p.loads[streams.PackEntries]
		}
		if ids != row.ids || entries != row.entries {
			t.Errorf("%s: loads IDs %d times and entries %d times, want %d and %d", name, ids, entries, row.ids, row.entries)
		}
	}
}

func TestUnreadablePackIsNeverTakenForAnEmptyOne(t *testing.T) {
	s, places := tenPacks()
	cause := errors.New("the disk has lost it")
	places[3].broken[streams.PackEntries] = cause
	read := 0
	err := func() (err error) {
		defer streams.Catch(&err)
		for c := s.Range(streams.MinID, streams.MaxID); c.Next(); {
			read++
		}
		return nil
	}()
	if !errors.Is(err, cause) || read != 300 {
		t.Errorf("%d entries, then %v", read, err)
	}
}

func FuzzOpenPack(f *testing.F) {
	s, places := tenPacks()
	f.Add(places[0].halves[streams.PackIDs], true)
	f.Add(places[0].halves[streams.PackEntries], false)
	var first *streams.Pack
	s.EachPack(func(h streams.Held) bool { first = h.Pack; return false })
	f.Fuzz(func(t *testing.T, b []byte, ids bool) {
		half := streams.PackEntries
		if ids {
			half = streams.PackIDs
		}
		if _, err := first.Open(half, b); err != nil && !errors.Is(err, streams.ErrCorrupt) {
			t.Error(err)
		}
	})
}

func FuzzRestoreBlocks(f *testing.F) {
	s, _ := tenPacks()
	newFakeStore().builder(5000).Rewrite(s, streams.MinID, streams.MaxID)
	s.Delete(streams.ID{Ms: 7})
	f.Add(pieces(s)[0][1:])
	f.Fuzz(func(t *testing.T, b []byte) {
		r, _ := streams.NewFromHeader(s.AppendHeader(nil))
		if _, err := new(streams.PackTable).Restore(r, b); err != nil && !errors.Is(err, streams.ErrCorrupt) {
			t.Error(err)
		}
		got := uint64(0)
		r.EachPack(func(h streams.Held) bool {
			got += h.Entries
			return true
		})
		if got != r.Len() {
			t.Errorf("%d of %d entries are counted", got, r.Len())
		}
	})
}

func TestApproximateTrimOfALongStreamReadsNothing(t *testing.T) {
	for limit, reads := range map[int64]bool{0: false, 20: true} { // a block of 40 entries exceeds the second limit
		s, store, limits := streams.New(), newFakeStore(), streams.Limits{MaxEntries: 10}
		for i := range uint64(10_000) {
			s.Append(streams.ID{Ms: i + 1}, [][]byte{[]byte("f"), make([]byte, 100)}, limits)
		}
		b := store.builder(4000)
		b.Add(s, streams.MinID, streams.MaxID)
		first := store.store(b.Packs(), true)[0]
		for length := uint64(10_000); length > 9000; length-- {
			s.Trim(streams.Trim{Kind: streams.TrimMaxLen, MaxLen: length, Approx: true, WholeBlocks: true, Limit: limit}, limits)
			if s.Len() < length || s.Len() > length+length/100 {
				t.Fatalf("limit %d: %d entries after a trim to %d", limit, s.Len(), length)
			}
		}
		if (first.loads != [2]int{}) != reads {
			t.Errorf("limit %d: loads: %v", limit, first.loads)
		}
	}
}
