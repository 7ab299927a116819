package keyed_test

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

var seedFlag = flag.Uint64("seed", 1, "seed of the first random run")

const delay = 3000

var compacted = keyed.Settings{Compacts: true, CompactBy: "k", HasDelay: true, Delay: delay, HasTombstone: true, Tombstone: "gone"}

// modelEntry is an entry of the naive model, which is a list.
type modelEntry struct {
	id                  streams.ID
	key                 string
	tombstone, replaced bool
}

// subject is a stream with its index, and the model of both.
type subject struct {
	t      *testing.T
	stream *streams.Stream
	index  *keyed.Index
	now    int64

	entries  map[streams.ID]*modelEntry
	latest   map[string]*modelEntry
	older    map[string]int   // the number of replaced entries of each key
	lastGone map[string]int64 // when compaction has last deleted one
	pending  map[streams.ID]bool
}

func newSubject(t *testing.T) *subject {
	s := streams.New()
	return &subject{
		t: t, stream: s, index: keyed.New(compacted, s), now: 1_000_000,
		entries: map[streams.ID]*modelEntry{}, latest: map[string]*modelEntry{}, older: map[string]int{},
		lastGone: map[string]int64{}, pending: map[streams.ID]bool{},
	}
}

func (s *subject) add(key string, tombstone bool) streams.ID {
	id := streams.ID{Ms: uint64(s.now)}
	if !s.stream.LastID().Less(id) {
		id, _ = s.stream.LastID().Next()
	}
	fields := [][]byte{[]byte("k"), []byte(key)}
	if tombstone {
		fields = append(fields, []byte("gone"), []byte("1"))
	}
	s.stream.Append(id, fields, streams.DefaultLimits)
	s.index.Add(id, fields, feature.Newest)
	if old := s.latest[key]; old != nil {
		old.replaced = true
		s.older[key]++
	}
	s.latest[key] = &modelEntry{id: id, key: key, tombstone: tombstone}
	s.entries[id] = s.latest[key]
	return id
}

func (s *subject) forget(id streams.ID) {
	e := s.entries[id]
	delete(s.entries, id)
	delete(s.pending, id)
	if e.replaced {
		s.older[e.key]--
	} else {
		delete(s.latest, e.key)
	}
}

// removeRange deletes up to n entries from an ID on.
func (s *subject) removeRange(from streams.ID, n int) {
	var ids []streams.ID
	for cur := s.stream.Range(from, streams.MaxID); len(ids) < n && cur.Next(); {
		ids = append(ids, cur.ID())
		s.forget(cur.ID())
	}
	streams.DropAll(s.stream, ids)
	if len(ids) == 1 {
		s.index.Remove(ids[0])
	} else if len(ids) > 1 {
		s.index.RemoveRange(from, ids[len(ids)-1])
	}
}

// compact runs a step, and checks that each entry that it deletes may go.
func (s *subject) compact(budget int) (next int64) {
	deleted, next := s.index.Compact(&keyed.Step{
		Stream: s.stream, Now: s.now, Budget: s.index.Budget(budget, s.stream),
		Need: func(id streams.ID) (keyed.Need, string) {
			if s.pending[id] {
				return keyed.Needed, "g"
			}
			return keyed.Unneeded, ""
		},
	})
	for _, id := range deleted {
		switch e := s.entries[id]; {
		case s.pending[id] || s.now-int64(id.Ms) < delay:
			s.t.Fatalf("%+v is deleted at %d, but is pending or too young", e, s.now)
		case e.replaced:
			s.lastGone[e.key] = s.now
		case !e.tombstone || s.older[e.key] > 0 || s.now-s.lastGone[e.key] < delay:
			s.t.Fatalf("%+v is deleted at %d; its key has %d older entries, and lost one at %d", e, s.now, s.older[e.key], s.lastGone[e.key])
		}
		s.forget(id)
	}
	streams.DropAll(s.stream, deleted)
	return next
}

// settle runs steps when they are due, for a minute.
func (s *subject) settle() {
	s.now += delay
	for next, end := s.now, s.now+60_000; next != 0 && next < end; next = s.compact(keyed.StepBudget) {
		s.now = next
	}
}

func (s *subject) compare(keys int) {
	s.t.Helper()
	must.OK(s.t, s.index.Check(s.stream))
	var want keyed.Stats
	for i := range keys {
		var e modelEntry
		if found := s.latest[fmt.Sprint(i)]; found != nil {
			e = *found
			want.Keys++
		}
		if id, tombstone := s.index.Latest(keyed.Sum(fmt.Append(nil, i))); id != e.id || tombstone != e.tombstone {
			s.t.Fatalf("the latest entry of key %d is %v (tombstone: %v), want %+v", i, id, tombstone, e)
		}
	}
	got := s.index.Stats(s.stream)
	if got.Keys+got.Tombstones != want.Keys || got.Replaced != int64(len(s.entries))-want.Keys || s.stream.Len() != uint64(len(s.entries)) {
		s.t.Fatalf("got %+v and a length of %d, want %d keys in %d entries", got, s.stream.Len(), want.Keys, len(s.entries))
	}
}

func encode(t testing.TB, x *keyed.Index) [][]byte {
	parts := [][]byte{x.AppendHeader(nil)}
	must.OK(t, x.ForEachBlock(func(block []byte) error {
		parts = append(parts, bytes.Clone(block))
		return nil
	}))
	return parts
}

func load(parts [][]byte, s *streams.Stream) (*keyed.Index, error) {
	l, err := keyed.NewLoader(compacted, parts[0])
	if err != nil {
		return nil, err
	}
	for _, block := range parts[1:] {
		if err := l.AddBlock(block); err != nil {
			return nil, err
		}
	}
	return l.Finish(s)
}

