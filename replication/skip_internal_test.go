package replication

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/entry"
)

type memoryFile struct{ content []byte }

func (f *memoryFile) Read() ([]byte, error) { return f.content, nil }

func (f *memoryFile) Write(b []byte) error {
	f.content = b
	return nil
}

func TestReplicaVotesOnlyOnEntriesThatItNeverApplied(t *testing.T) {
	for _, row := range []struct {
		name    string
		applied []int // by each earlier process
		crash   bool  // of the last of them
		votes   bool  // on entry 2
	}{
		{"only stored", []int{1}, false, true},
		{"two restarts", []int{1, 1}, false, true},
		{"applied", []int{2}, false, false},
		{"applied before a shorter replay", []int{2, 1}, false, false},
		{"applied before a crash", []int{1, 2}, true, false},
	} {
		store, file := raft.NewInmemStore(), new(memoryFile)
		run := func(applied int) *Partition {
			p := New(&busywork{}, Options{Origin: Origin{Node: 1}, Knows: levelSkip, Skips: file, Flush: func() {}})
			must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
			for i := range 3 {
				l := &raft.Log{Index: uint64(i + 1), Term: 1, Data: entry.AppendHeader(nil, levelSkip, 0)}
				must.OK(t, store.StoreLog(l))
				if i < applied {
					p.applier.apply(l)
				}
			}
			return p
		}
		var beforeStop memoryFile
		for _, applied := range row.applied {
			p := run(applied)
			beforeStop = *file
			must.OK(t, p.Stop())
		}
		if row.crash {
			*file = beforeStop
		}
		p := run(1)
		must.OK(t, p.skipper.halted(2, 1))
		if p.skipper.voting() != row.votes {
			t.Errorf("%s: voting is %t", row.name, !row.votes)
		}
		must.OK(t, p.Stop())
	}
}

func TestGoldenSkips(t *testing.T) {
	s, file := skip{300, 2, 305}, new(memoryFile)
	var vote []byte
	p := New(&busywork{}, Options{Origin: Origin{Node: 1}, Skips: file, Send: func(_ uint64, body ...[]byte) bool {
		vote = body[0]
		return true
	}})
	store := raft.NewInmemStore()
	must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
	defer func() { must.OK(t, p.Stop()) }()
	p.group.setCommitted(raft.Configuration{Servers: []raft.Server{{ID: ServerID(2)}}})
	p.skipper.setVote(1, s)
	p.skipper.poll()
	p.skipper.known = []skip{s}
	must.OK(t, p.skipper.write(firstHalt{400, 3, true}, 401))
	record := s.encode(levelSkip, goldenTime)
	for name, got := range map[string][]byte{"skip-record": record, "skip-vote": vote, "skipped-1": file.content} {
		want, err := os.ReadFile("testdata/" + name + ".golden")
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q: %v", name, got, want, err)
		}
	}

	p.Receive(Origin{Node: 2}, vote)
	voted, _ := p.skipper.voteOf(2)
	if logged, _ := decodeSkip(&raft.Log{Data: record}); logged != s || voted != s {
		t.Errorf("decoded as %v and %v", logged, voted)
	}
	file.content = []byte(`{"format":2}`)
	if err := p.skipper.load(); !errors.Is(err, ErrNewer) {
		t.Errorf("a newer format: %v", err)
	}
}

func TestHaltedReplicasDoNotWakeEachOther(t *testing.T) {
	p := New(nil, Options{})
	p.comparison.health.Store(healthDiffers)
	p.Receive(Origin{Node: 2}, []byte{msgNeed, 7})
	if len(p.comparison.poke) > 0 {
		t.Error("it answers a snapshot request with its own")
	}
}
