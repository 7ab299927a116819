package keyspace_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// collectionsIn returns a description of every collection in a state or view.
func collectionsIn(dbs databases) string {
	var w strings.Builder
	for i := range dbs.Databases() {
		dbs.DB(i).Each(func(k *keyspace.Key) bool {
			fmt.Fprintf(&w, "%d/%s %v:", i, k.Name(), k.Kind())
			switch k.Kind() {
			case keyspace.ListKind:
				l, _ := k.List()
				for e := range l.From(0) {
					fmt.Fprintf(&w, " %s", e)
				}
			case keyspace.HashKind:
				h, _ := k.Hash()
				for f, v := range h.All(0) {
					deadline, _ := h.Deadline(f, 0)
					fmt.Fprintf(&w, " %s=%s until %d", f, v, deadline)
				}
			case keyspace.SetKind:
				s, _ := k.Set()
				for m := range s.All() {
					fmt.Fprintf(&w, " %s", m)
				}
			case keyspace.SortedSetKind:
				z, _ := k.SortedSet()
				for m, score := range z.From(0) {
					fmt.Fprintf(&w, " %s=%v", m, score)
				}
			}
			w.WriteByte('\n')
			return true
		})
	}
	return w.String()
}

// fill adds n elements to the collection of k.
func fill(k *keyspace.Key, n int) {
	for i := range n {
		e := fmt.Appendf(nil, "%d", i*7%1000)
		switch k.Kind() {
		case keyspace.ListKind:
			l, _ := k.List()
			l.Insert(l.Len()/2, e)
		case keyspace.HashKind:
			h, _ := k.Hash()
			if i%3 == 0 {
				h.SetUntil(e, e, int64(1+i%100))
			} else {
				h.Set(e, e, 0)
			}
		case keyspace.SetKind:
			s, _ := k.Set()
			s.Add(e)
		case keyspace.SortedSetKind:
			z, _ := k.SortedSet()
			z.Set(e, float64(i%5))
		}
	}
}

// Whatever happens to the keys, views keep their collections unchanged, the memory accounting is exact, and a snapshot restores
// everything.
func TestCollectionsAmongOtherKeys(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	names := []string{"a", "b", "c", "d"}
	rapid.Check(t, func(t *rapid.T) {
		st := keyspace.New(2)
		type seen struct {
			view *keyspace.View
			want string
		}
		var views []seen
		now := int64(0)
		for i := range rapid.IntRange(1, 60).Draw(t, "steps") {
			st.Begin(uint64(i+1), 0)
			db, name := st.DB(rapid.IntRange(0, 1).Draw(t, "db")), []byte(rapid.SampledFrom(names).Draw(t, "name"))
			k := db.GetForWrite(name, now)
			switch do := rapid.IntRange(0, 13).Draw(t, "do"); {
			case do == 0:
				views = append(views, seen{st.View(), collectionsIn(st)})
			case do == 1:
				db.Delete(name)
			case do == 2 && rapid.IntRange(0, 5).Draw(t, "flush") == 0:
				if k != nil && k.Kind() != keyspace.StringKind {
					db.Edit(k)
					fill(k, 3)
				}
				db.Flush()
			case do == 3:
				db.PutString(name, []byte("text"))
			case do == 4 && k != nil:
				db.Copy(k, st.DB(0), []byte("copy"))
			case do == 5 && k != nil:
				db.Rename(k, st.DB(1), []byte("moved"))
			case do == 6 && k != nil:
				db.SetDeadline(k, now+50)
			case do == 7:
				now += rapid.Int64Range(0, 40).Draw(t, "ms")
				st.ExpireDue(now, rapid.SampledFrom([]int{3, 10_000}).Draw(t, "limit"), func(int, string, keyspace.Expiry, int) {})
			case k == nil || k.Kind() == keyspace.StringKind:
				k = db.PutCollection(name, rapid.SampledFrom([]keyspace.Kind{keyspace.ListKind, keyspace.HashKind, keyspace.SetKind, keyspace.SortedSetKind}).Draw(t, "kind"))
				fill(k, 1)
			default:
				db.Edit(k)
				fill(k, rapid.SampledFrom([]int{1, 10, 700}).Draw(t, "n"))
			}
		}
		checkNext(t, st)
		st.Begin(1000, 0)
		if err := st.Check(); err != nil {
			t.Fatal(err)
		}
		for i, v := range views {
			if collectionsIn(v.view) != v.want {
				t.Fatalf("view %d has changed", i)
			}
		}
		var snap sections
		if err := st.View().Snapshot(&snap); err != nil {
			t.Fatal(err)
		}
		back, err := keyspace.Restore(snap.reader())
		if err != nil {
			t.Fatal(err)
		}
		if back.Hash() != st.Hash() || collectionsIn(back) != collectionsIn(st) {
			t.Fatal("the restored state differs")
		}
	})
}

// checkNext compares the next deadline with those of all keys and fields.
func checkNext(t *rapid.T, st *keyspace.State) {
	var want int64
	note := func(ms int64) {
		if ms != 0 && (want == 0 || ms < want) {
			want = ms
		}
	}
	for i := range st.Databases() {
		st.DB(i).Each(func(k *keyspace.Key) bool {
			if h, err := k.Hash(); err == nil {
				note(h.FirstDeadline())
			}
			note(k.Deadline())
			return true
		})
	}
	if next, _ := st.NextDeadline(); next != want {
		t.Fatalf("next deadline %d, want %d", next, want)
	}
}

// goldenCollections returns the state of the corresponding golden file: a small and a large collection of each type.
func goldenCollections() *keyspace.State {
	st := keyspace.New(1)
	for i, kind := range []keyspace.Kind{keyspace.ListKind, keyspace.HashKind, keyspace.SetKind, keyspace.SortedSetKind} {
		for j, n := range []int{3, 600} {
			st.Begin(uint64(i+1), uint32(j))
			fill(st.DB(0).PutCollection(fmt.Appendf(nil, "%v%d", kind, n), kind), n)
		}
	}
	st.Begin(9, 0)
	return st
}
