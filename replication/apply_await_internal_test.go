package replication

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

// jumping is a state machine that adds up the jumps of its clock.
type jumping struct {
	Sharing
	jumped int64
}

func (j *jumping) ClockJumped(ms int64) { j.jumped += ms }

// The tenure begins at 1000, and an entry at 5000 imports keys.
func TestImportRestartsTimeoutsOnlyAtLevel4(t *testing.T) {
	type result struct{ time, since, jumped int64 }
	for name, c := range map[string]struct {
		level    uint64
		exported int64
		want     result
	}{
		"level 3, source ahead": {3, 8000, result{8000, 1000, 0}},
		"level 4, source ahead": {4, 8000, result{8000, 8000, 0}},
		"level 4, target ahead": {4, 2000, result{5000, 5000, 0}},
		"level 4, small gap":    {4, 5200, result{5200, 1000, 0}},
		"level 5, source ahead": {5, 8000, result{8000, 4000, 3000}},
		"level 5, target ahead": {5, 2000, result{5000, 1000, 0}},
		"level 5, small gap":    {5, 5200, result{5200, 1000, 0}},
	} {
		machine := new(jumping)
		s := &state{sharing: machine}
		enter := func(at, exported int64) {
			var e entry.Reader
			e.Time, e.Level = at, c.level
			s.enterLocked(&raft.Log{Term: 1}, &e, exported)
		}
		enter(1000, 0)
		enter(5000, c.exported)
		if got := (result{s.time, s.tenure.since, machine.jumped}); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
