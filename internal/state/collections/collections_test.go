package collections_test

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// element draws an element. Most collections of a run stay small, and some exceed the bounds.
func element(t *rapid.T) string {
	switch rapid.IntRange(0, 40).Draw(t, "size") {
	case 0:
		return strings.Repeat("x", rapid.IntRange(900, 5000).Draw(t, "long"))
	case 1, 2, 3:
		return strings.Repeat("y", rapid.IntRange(0, 300).Draw(t, "length"))
	}
	return fmt.Sprint(rapid.IntRange(-20, 3000).Draw(t, "n"))
}

// frozen is a copy of a value, with its contents at the time of the copy.
type frozen struct {
	value collections.Value
	want  string
}

// cloneChecker makes copies at random, and checks at the end that they are unchanged.
type cloneChecker struct {
	show   func(v *collections.Value) string
	copies []frozen
}

func (c *cloneChecker) maybe(t *rapid.T, v *collections.Value) {
	if rapid.IntRange(0, 30).Draw(t, "copy") == 0 {
		kept := *v // like a view: the old value is not modified afterwards
		*v = kept.Clone()
		c.copies = append(c.copies, frozen{kept, c.show(&kept)})
	}
}

func (c *cloneChecker) check(t *rapid.T) {
	for i := range c.copies {
		if got := c.show(&c.copies[i].value); got != c.copies[i].want {
			t.Fatalf("copy %d has changed", i)
		}
	}
}

func showList(v *collections.Value) string {
	var b strings.Builder
	for e := range (*collections.List)(v).From(0) {
		fmt.Fprintf(&b, "%q ", e)
	}
	return b.String()
}

func TestListAgainstTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		var v collections.Value
		var twin []string
		keep := cloneChecker{show: showList}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			l := (*collections.List)(&v)
			i := rapid.IntRange(0, len(twin)).Draw(t, "i")
			switch rapid.IntRange(0, 7).Draw(t, "do") {
			case 0, 1:
				for range rapid.IntRange(1, 200).Draw(t, "pushes") {
					e, at := element(t), []int{0, len(twin), i}[rapid.IntRange(0, 2).Draw(t, "where")]
					l.Insert(at, []byte(e))
					twin = slices.Insert(twin, at, e)
				}
			case 2:
				j := rapid.IntRange(i, len(twin)).Draw(t, "j")
				l.Cut(i, j)
				twin = slices.Delete(twin, i, j)
			case 3:
				if i < len(twin) {
					e := element(t)
					l.Set(i, []byte(e))
					twin[i] = e
				}
			case 4:
				if i < len(twin) {
					l.Cut(i, i+1)
					twin = slices.Delete(twin, i, i+1)
				}
			case 5:
				compareList(t, l, twin, i)
			}
			if l.Len() != len(twin) {
				t.Fatalf("%d elements, want %d", l.Len(), len(twin))
			}
			keep.maybe(t, &v)
		}
		compareList(t, (*collections.List)(&v), twin, 0)
		keep.check(t)
		restored(t, collections.ListKind, &v, showList)
	})
}

func compareList(t *rapid.T, l *collections.List, twin []string, from int) {
	i := from
	for e := range l.From(from) {
		if string(e) != twin[i] {
			t.Fatalf("element %d is %.40q, want %.40q", i, e, twin[i])
		}
		if i%7 == 0 && !bytes.Equal(l.At(i), e) {
			t.Fatalf("At(%d) is a different element", i)
		}
		i++
	}
	if i != len(twin) {
		t.Fatalf("%d elements, want %d", i, len(twin))
	}
	if from == len(twin) {
		return
	}
	for e := range l.Back(from) {
		if string(e) != twin[from] {
			t.Fatalf("backwards, element %d is %.40q, want %.40q", from, e, twin[from])
		}
		from--
	}
	if from != -1 {
		t.Fatalf("backwards, %d elements are missing", from+1)
	}
}

func showHash(v *collections.Value) string {
	var b strings.Builder
	h := (*collections.Hash)(v)
	for f, value := range h.All(0) {
		deadline, _ := h.Deadline(f, 0)
		fmt.Fprintf(&b, "%q:%q:%d ", f, value, deadline)
	}
	return b.String()
}

