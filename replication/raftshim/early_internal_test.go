package raftshim

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// recordedPipeline describes the last append that was sent.
type recordedPipeline struct {
	raft.AppendPipeline
	sent string
}

func (p *recordedPipeline) AppendEarly(a *raft.AppendEntriesRequest) func(error) {
	p.sent = fmt.Sprintf("%d after %d", len(a.Entries), a.PrevLogEntry)
	return func(error) {}
}

func (p *recordedPipeline) AppendEntries(a *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.AppendEarly(a)
	return nil, nil
}

func (*recordedPipeline) RoundTrip() time.Duration { return 0 }

func TestEarlyAppends(t *testing.T) {
	to := new(recordedPipeline)
	p := &earlyPipeline{AppendPipeline: to, shim: &Shim{opts: Options{StoredCommit: func() uint64 { return 0 }}}}
	for _, step := range []struct {
		name              string
		early             bool
		term, first, last uint64
		want              string
	}{
		{"before Raft has used the pipeline", true, 5, 2, 2, ""},
		{"Raft sends it instead", false, 5, 2, 2, "1 after 1"},
		{"the next entry", true, 5, 3, 3, "1 after 2"},
		{"Raft repeats it", false, 5, 3, 3, ""},
		{"two more", true, 5, 4, 5, "2 after 3"},
		{"after a gap", true, 5, 7, 7, ""},
		{"Raft fills the gap", false, 5, 4, 7, "2 after 5"},
		{"an entry of the next leader", true, 6, 8, 8, ""},
	} {
		args := &raft.AppendEntriesRequest{Term: step.term, PrevLogEntry: step.first - 1, PrevLogTerm: step.term}
		for index := step.first; index <= step.last; index++ {
			args.Entries = append(args.Entries, &raft.Log{Index: index, Term: step.term})
		}
		to.sent = ""
		if step.early {
			p.offer(to, args.Entries)
		} else {
			_, err := p.AppendEntries(args, nil)
			must.OK(t, err)
		}
		if to.sent != step.want {
			t.Errorf("%s: sent %q, want %q", step.name, to.sent, step.want)
		}
	}
}
