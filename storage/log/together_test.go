package log_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
)

func TestGroupsAppendTogether(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	var appends []*log.Append
	data := make([]byte, 3000) // large enough for the log to keep a reference to it
	for id := range log.GroupID(4) {
		appends = append(appends, &log.Append{Group: l.Group(id), Entries: make([]log.Entry, 1)})
	}
	const rounds = 3
	syncs := l.Stats().Syncs
	for i := range uint64(rounds) {
		for k, a := range appends {
			for j := range data {
				data[j] = byte(i)
			}
			a.Entries[0] = log.Entry{Index: i + 1, Term: 7, Data: data}
			if k == 2 && i == 1 {
				a.Entries[0].Index = 9
			}
		}
		l.AppendTogether(appends)
		clear(data) // the caller may change the bytes now
		for k, a := range appends {
			if wrong := k == 2 && i > 0; wrong != errors.Is(a.Err, log.ErrOrder) || !wrong && a.Err != nil {
				t.Errorf("round %d, group %d: %v", i, k, a.Err)
			}
		}
	}
	if got := l.Stats().Syncs - syncs; got != rounds {
		t.Errorf("%d syncs, want %d", got, rounds)
	}
	check := func(l *log.Log) {
		t.Helper()
		for id := range log.GroupID(4) {
			g, want := l.Group(id), uint64(rounds)
			if id == 2 {
				want = 1 // the second append has a gap before it, and the third follows the second
			}
			if g.LastIndex() != want {
				t.Errorf("group %d ends at %d, want %d", id, g.LastIndex(), want)
			}
			for i := uint64(1); i <= want; i++ {
				var e log.Entry
				if err := g.Entry(i, &e); err != nil || e.Term != 7 || e.Data[0] != byte(i-1) || e.Data[2999] != byte(i-1) {
					t.Errorf("group %d, entry %d: %v, %v...", id, i, err, e.Data[:min(4, len(e.Data))])
				}
			}
		}
	}
	check(l)
	must.OK(t, l.Close())
	l.AppendTogether(appends)
	if !errors.Is(appends[0].Err, log.ErrClosed) {
		t.Errorf("after Close: %v", appends[0].Err)
	}
	check(mustOpen(t, mem, dir, smallLog()))
}

// Each returns the same entries as single reads, across frames of one and of several entries,
// across segments, and where entries were truncated and written again.
func TestEachAgreesWithSingleReads(t *testing.T) {
	mem := newMem(t)
	l := mustOpen(t, mem, dir, smallLog())
	g := l.Group(1)
	must.OK(t, g.Append(entries(1, 300, 1, 700)))
	must.OK(t, l.Group(2).Append(entries(1, 5, 1, 10)))
	must.OK(t, g.TruncateBack(290))
	must.OK(t, g.Append(entries(290, 1, 2, 50<<10)))
	must.OK(t, g.Append(entries(291, 20, 3, 10)))
	for _, from := range []uint64{1, 17, 289, 290, 310} {
		next := from
		err := g.Each(from, 310, func(e *log.Entry) error {
			var want log.Entry
			if err := g.Entry(next, &want); err != nil {
				return err
			}
			if e.Index != next || e.Term != want.Term || !bytes.Equal(e.Data, want.Data) {
				t.Errorf("from %d: entry %d of term %d, want %d of %d", from, e.Index, e.Term, next, want.Term)
			}
			next++
			return nil
		})
		if err != nil || next != 311 {
			t.Errorf("from %d: ends before %d: %v", from, next, err)
		}
	}
	if err := g.Each(305, 311, func(*log.Entry) error { return nil }); !errors.Is(err, log.ErrNotFound) {
		t.Errorf("beyond the end: %v", err)
	}
}