// twinHash is a hash with the deadlines of its fields. It drops expired fields when it is read.
type twinHash map[string]twinField

type twinField struct {
	value    string
	deadline int64
}

func (h twinHash) drop(now int64) (n int) {
	for name, f := range h {
		if f.deadline != 0 && f.deadline <= now {
			delete(h, name)
			n++
		}
	}
	return n
}

func (h twinHash) first() (first int64) {
	for _, f := range h {
		if f.deadline != 0 && (first == 0 || f.deadline < first) {
			first = f.deadline
		}
	}
	return first
}

func TestHashAgainstTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		var v collections.Value
		twin, now := twinHash{}, int64(1)
		keep := cloneChecker{show: showHash}
		for range rapid.IntRange(1, 900).Draw(t, "steps") {
			changeHash(t, (*collections.Hash)(&v), twin, now)
			compareHash(t, (*collections.Hash)(&v), twin, now)
			keep.maybe(t, &v)
			if rapid.IntRange(0, 20).Draw(t, "later") == 0 {
				now += rapid.Int64Range(1, 50).Draw(t, "ms")
				due := twin.drop(now)
				if rapid.Bool().Draw(t, "log") {
					dropDue(t, (*collections.Hash)(&v), due, now)
				}
			}
		}
		keep.check(t)
		scanHash(t, (*collections.Hash)(&v), twin, now)
		(*collections.Hash)(&v).DropDue(now, 10_000)
		restored(t, collections.HashKind, &v, showHash)
	})
}

func changeHash(t *rapid.T, h *collections.Hash, twin twinHash, now int64) {
	name := element(t)
	old, there := twin[name]
	switch rapid.IntRange(0, 6).Draw(t, "do") {
	case 0:
		if h.Delete([]byte(name), now) != there {
			t.Fatalf("Delete %.40q: not %v", name, there)
		}
		delete(twin, name)
	case 1:
		got, ok := h.Get([]byte(name), now)
		deadline, _ := h.Deadline([]byte(name), now)
		if ok != there || string(got) != old.value || ok && deadline != old.deadline {
			t.Fatalf("%.40q: %.40q until %d, %v, want %v, %v", name, got, deadline, ok, old, there)
		}
	case 2, 3:
		f := twinField{element(t), now + rapid.Int64Range(1, 100).Draw(t, "left")}
		h.SetUntil([]byte(name), []byte(f.value), f.deadline)
		twin[name] = f
	default:
		value := element(t)
		if h.Set([]byte(name), []byte(value), now) == there {
			t.Fatalf("Set %.40q: not %v", name, !there)
		}
		twin[name] = twinField{value: value}
	}
}

func compareHash(t *rapid.T, h *collections.Hash, twin twinHash, now int64) {
	if h.Len(now) != len(twin) {
		t.Fatalf("%d fields, want %d", h.Len(now), len(twin))
	}
	first, want := h.FirstDeadline(), twin.first()
	if first != want && (first == 0 || first > now) {
		t.Fatalf("the first deadline is %d, want %d", first, want)
	}
}

// dropDue removes the expired fields of h, in two steps.
func dropDue(t *rapid.T, h *collections.Hash, due int, now int64) {
	half := h.DropDue(now, due/2)
	if rest := h.DropDue(now, 10_000); half != due/2 || rest < due-due/2 {
		t.Fatalf("dropped %d and %d fields of %d", half, rest, due)
	}
	if first := h.FirstDeadline(); first != 0 && first <= now {
		t.Fatalf("a field is past its deadline %d at %d", first, now)
	}
}

func scanHash(t *rapid.T, h *collections.Hash, twin twinHash, now int64) {
	alive := h.Without(now)
	n := 0
	for name, value := range h.All(now) {
		if twin[string(name)].value != string(value) {
			t.Fatalf("%.40q is %.40q, want %.40q", name, value, twin[string(name)].value)
		}
		if other, _ := alive.At(n); string(other) != string(name) {
			t.Fatalf("At(%d) is %.40q, want %.40q", n, other, name)
		}
		n++
	}
	scanned := map[string]bool{}
	for cursor, first := uint64(0), true; first || cursor != 0; first = false {
		cursor = h.Scan(cursor, 10, now, func(name, _ []byte) {
			if scanned[string(name)] {
				t.Fatalf("%.40q was scanned twice", name)
			}
			scanned[string(name)] = true
		})
	}
	if n != len(twin) || len(scanned) != len(twin) {
		t.Fatalf("walked over %d fields and scanned %d, want %d", n, len(scanned), len(twin))
	}
}

