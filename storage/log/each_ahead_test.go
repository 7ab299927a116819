package log_test

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
)

func TestEachAheadVisitsAllEntriesBeforeAnError(t *testing.T) {
	mem := newMem(t)
	g := mustOpen(t, mem, dir, log.Options{SegmentBytes: 1 << 20, CacheBytes: -1}).Group(1)
	want := entries(1, 60, 1, 100<<10)               // more than all batches hold
	want = append(want, entries(61, 1, 1, 5<<20)...) // too large to be copied
	want = append(want, entries(62, 9, 2, 100<<10)...)
	must.OK(t, g.Append(want))

	errVisit := errors.New("visit failed")
	visit := func(to, failAt uint64) (visited uint64, err error) {
		err = g.EachAhead(1, to, func(e *log.Entry) error {
			if !sameEntry(e, &want[visited]) {
				t.Errorf("entry %d differs from what was appended", visited+1)
			}
			visited++
			if visited == failAt {
				return errVisit
			}
			return nil
		})
		return visited, err
	}
	for _, c := range []struct {
		name                string
		to, failAt, visited uint64
		err                 error
	}{
		{"whole log", 70, 0, 70, nil},
		{"short range", 2, 0, 2, nil},
		{"beyond the end", 71, 0, 70, log.ErrNotFound},
		{"first visit fails", 70, 1, 1, errVisit},
		{"visit of the huge entry fails", 70, 61, 61, errVisit},
	} {
		if visited, err := visit(c.to, c.failAt); visited != c.visited || !errors.Is(err, c.err) {
			t.Errorf("%s: visited %d entries, %v; want %d, %v", c.name, visited, err, c.visited, c.err)
		}
	}

	for _, f := range framesOf(t, mem) {
		if f.Kind == log.KindEntries && f.Index == 30 {
			flip(t, mem, f.Path, f.Offset+f.Length/2)
		}
	}
	if visited, err := visit(70, 0); visited != 29 || !isDamage(err) {
		t.Errorf("entry 30 is damaged: visited %d entries, %v", visited, err)
	}
}
