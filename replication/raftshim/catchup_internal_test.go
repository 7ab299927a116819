package raftshim

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
)

type discardingPipeline struct{ raft.AppendPipeline }

func (discardingPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	return nil, nil
}

func TestLaggingFollowerGetsLongAppends(t *testing.T) {
	for name, row := range map[string]struct {
		first, term, commit uint64
		bytes, want         int
	}{
		"far behind":                 {2000, 1, 3500, 10, 1024},
		"up to the commit index":     {2000, 1, 2099, 10, 100},
		"not behind":                 {2000, 1, 1999, 10, 1},
		"large entries":              {2000, 1, 3500, 300 << 10, 3},
		"after an earlier term":      {1999, 1, 3500, 10, 1},
		"before another leader's":    {3990, 1, 4500, 10, 10},
		"before an unreadable entry": {4990, 2, 6000, 10, 10},
	} {
		store, data := raft.NewInmemStore(), make([]byte, row.bytes)
		entry := func(i uint64) *raft.Log { return &raft.Log{Index: i, Term: i / 2000, Data: data} }
		for i := range uint64(5000) {
			must.OK(t, store.StoreLog(entry(i)))
		}
		args := &raft.AppendEntriesRequest{Term: row.term, LeaderCommitIndex: row.commit, Entries: []*raft.Log{entry(row.first)}}
		pipeline := &idlePipeline{AppendPipeline: discardingPipeline{}, shim: &Shim{opts: Options{Log: store, Links: new(Links)}}}
		_, err := pipeline.AppendEntries(args, nil)
		must.OK(t, err)
		if n := len(args.Entries); n != row.want || args.Entries[n-1].Index != row.first+uint64(n-1) {
			t.Errorf("%s: %d entries, up to %d", name, n, args.Entries[n-1].Index)
		}
	}
}