func showSet(v *collections.Value) string {
	var b strings.Builder
	for m := range (*collections.Set)(v).All() {
		fmt.Fprintf(&b, "%q ", m)
	}
	return b.String()
}

func TestSetAgainstTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		var v collections.Value
		twin := map[string]bool{}
		keep := cloneChecker{show: showSet}
		for range rapid.IntRange(1, 900).Draw(t, "steps") {
			s, m := (*collections.Set)(&v), element(t)
			there := twin[m]
			switch rapid.IntRange(0, 5).Draw(t, "do") {
			case 0:
				if s.Delete([]byte(m)) != there {
					t.Fatalf("Delete %.40q: not %v", m, there)
				}
				delete(twin, m)
			case 1:
				if s.Has([]byte(m)) != there {
					t.Fatalf("Has %.40q: not %v", m, there)
				}
			default:
				if s.Add([]byte(m)) == there {
					t.Fatalf("Add %.40q: not %v", m, !there)
				}
				twin[m] = true
			}
			if s.Len() != len(twin) {
				t.Fatalf("%d members, want %d", s.Len(), len(twin))
			}
			keep.maybe(t, &v)
		}
		for m := range (*collections.Set)(&v).All() {
			if !twin[string(m)] {
				t.Fatalf("%.40q should be missing", m)
			}
		}
		keep.check(t)
		restored(t, collections.SetKind, &v, showSet)
	})
}

func TestSmallSetOfNumbersIsAscending(t *testing.T) {
	var s collections.Set
	for _, m := range []string{"5", "-3", "100", "7", "-3", "9223372036854775807", "0"} {
		s.Add([]byte(m))
	}
	if got := showSet((*collections.Value)(&s)); got != `"-3" "0" "5" "7" "100" "9223372036854775807" ` {
		t.Error(got)
	}
	for _, m := range []string{"x", "1", "-0", "01"} {
		s.Add([]byte(m))
	}
	if got := showSet((*collections.Value)(&s)); got != `"-3" "0" "5" "7" "100" "9223372036854775807" "x" "1" "-0" "01" ` {
		t.Error(got)
	}
}

func showSortedSet(v *collections.Value) string {
	var b strings.Builder
	for m, score := range (*collections.SortedSet)(v).From(0) {
		fmt.Fprintf(&b, "%q:%v ", m, score)
	}
	return b.String()
}

// scored is a member of the twin, which is a sorted slice.
type scored struct {
	member string
	score  float64
}

func compareScored(a, b scored) int {
	switch {
	case a.score < b.score:
		return -1
	case a.score > b.score:
		return 1
	}
	return strings.Compare(a.member, b.member)
}