// change makes a random change.
func (s *subject) change(r *rand.Rand, keys int) {
	first, last := s.stream.FirstID().Ms, s.stream.LastID().Ms
	somewhere := streams.ID{Ms: first + r.Uint64N(last-first+1)}
	switch n := r.IntN(100); {
	case n < 40:
		for range r.IntN(300) {
			s.now += r.Int64N(2)
			id := s.add(fmt.Sprint(r.IntN(1+r.IntN(keys))), r.IntN(8) == 0)
			s.pending[id] = r.IntN(40) == 0
		}
	case n < 70:
		s.compact(1 + r.IntN(2000))
	case n < 80:
		s.now += r.Int64N(delay)
	case n < 88:
		s.removeRange(somewhere, 1)
	case n < 90:
		s.removeRange(somewhere, r.IntN(4000))
	case n < 91:
		s.now += 1 << 33 // more than one block can represent
	case n < 93: // like XSETID after a deletion
		s.removeRange(streams.ID{Ms: last}, 1000)
		if id, ok := s.stream.LastEntryID(); ok {
			s.stream.SetID(id)
		}
	case n < 96:
		clear(s.pending)
	default:
		s.index.Sweep(r.IntN(3000))
	}
}

func TestIndexAgreesWithModel(t *testing.T) {
	for i, keys := range []int{3, 40, 3000, 30_000} {
		seed := *seedFlag + uint64(i)
		t.Run(fmt.Sprint("keys=", keys, "/seed=", seed), func(t *testing.T) {
			r, s := rand.New(rand.NewPCG(seed, 0)), newSubject(t)
			for round := range 12 {
				clone := s.index.Clone()
				before := encode(t, clone)
				for range 100 {
					s.change(r, keys)
				}
				s.compare(keys)
				if !slices.EqualFunc(before, encode(t, clone), bytes.Equal) {
					t.Fatal("a clone has changed")
				}
				if round%3 == 0 {
					s.restore()
				}
			}
			s.checkCompactsAllItMay()
			s.compare(keys)
		})
	}
}

func (s *subject) restore() {
	parts := encode(s.t, s.index)
	restored, err := load(parts, s.stream)
	must.OK(s.t, err)
	if !slices.EqualFunc(parts, encode(s.t, restored), bytes.Equal) {
		s.t.Fatal("the restored index has another encoding")
	}
	s.index = restored
}

func (s *subject) checkCompactsAllItMay() {
	s.settle()
	s.settle()
	for _, id := range slices.SortedFunc(maps.Keys(s.entries), streams.ID.Compare) {
		if e := s.entries[id]; !s.pending[id] && (e.replaced || e.tombstone && s.older[e.key] == 0) {
			s.t.Fatalf("%+v is still there at %d", e, s.now)
		}
	}
}

func TestBuildKeepsUpWithProducers(t *testing.T) {
	const keys = 5000
	s := newSubject(t)
	for i := range 20_000 {
		s.add(fmt.Sprint(i%keys), i%7 == 0)
	}
	s.index = keyed.New(compacted, s.stream)
	for steps := 0; s.index.Building(); steps++ {
		if steps == 60 {
			t.Fatalf("after %d steps: %+v", steps, s.index.Stats(s.stream))
		}
		for i := range 2 * keyed.StepBudget {
			s.add(fmt.Sprint((steps*31+i)%keys), false)
		}
		s.restore()
		s.index.Build(s.stream, s.index.Budget(keyed.StepBudget, s.stream), feature.Newest)
	}
	s.compare(keys)
}

func TestValuesWithTheSameShortHashDiffer(t *testing.T) {
	if keyed.Sum([]byte("8yn0iYCKYHlIj4-BwPqk")) == keyed.Sum([]byte("GReLUrM4wMqfg9yzV3KQ")) {
		t.Error("the keys collide")
	}
}

func TestMemoryFollowsKeysAndReplacedEntries(t *testing.T) {
	const keys = 50_000
	s := newSubject(t)
	for i := range keys {
		s.add(fmt.Sprint(i), false)
	}
	fresh := s.index.Bytes()
	for i := range 4 * keys {
		s.add(fmt.Sprint(i%100), false)
	}
	if each := float64(s.index.Bytes()-fresh) / (4 * keys); fresh > 64*keys || each > 16 {
		t.Errorf("a key needs %d bytes, and a replaced entry %.1f", fresh/keys, each)
	}
	s.settle()
	s.removeRange(streams.MinID, keys-1000)
	for s.index.Sweep(1000) {
	}
	if left := s.index.Bytes(); left > 80*1000 {
		t.Errorf("1000 keys need %d bytes after the others were deleted", left)
	}
}

func FuzzLoad(f *testing.F) {
	s := newSubject(nil)
	for i := range 20 {
		s.add(fmt.Sprint(i%6), i%5 == 0)
	}
	parts := encode(f, s.index)
	f.Add(parts[0], parts[1], parts[2])
	f.Fuzz(func(t *testing.T, header, entries, keys []byte) {
		x, err := load([][]byte{header, entries, keys}, s.stream)
		if err != nil || x.Check(s.stream) != nil {
			return
		}
		x.Compact(&keyed.Step{
			Stream: s.stream, Now: s.now + delay, Budget: x.Budget(100, s.stream),
			Need: func(streams.ID) (keyed.Need, string) { return keyed.Unneeded, "" },
		})
		_, err = load(encode(t, x), s.stream)
		must.OK(t, err)
	})
}
