package keyspace_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The database grows and shrinks, so that leaves split and merge, while views stay unchanged. Names with the same hash tag produce a
// deep tree.
func TestViewsKeepTheirKeysWhileLeavesSplitAndJoin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, form := range []string{"key:%d", "{tag}%d"} {
		st, has, random := keyspace.New(1), map[string]string{}, rand.New(rand.NewPCG(1, 2))
		db, saw := st.DB(0), map[*keyspace.DB]map[string]string{}
		for round, putsOf10 := range []int{10, 9, 5, 0, 0, 8, 0, 0, 0} {
			for range 12_000 {
				name := fmt.Sprintf(form, random.IntN(6000))
				if random.IntN(10) < putsOf10 {
					has[name] = fmt.Sprint(round)
					db.PutString(b(name), b(has[name]))
					continue
				}
				if _, had := has[name]; db.Delete(b(name)) != had {
					t.Fatalf("Delete of %s does not return %v", name, had)
				}
				delete(has, name)
			}
			if err := st.Check(); err != nil {
				t.Fatal(err)
			}
			saw[st.View().DB(0)] = maps.Clone(has)
		}
		for view, want := range saw {
			walked, found := map[string]string{}, map[string]string{}
			view.Each(func(k *keyspace.Key) bool {
				text, _ := k.String()
				walked[k.Name()] = string(text)
				return true
			})
			for i := range 6000 {
				name := fmt.Appendf(nil, form, i)
				view.Prefetch([][]byte{name, nil})
				if k, _ := view.Get(name, 0); k != nil {
					text, _ := k.String()
					found[string(name)] = string(text)
				}
			}
			if !maps.Equal(walked, want) || !maps.Equal(found, want) || view.Len() != len(want) {
				t.Errorf("%s: a view of %d keys counts %d, walks over %d and finds %d", form, len(want), view.Len(), len(walked), len(found))
			}
		}
	}
}

func TestDeletedKeysGiveTheirMemoryBack(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	all := keyNames(100_000)
	before := heap()
	st := filled(all)
	for _, name := range all[100:] {
		st.DB(0).Delete(name)
	}
	if left := heap() - before; left > 100_000 {
		t.Errorf("%d keys of %d take %d bytes", st.DB(0).Len(), len(all), left)
	}
	runtime.KeepAlive(st)
	runtime.KeepAlive(all)
}