func TestSortedSetAgainstTwin(t *testing.T) {
	scores := []float64{0, 1, -1, 0.5, 1e300, math.Inf(1), math.Inf(-1), 3}
	rapid.Check(t, func(t *rapid.T) {
		var v collections.Value
		var twin []scored
		keep := cloneChecker{show: showSortedSet}
		for range rapid.IntRange(1, 700).Draw(t, "steps") {
			z, m := (*collections.SortedSet)(&v), element(t)
			i := slices.IndexFunc(twin, func(s scored) bool { return s.member == m })
			switch rapid.IntRange(0, 7).Draw(t, "do") {
			case 0:
				if z.Delete([]byte(m)) != (i >= 0) {
					t.Fatalf("Delete %.40q: not %v", m, i >= 0)
				}
				if i >= 0 {
					twin = slices.Delete(twin, i, i+1)
				}
			case 1:
				rank, ok := z.Rank([]byte(m))
				if ok != (i >= 0) || ok && rank != i || z.Has([]byte(m)) != ok {
					t.Fatalf("Rank %.40q: %d, %v, want %d", m, rank, ok, i)
				}
			case 2:
				from := rapid.IntRange(0, len(twin)).Draw(t, "from")
				to := min(from+rapid.SampledFrom([]int{0, 1, 1, 2, 2, 3, 4, 5, 150}).Draw(t, "cut"), len(twin))
				z.Cut(from, to)
				twin = slices.Delete(twin, from, to)
			case 3:
				score, equal := rapid.SampledFrom(scores).Draw(t, "score"), rapid.Bool().Draw(t, "equal")
				want := 0
				for _, s := range twin {
					if s.score < score || equal && s.score == score {
						want++
					}
				}
				if got := z.CountBelow(score, equal); got != want {
					t.Fatalf("%d below %v, want %d", got, score, want)
				}
			default:
				score := rapid.SampledFrom(scores).Draw(t, "score")
				if z.Set([]byte(m), score) == (i >= 0) {
					t.Fatalf("Set %.40q: not %v", m, i < 0)
				}
				if i >= 0 {
					twin = slices.Delete(twin, i, i+1)
				}
				s := scored{m, score}
				at, _ := slices.BinarySearchFunc(twin, s, compareScored)
				twin = slices.Insert(twin, at, s)
			}
			keep.maybe(t, &v)
		}
		i := 0
		for m, score := range (*collections.SortedSet)(&v).From(0) {
			if i == len(twin) || twin[i] != (scored{string(m), score}) {
				t.Fatalf("member %d is %.40q with %v", i, m, score)
			}
			if s, ok := (*collections.SortedSet)(&v).Score(m); !ok || s != score {
				t.Fatalf("score of %.40q: %v, %v, want %v", m, s, ok, score)
			}
			i++
		}
		if i != len(twin) {
			t.Fatalf("%d members, want %d", i, len(twin))
		}
		keep.check(t)
		restored(t, collections.SortedSetKind, &v, showSortedSet)
	})
}

// restored checks that the rows of v restore the same value.
func restored(t *rapid.T, kind collections.Kind, v *collections.Value, show func(*collections.Value) string) {
	if v.Large == nil {
		if err := collections.CheckSmall(kind, v.Bytes); (err != nil) != (len(v.Bytes) == 0) {
			t.Fatal(err)
		}
		return
	}
	r := collections.Value{Large: collections.NewLarge(kind)}
	for row := range v.Large.Rows() {
		if err := r.Large.AppendRow(kind, row); err != nil {
			t.Fatal(err)
		}
	}
	if kind == collections.SortedSetKind {
		for row := range v.Large.Members() {
			if err := r.Large.AppendMember(row); err != nil {
				t.Fatal(err)
			}
		}
	}
	empty := show(v) == show(new(collections.Value))
	if err := r.Large.Check(kind); (err != nil) != empty { // no key has an empty value, but the random walk may end with one
		t.Fatal(err)
	}
	if show(&r) != show(v) {
		t.Fatal("the restored value differs")
	}
	if r.Memory() != v.Memory() {
		t.Fatalf("the restored value takes %d bytes, before %d", r.Memory(), v.Memory())
	}
}

// A long range is removed in one pass over all members. Some members have their own leaves, and many have the same score.
func TestCutOfManyMembers(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const members = 20_000
	member := func(i int) []byte { return fmt.Appendf(nil, "%05d%s", i, strings.Repeat("x", i%97/96*2000)) }
	for _, cut := range [][2]int{{0, members}, {0, 15_003}, {1_001, 19_999}, {7_005, 9_003}, {1, members}} {
		var v collections.Value
		z := (*collections.SortedSet)(&v)
		for i := range members {
			z.Set(member(i), float64(i/10))
		}
		before := collections.SortedSet(v.Clone())
		v = v.Clone()
		z.Cut(cut[0], cut[1])
		z.Set([]byte("new"), -1)
		for i := range members {
			if z.Has(member(i)) == (cut[0] <= i && i < cut[1]) || !before.Has(member(i)) {
				t.Fatalf("cut %v: member %d is there: %v, in the copy: %v", cut, i, z.Has(member(i)), before.Has(member(i)))
			}
		}
		if err := v.Large.Check(collections.SortedSetKind); err != nil {
			t.Errorf("cut %v: %v", cut, err)
		}
	}
}
