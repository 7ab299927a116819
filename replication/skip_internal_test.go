package replication

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/entry"
)

type memoryFile struct {
	content []byte
	full    bool
	syncing func() // called by Write, if set
}

func (f *memoryFile) Read() ([]byte, error) { return f.content, nil }

func (f *memoryFile) Write(b []byte) error {
	if f.full {
		return errors.New("no space")
	}
	if f.syncing != nil {
		f.syncing()
	}
	f.content = b
	return nil
}

func (f *memoryFile) Remove() error {
	f.content = nil
	return nil
}

// coldReader is a state machine whose requests read files if reads is set, and fail if lost is set.
type coldReader struct {
	busywork
	reads, lost bool
}

func (*coldReader) HasFiles() bool          { return true }
func (m *coldReader) ReadUnpredicted() bool { return m.reads }

func (m *coldReader) Apply(_ *Request, _ uint32, out []byte) ([]byte, *blocking.Wait) {
	if m.lost {
		panic(halt{unreadable{os.ErrNotExist}})
	}
	return out, nil
}

// storeRead stores an entry with one request of another node.
func storeRead(t *testing.T, store raft.LogStore, index uint64) *raft.Log {
	r := entry.Request{Args: [][]byte{[]byte("read")}}
	batch := r.AppendTo(entry.AppendBatch(nil, Origin{Node: 2}, index, 1))
	l := &raft.Log{Index: index, Term: 1, Data: entry.AppendEncoded(entry.AppendHeader(nil, feature.SkipRecords, 1), batch)}
	must.OK(t, store.StoreLog(l))
	return l
}

func TestSlowSkipFilesBlockNoReader(t *testing.T) {
	store, skips, bound, m := raft.NewInmemStore(), new(memoryFile), new(memoryFile), new(coldReader)
	var p *Partition
	var syncs []string
	watch := func(name string) func() {
		return func() {
			if !p.state.mu.TryRLock() {
				t.Errorf("%s is synced under the state's lock", name)
				return
			}
			defer p.state.mu.RUnlock()
			syncs = append(syncs, fmt.Sprintf("%s, reads rejected: %t", name, p.state.torn))
		}
	}
	skips.syncing, bound.syncing = watch("skips"), watch("bound")
	for _, lost := range []bool{true, false} { // the file is repaired before the restart
		p = New(m, Options{Origin: Origin{Node: 1}, Knows: feature.SkipRecords, Skips: skips, ReadBound: bound, Flush: func() {}, Fatal: func(error) {}})
		must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
		m.lost = false
		p.applier.apply(storeRead(t, store, 1))
		m.lost = lost
		p.applier.apply(storeRead(t, store, 2))
		if !lost {
			p.applier.apply(storeRead(t, store, 3))
		}
		if p.skipper.voting() != lost || p.state.torn != lost {
			t.Errorf("file lost: %t, but voting: %t, and reads rejected: %t", lost, p.skipper.voting(), p.state.torn)
		}
		must.OK(t, p.Stop())
	}
	want := []string{"bound, reads rejected: false", "skips, reads rejected: true", "skips, reads rejected: true"}
	if !slices.Equal(syncs, want) {
		t.Errorf("syncs: %q, want %q", syncs, want)
	}
}

// A leader may count a vote however late it arrives.
func TestRequestIsHiddenWhileAVoteCanSkipIt(t *testing.T) {
	store, skips, m := raft.NewInmemStore(), new(memoryFile), new(coldReader)
	for _, lost := range []bool{true, false, false} { // the file is repaired before two restarts
		p := New(m, Options{Origin: Origin{Node: 1}, Knows: feature.SkipRecords, Skips: skips, Flush: func() {}, Fatal: func(error) {}})
		must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
		m.lost = false
		p.applier.apply(storeRead(t, store, 1))
		m.lost = lost
		p.applier.apply(storeRead(t, store, 2))
		p.applier.apply(storeRead(t, store, 3))
		if !p.state.torn {
			t.Error("reads are served, although entry 4 may be the skip record")
		} else if _, err := p.applier.takeView(); err == nil {
			t.Error("a snapshot includes the request")
		}
		must.OK(t, p.Stop())
	}
}

func TestCrashedReplicaVotesOnlyAboveItsReadBound(t *testing.T) {
	for _, row := range []struct {
		name      string
		reads     []bool // of the applied entries, from 2
		full      bool   // the disk, from entry 2
		preloaded bool   // the request that halts, in entry 4
		saved     string // replaces the file
		votes     bool
	}{
		{name: "no reads", reads: []bool{false, false}, votes: true},
		{name: "an earlier read", reads: []bool{false, true}, votes: true},
		{name: "applied", reads: []bool{false, false, true}},
		{name: "applied soon after a read", reads: []bool{true, true, true}},
		{name: "applied on a full disk", reads: []bool{false, false, true}, full: true},
		{name: "preloaded request", preloaded: true},
		{name: "formerly standalone", saved: `{"format":1,"index":1,"standalone":true}`},
		{name: "damaged file", saved: "{"},
	} {
		store, file, m := raft.NewInmemStore(), new(memoryFile), new(coldReader)
		open := func() *Partition {
			p := New(m, Options{Origin: Origin{Node: 1}, Knows: feature.SkipRecords, Skips: new(memoryFile), ReadBound: file, Flush: func() {}})
			must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
			return p
		}
		entryAt := func(index uint64) *raft.Log { return storeRead(t, store, index) }
		p := open()
		p.applier.apply(entryAt(1))
		file.full = row.full
		stored := []*raft.Log{entryAt(2), entryAt(3), entryAt(4)}
		for i, reads := range row.reads {
			m.reads = reads
			p.applier.apply(stored[i])
		}
		must.OK(t, errors.Join(p.state.halted, p.Stop())) // a crash, because the next process has a new Skips file
		if row.saved != "" {
			file.content = []byte(row.saved)
		}
		p = open()
		p.applier.apply(entryAt(1))
		m.reads = !row.preloaded
		must.OK(t, p.skipper.halted(4, 1))
		if p.skipper.voting() != row.votes {
			t.Errorf("%s: voting is %t", row.name, !row.votes)
		}
		must.OK(t, p.Stop())
	}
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
			p := New(&busywork{}, Options{Origin: Origin{Node: 1}, Knows: feature.SkipRecords, Skips: file, Flush: func() {}})
			must.OK(t, p.Open(t.Context(), Stores{store, store, raft.NewInmemSnapshotStore()}, Membership{Joins: true}))
			for i := range 3 {
				l := &raft.Log{Index: uint64(i + 1), Term: 1, Data: entry.AppendHeader(nil, feature.SkipRecords, 0)}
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
	record := s.encode(feature.SkipRecords, goldenTime)
	bound := new(memoryFile)
	p.ReadBound = bound
	must.OK(t, p.skipper.bound.save(3))
	for name, got := range map[string][]byte{"skip-record": record, "skip-vote": vote, "skipped-1": file.content, "read-bound-1": bound.content} {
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
