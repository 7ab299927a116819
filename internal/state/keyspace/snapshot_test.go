package keyspace_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

var update = flag.Bool("update", false, "rewrite golden files")

func snapshotOf(t testing.TB, st *keyspace.State) sections {
	t.Helper()
	var s sections
	if err := st.View().Snapshot(&s); err != nil {
		t.Fatal(err)
	}
	return s
}

func restored(t testing.TB, s sections) *keyspace.State {
	t.Helper()
	st, err := keyspace.Restore(s.reader())
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// goldenState is small and has every kind of value and section.
func goldenState() *keyspace.State {
	st := goldenState1()
	settings := st.Settings()
	settings.IDMP = idmp.Limits{Duration: 7, MaxSize: 2}
	st.SetSettings(settings)
	for i, name := range []string{"key:2", "key:6", "key:10"} {
		s, _ := st.DB(0).GetForWrite(b(name), 0).StreamForWrite()
		if i > 0 {
			s.ProducersForWrite().SetLimits(settings.IDMP)
		}
		mixedProducers(s, 4*i)
	}
	return st
}

// goldenState1 is the state in the golden file of version 1.
func goldenState1() *keyspace.State {
	st := mixedState(12)
	settings := st.Settings()
	settings.StreamNodeMaxBytes, settings.StreamNodeMaxEntries = 512, 3
	st.SetSettings(settings)
	st.DB(2).PutString(b("\x00 name {tag}"), b("\xff\n"))
	return st
}

// goldenState3 adds users, and matches the golden file of version 3.
func goldenState3() *keyspace.State {
	st := goldenState()
	st.SetUser("bob", "on sanitize-payload ~orders:* resetchannels -@all +@read")
	st.SetUser("", "off sanitize-payload resetchannels -@all")
	st.SetUser("gone", "on")
	st.SetUser("gone", "")
	return st
}

// goldenScripts adds scripts, and matches the corresponding golden file.
func goldenScripts() *keyspace.State {
	st := goldenState3()
	st.KeepScript("e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "return 1")
	st.Begin(300, 0)
	st.UseScript("7f923f79fe76194c868d7e1d0820de36700eb649", []byte("return 2"))
	st.UseScript("e0e1f9fabfc9d4800c877a703b823ac0578ff8db", []byte("return 1"))
	return st
}

// goldenLibraries adds libraries, and matches the corresponding golden file.
func goldenLibraries() *keyspace.State {
	st := goldenScripts()
	st.SetLibraries(st.Libraries().With(map[string]string{"gone": "x"}).With(map[string]string{
		"locks": "#!lua name=locks\nredis.register_function('unlock', function(keys) return redis.call('DEL', keys[1]) end)", "a": "#!lua name=a\n", "gone": "",
	}))
	return st
}

// goldenQueues adds a work queue, and matches the corresponding golden file.
func goldenQueues() *keyspace.State {
	st := goldenState()
	s := st.DB(0).PutStream(b("jobs"))
	s.Append(streams.ID{Ms: 5}, [][]byte{b("customer"), b("7")}, streams.DefaultLimits)
	s.SetRetention(&keyspace.Retention{MaxLen: 0, MaxBytes: keyspace.Unlimited, MaxAge: 9, Acked: true, Refuse: 1000})
	s.Schedule(&scheduled.Entry{Name: "remind", At: 100, Every: 60_000, Fields: [][]byte{b("customer"), b("7")}})
	s.Schedule(&scheduled.Entry{Name: "", At: 50, Fields: [][]byte{b("f"), b("")}})
	g := groups.New(streams.ID{Ms: 5}, 1)
	g.SetPolicy(groups.Policy{AckWait: 30_000, Deliveries: 5, DeadLetters: "{jobs}.dead", Ordered: true, OrderBy: "customer", GroupIdle: 90_000})
	g.Enter(streams.ID{Ms: 5}, 77)
	s.CreateGroup(b("crew"), g)
	return st
}

// goldenCron has a resolved and an unresolved cron schedule, and matches the corresponding golden files.
func goldenCron() *keyspace.State {
	st := keyspace.New(1)
	s := st.DB(0).PutStream(b("jobs"))
	fields := [][]byte{b("task"), b("report")}
	s.Schedule(&scheduled.Entry{Name: "a", At: 28_800_000, Cron: &scheduled.Cron{Rule: "0 9 * * mon-fri", Zone: "Europe/Berlin"}, Fields: fields})
	s.Schedule(&scheduled.Entry{Name: "b", At: 70, Cron: &scheduled.Cron{Rule: "@daily", Zone: "UTC", Since: 50}, Fields: fields})
	return st
}

func goldenDedup() *keyspace.State {
	st := keyspace.New(1)
	st.DB(0).PutStream(b("jobs")).Schedule(&scheduled.Entry{Name: "a", At: 70, Fields: [][]byte{b("task"), b("report")}, Dedup: true})
	return st
}

func goldenNames() *keyspace.State {
	st := keyspace.New(1)
	s := st.DB(0).PutStream(b("jobs"))
	s.Schedule(&scheduled.Entry{Name: "a", At: 70, Fields: [][]byte{b("task"), b("report")}})
	s.NamesForWrite().Set("later", streams.ID{Ms: 5, Seq: 1})
	s.NamesForWrite().Set("", streams.ID{Ms: 7})
	s.NamesForWrite().Prune(1, 1, func(string, streams.ID) bool { return false })
	return st
}

func goldenTrimmed() *keyspace.State {
	st := keyspace.New(1)
	st.DB(0).PutStream(b("jobs")).SetTrimmedBelow(streams.ID{Ms: 300, Seq: 1})
	return st
}

func TestDigestIgnoresTheSearchForUnusedNames(t *testing.T) {
	k := goldenNames().DB(0).GetForWrite(b("jobs"), 0)
	var before, after bytes.Buffer
	k.WriteLive(&before)
	s, _ := k.StreamForWrite()
	s.NamesForWrite().Prune(1, 1, func(string, streams.ID) bool { return false })
	k.WriteLive(&after)
	if !bytes.Equal(before.Bytes(), after.Bytes()) {
		t.Error("the value's digest has changed, although no name was removed")
	}
}

// mixedProducers records n iids of two producers.
func mixedProducers(s *keyspace.StreamValue, n int) {
	p := s.ProducersForWrite()
	for i := range n {
		p.Record(idmp.NewPair(fmt.Appendf(nil, "producer:%d", i%2), fmt.Appendf(nil, "iid:%d", i)), streams.ID{Ms: uint64(i)})
	}
	p.CountDuplicate()
}

// The golden files of older versions are kept, because every later version must read them.
func TestGoldenSnapshot(t *testing.T) {
	for file, st := range map[string]*keyspace.State{"snapshot-2.golden": goldenState(), "snapshot-3.golden": goldenState3(), "snapshot-4.golden": goldenPacks(), "snapshot-5.golden": goldenTopic(), "snapshot-6.golden": goldenBlocks(), "snapshot-7.golden": goldenModes(), "snapshot-8.golden": goldenBroadcast(), "snapshot-scarce.golden": goldenScarce(), "snapshot-user-history.golden": goldenUserHistory(), "snapshot-trimmed.golden": goldenTrimmed(), "snapshot-holding.golden": goldenOwnership(), "snapshot-scripts.golden": goldenScripts(), "snapshot-libraries.golden": goldenLibraries(), "snapshot-queues.golden": goldenQueues(), "snapshot-cron.golden": goldenCron(), "snapshot-names.golden": goldenNames(), "snapshot-dedup.golden": goldenDedup(), "snapshot-workflows.golden": goldenWorkflows(), "snapshot-collections.golden": goldenCollections()} {
		t.Run(file, func(t *testing.T) { compareGolden(t, filepath.Join("testdata", file), st) })
	}
	old, err := os.ReadFile(filepath.Join("testdata", "snapshot-1.golden"))
	if err != nil {
		t.Fatal(err)
	}
	if restored(t, unpack(old)).Hash() != goldenState1().Hash() {
		t.Error("the golden file of version 1 restores a different state")
	}
}

func goldenUserHistory() *keyspace.State {
	st := goldenState()
	st.SetUserHistory("latest", "1800000000000")
	st.SetUserHistory("lost 0123456789abcdef0123456789abcdef", "1800000000000")
	st.SetUserHistory("substitute", "gone")
	st.SetUserHistory("substitute", "")
	return st
}

func goldenBroadcast() *keyspace.State {
	st := goldenModes()
	st.SetBroadcast(keyspace.Broadcast{Number: 300, Committed: 7, Args: [][]byte{[]byte("FLUSHDB"), []byte("ASYNC")}, DB: 1, Fence: true})
	return st
}

func goldenScarce() *keyspace.State {
	st := goldenBroadcast()
	st.SetMaxBacklog(4096)
	return st
}

func goldenModes() *keyspace.State {
	st := goldenOwnership()
	st.Grow(2)
	keyspace.SetMode(st.DB(0), keyspace.Mode{Version: 2, Unsharded: true})
	keyspace.SetMode(st.DB(1), keyspace.Mode{Version: 301})
	return st
}

// goldenOwnership has imported slots and exported some of them.
func goldenOwnership() *keyspace.State {
	st, p := keyspace.New(1), &keyspace.MigrationBatch{ID: keyspace.BatchID{Operation: 3, Version: 4}, Slots: hashslot.Range{First: 100, End: 900}}
	keyspace.New(1).ExportBatch(p, hashslot.Assignment{}, 1, 0)
	st.ImportBatch(p, hashslot.Assignment{Range: p.Slots, Version: 1}, 2)
	st.MarkBatchDurable(keyspace.BatchID{Operation: 5}, true)
	p = &keyspace.MigrationBatch{ID: keyspace.BatchID{Operation: 6, Version: 2}, Slots: hashslot.Range{First: 100, End: 200}}
	st.ExportBatch(p, hashslot.Assignment{Range: hashslot.Range{First: 200, End: 900}, Version: 2}, 2, 1_700_000_000_123)
	return st
}

// goldenTopic has the definition of a topic, and one of its shards.
func goldenTopic() *keyspace.State {
	st, spec := keyspace.New(1), topic.Spec{ID: 77, Shards: 4, Key: "customer"}
	definition := st.DB(0).PutStream([]byte("orders"))
	definition.CreateGroup([]byte("billing"), groups.New(streams.ID{Ms: 3}, -1))
	definition.SetDefinition(&topic.Definition{Spec: spec, Version: 4, Settled: 3, Groups: []topic.GroupVersions{{Name: "billing", Created: 2, Moved: 3}}})
	shard := st.DB(0).PutStream(spec.ShardKey("orders", 2))
	shard.Append(streams.ID{Ms: 5, Seq: 1002}, [][]byte{[]byte("customer"), []byte("1")}, streams.DefaultLimits)
	shard.SetShard(&topic.Shard{
		Spec: spec, Number: 2, Version: 3, Floor: streams.ID{Ms: 9, Seq: 1}, MissingDeadLetters: "dead",
		Rosters: []topic.Roster{{Group: "billing", Assignee: "b", Members: []topic.Member{{Name: "a", Seen: 7}, {Name: "b", Seen: 8}}}},
	})
	return st
}

// goldenPacks has a stream with a chunk followed by two packs, one of which has a deleted entry.
func goldenPacks() *keyspace.State {
	st := keyspace.New(1)
	s := st.DB(0).PutStream([]byte("s"))
	for i := range uint64(14) {
		s.Append(streams.ID{Ms: i + 1}, [][]byte{[]byte("f"), []byte("value")}, streams.Limits{MaxEntries: 2})
	}
	s.Pack(streams.Packing{UpTo: streams.MaxID, MaxBytes: 40, MaxPacks: 3, Number: streams.PackNumber{Group: 1, Index: 7}})
	s.Unpack(streams.ID{Ms: 1})
	s.Delete(streams.ID{Ms: 6})
	return st
}

// goldenBlocks adds two streams to goldenPacks. All three have blocks in the same pack.
func goldenBlocks() *keyspace.State {
	st := goldenPacks()
	b := streams.PackBuilder{BlockBytes: 40, PackBytes: 1000, MaxPacks: 3, Number: streams.PackNumber{Group: 1, Index: 8}}
	for _, name := range []string{"one", "eleven"} {
		s := st.DB(0).PutStream([]byte(name))
		for i := range map[string]uint64{"one": 1, "eleven": 11}[name] {
			s.Append(streams.ID{Ms: 1000 * i, Seq: 1}, [][]byte{[]byte("f"), []byte("value")}, streams.Limits{MaxEntries: 2})
		}
		b.Add(s.Stream, streams.MinID, streams.MaxID)
		s.Delete(streams.ID{Ms: 4000, Seq: 1})
	}
	s, _ := st.DB(0).GetForWrite([]byte("s"), 0).StreamForWrite()
	b.Add(s.Stream, streams.MinID, streams.ID{Ms: 2})
	st.End(0)
	return st
}

func compareGolden(t *testing.T, path string, st *keyspace.State) {
	got := snapshotOf(t, st)
	if *update {
		if err := os.WriteFile(path, got.pack(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.pack(), want) {
		t.Errorf("snapshot is\n%swant\n%s", got, unpack(want))
	}
	if restored(t, unpack(want)).Hash() != st.Hash() {
		t.Error("the golden file restores a different state")
	}
}

func TestRestoreGivesTheSameState(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for name, st := range map[string]*keyspace.State{
		"empty": keyspace.New(16), "golden": goldenState(), "users": goldenState3(), "scripts": goldenScripts(), "libraries": goldenLibraries(), "many keys": mixedState(5000), "large stream": largeStream(),
	} {
		t.Run(name, func(t *testing.T) {
			first := snapshotOf(t, st)
			again := restored(t, first)
			if err := again.Check(); err != nil {
				t.Error(err)
			}
			if again.Hash() != st.Hash() || again.Databases() != st.Databases() || again.Settings() != st.Settings() || again.Changed() {
				t.Error("the restored state differs")
			}
			if twinOf(again).String() != twinOf(st).String() {
				t.Error("the restored contents differ")
			}
			if got, want := snapshotOf(t, again).pack(), first.pack(); !bytes.Equal(got, want) {
				t.Errorf("the second snapshot differs: %d and %d bytes", len(got), len(want))
			}
			next, ok := st.NextDeadline()
			if n, o := again.NextDeadline(); n != next || o != ok {
				t.Errorf("next deadline %d, was %d", n, next)
			}
			if d := again.Memory() - st.Memory(); d > st.Memory()/10 || -d > st.Memory()/2 {
				t.Errorf("memory %d, was %d", again.Memory(), st.Memory())
			}
		})
	}
}

// largeStream has entries that fill several sections, and one that is larger than a
// section.
func largeStream() *keyspace.State {
	st := keyspace.New(1)
	s := st.DB(0).PutStream(b("s"))
	value := bytes.Repeat(b("x"), 1000)
	for i := range 2000 {
		if i == 1000 {
			value = bytes.Repeat(value, 700)
		}
		if i == 1002 {
			value = value[:1000]
		}
		s.Append(streams.ID{Ms: uint64(i + 1)}, [][]byte{b("f"), value}, streams.DefaultLimits)
	}
	g := groups.New(s.LastID(), 2000)
	ann := g.CreateConsumer(b("ann"), 1)
	for i := range 100_000 {
		g.Put(groups.Pending{ID: streams.ID{Ms: uint64(i + 1), Seq: uint64(i) << 40}, Owner: ann, Time: int64(i) << 20, Count: int64(i)})
	}
	s.CreateGroup(b("g"), g)
	return st
}

func TestSectionsAreBounded(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	large := 0
	for _, s := range snapshotOf(t, largeStream()) {
		if len(s.body) > 512<<10 {
			large++
		}
	}
	if large != 2 {
		t.Errorf("%d large sections for two large entries", large)
	}
}

func TestSnapshotStopsAtWriteError(t *testing.T) {
	full := errors.New("full")
	v := goldenState().View()
	whole := snapshotOf(t, goldenState())
	for n := range whole {
		w := &failingWriter{left: n, err: full}
		if err := v.Snapshot(w); !errors.Is(err, full) {
			t.Errorf("error of section %d: %v", n, err)
		}
		if w.after > 0 {
			t.Errorf("%d sections after the error of section %d", w.after, n)
		}
	}
}

type failingWriter struct {
	left  int
	after int
	err   error
}

func (w *failingWriter) Section(uint8, []byte) error {
	w.left--
	if w.left < -1 {
		w.after++
	}
	if w.left < 0 {
		return w.err
	}
	return nil
}

func TestRestoreReturnsReadErrors(t *testing.T) {
	broken := errors.New("broken")
	r := snapshotOf(t, goldenState())[:5].reader()
	r.err = broken
	_, err := keyspace.Restore(r)
	if !errors.Is(err, broken) || errors.Is(err, keyspace.ErrCorrupt) || !strings.Contains(err.Error(), "section 5") {
		t.Errorf("error %v", err)
	}
}
