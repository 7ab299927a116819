package replication

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Raft continues if a leader's snapshot cannot be restored, but the state is lost by then, so the node must stop.
func TestSnapshotThatFailsStopsTheNode(t *testing.T) {
	var fatal error
	p := New(nil, Options{Fatal: func(err error) { fatal = err }, Logger: slog.New(slog.DiscardHandler)})
	if err := (fsm{p}).Restore(io.NopCloser(strings.NewReader("no sections"))); err == nil || fatal == nil {
		t.Fatalf("%v, fatal %v", err, fatal)
	}
}

// The first section of a snapshot of level 1 must have the form that version 0.1.0 can read.
func TestGoldenHeads(t *testing.T) {
	for name, level := range map[string]uint32{"level1": feature.First, "level2": 2, "led": 2, "visited": 2, "terms": 5, "stepped": 6} {
		path := "testdata/head-" + name + ".golden"
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		p := New(&busywork{}, Options{Knows: 6, Fatal: func(err error) { t.Error(err) }, Logger: slog.New(slog.DiscardHandler)})
		if err := p.state.restoreHead(want[0], want[1:]); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if p.Level() != level || p.state.time != goldenTime || p.state.index != 300 || p.state.origins.of(7) != (originState{Origin{Node: 7, Boot: 2}, 129}) {
			t.Errorf("%s: read as level %d, time %d, index %d, %+v", path, p.Level(), p.state.time, p.state.index, p.state.origins)
		}
		s, err := p.applier.takeView()
		if err != nil {
			t.Fatal(err)
		}
		if got := append([]byte{s.kind}, s.head...); !bytes.Equal(got, want) && name != "level2" {
			t.Errorf("%s: the format changed:\n got %x\nwant %x", path, got, want)
		}
	}
}

func TestTermHistoryJudgesOnlyTheEntriesThatItCovers(t *testing.T) {
	var h termHistory
	for term := uint64(1); term <= maxTerms+2; term++ {
		h.record(term, 10*term+1)
		h.record(term, 10*term+5)
	}
	for _, c := range []struct {
		name  string
		entry termSpan
		lacks bool
	}{
		{"no entry", termSpan{}, false},
		{"a forgotten term", termSpan{2, 25}, false},
		{"after the end of a forgotten term", termSpan{2, 26}, true},
		{"the last of a term", termSpan{7, 75}, false},
		{"after the last of a term", termSpan{7, 76}, true},
		{"a later term", termSpan{8, 73}, true},
		{"ahead of the history", termSpan{maxTerms + 2, 1 << 40}, false},
	} {
		if got := h.lacks(c.entry); got != c.lacks {
			t.Errorf("%s: lacks = %v", c.name, got)
		}
	}
	h.record(2, 1<<40)
	if h.lacks(termSpan{7, 76}) || len(h.spans) != 1 {
		t.Errorf("a restored backup keeps %d terms of the old log", len(h.spans)-1)
	}
}
