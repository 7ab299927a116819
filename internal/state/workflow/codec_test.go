package workflow

import (
	"fmt"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

type fixedHost struct{}

func (fixedHost) Changed(string) {}

func (fixedHost) Cancellation(string) (now, until int64) { return 70, 9000 }

func blocksOf(w *Graph) (all [][]byte) {
	_ = w.ForEachBlock(func(b []byte) error { // it returns only the errors of this function
		all = append(all, slices.Clone(b))
		return nil
	})
	return all
}

func load(blocks [][]byte) (*Graph, error) {
	var l Loader
	for _, b := range blocks {
		if err := l.AddBlock(b); err != nil {
			return nil, err
		}
	}
	return l.Finish()
}

// chain returns jobs of which each waits for the entry 1-0, and for the job before it.
func chain(n int) *Graph {
	w, after := New(), []Dependency{{Key: Key{"root", "g"}, ID: streams.ID{Ms: 1}}}
	for i := range n {
		j := Job{Name: fmt.Sprint(n - i), Group: "g", Always: i%3 == 2, Fields: [][]byte{{'f'}, {'v'}}}
		w.Add(j, after, fixedHost{})
		after = append(after[:1], Dependency{Key: Key{j.Name, "g"}})
	}
	return w
}

// step does one unit of work, and reports whether there was any.
func step(w *Graph) bool {
	switch {
	case w.HasQueued():
		w.Propagate(1, fixedHost{})
	case w.HasReady():
		if j, _, _ := w.Release(fixedHost{}); j != nil {
			w.Bind(j.Name, streams.ID{Ms: 2, Seq: j.order})
		}
	case w.HasSweep():
		w.Sweep(1, fixedHost{}, func(Dependency) {})
	case w.HasForgetting():
		w.ContinueForgetting(1)
	default:
		return false
	}
	return true
}

func TestAGraphContinuesAlikeFromItsSnapshotAndLeavesItsCloneAlone(t *testing.T) {
	for _, state := range []State{Done, Cancelled, Dead} {
		w := chain(7)
		root := *w.Dependency(Key{"root", "g"})
		root.State = state
		w.Update(root)
		for more := true; more; {
			before, clone := blocksOf(w), w.Clone()
			restored, err := load(before)
			must.OK(t, err)
			more = step(w)
			step(restored)
			must.OK(t, w.Check())
			if fmt.Sprint(blocksOf(restored)) != fmt.Sprint(blocksOf(w)) || fmt.Sprint(blocksOf(clone)) != fmt.Sprint(before) {
				t.Fatalf("%v: the copies of %q differ after a step", state, before)
			}
		}
	}
}

// RESTORE accepts what a client has altered.
func TestAnAlteredGraphIsRejectedOrWorks(t *testing.T) {
	w := chain(4)
	w.Cancel("3", fixedHost{})
	for _, j := range []Job{{Name: "w/a/0"}, {Name: "w/z/0", Always: true}} {
		j.Group, j.Fields = "g", [][]byte{{'f'}, {'v'}}
		w.TrackJob(&j)
		w.Add(j, nil, fixedHost{})
	}
	w.Track(Dependency{Key: Key{"v/a/0", "g"}, State: Done}, Step{})
	w.CancelFlow("w")
	blocks, rejected := blocksOf(w), 0
	for _, b := range blocks {
		for i, was := range b {
			for value := range 256 {
				b[i] = byte(value)
				altered, err := load(blocks)
				if err != nil {
					rejected++
					continue
				}
				for step(altered) {
					must.OK(t, altered.Check())
				}
			}
			b[i] = was
		}
	}
	if rejected == 0 {
		t.Error("no change was rejected")
	}
}

func TestRecordsOfCancellationsAreBoundedAndFollowTheClock(t *testing.T) {
	w := New()
	const size = 1 << 20
	for i := range maxRecordBytes/size + 5 {
		w.Record(fmt.Sprintf("%0*d", size/2, i)+fmt.Sprintf("%*s", size/2, ""), "g", fixedHost{})
	}
	if w.Bytes() > maxRecordBytes+graphOverhead {
		t.Errorf("the records use %d bytes", w.Bytes())
	}
	w.Shift(1000)
	if w.Expire(9999, 1000) != 0 || w.Expire(10_000, 1000) == 0 || !w.Empty() {
		t.Errorf("the records did not end at 10000, but %d", w.NextExpiry())
	}
}
