package keyspace_test

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"os"
	"testing"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

// dumpOf builds a dump from arbitrary bytes, with a valid checksum.
func dumpOf(parts ...byte) []byte {
	b := append([]byte("MR\x01"), parts...)
	return binary.LittleEndian.AppendUint64(b, crc64.Checksum(b, crc64.MakeTable(crc64.ECMA)))
}

func TestDumpGivesTheValueBack(t *testing.T) {
	st := goldenState()
	for i := range st.Databases() {
		st.DB(i).Each(func(k *keyspace.Key) bool {
			other := keyspace.New(1)
			other.Begin(1, 0)
			v, err := keyspace.ParseDump(k.AppendDump([]byte("before"))[6:])
			if err != nil {
				t.Fatalf("key %q: %v", k.Name(), err)
			}
			if v.Kind() != k.Kind() {
				t.Errorf("key %q: %v, was %v", k.Name(), v.Kind(), k.Kind())
			}
			back := other.DB(0).PutDumped(b("another name"), v, 0)
			if string(back.AppendDump(nil)) != string(k.AppendDump(nil)) {
				t.Errorf("key %q: the dump differs after a second round", k.Name())
			}
			if err := other.Check(); err != nil {
				t.Error(err)
			}
			return true
		})
	}
}

func keyOf(st *keyspace.State, name string) *keyspace.Key {
	k, _ := st.DB(0).Get(b(name), 0)
	return k
}

// The format never changes: every later version must read the dumps of this one.
func TestDumpFormat(t *testing.T) {
	st := keyspace.New(1)
	st.Begin(7, 3)
	s := st.DB(0).PutStream(b("s"))
	if d := keyOf(st, "s").AppendDump(nil); d[2] != 1 {
		t.Errorf("version %d of a dump that needs only version 1", d[2])
	}
	mixedProducers(s, 1)
	if d := keyOf(st, "s").AppendDump(nil); d[2] != 2 {
		t.Errorf("version %d of a dump with producers", d[2])
	}
	s.ProducersForWrite().RecordAt(idmp.NewPair(b("p"), b("ahead")), streams.ID{Ms: 1 << 62}, 9000)
	d := keyOf(st, "s").AppendDump(nil)
	if _, err := keyspace.ParseDump(d); err != nil || keyspace.DumpLevel(d) != 2 {
		t.Errorf("version %d of a dump with a time that 0.1.0 does not know: %v", d[2], err)
	}
	k := st.DB(0).PutString(b("k"), b("hi"))
	st.DB(0).SetDeadline(k, 5)
	if got, want := string(k.AppendDump(nil)), string(dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 2, 'h', 'i')); got != want {
		t.Errorf("dump %q, want %q", got, want)
	}
}

func TestParseDumpRefuses(t *testing.T) {
	good := dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 2, 'h', 'i')
	other := append([]byte{}, good...)
	other[2] = 3
	for name, tt := range map[string]struct {
		dump []byte
		err  error
	}{
		"nothing":            {nil, keyspace.ErrNotADump},
		"a few bytes":        {b("MR\x01"), keyspace.ErrNotADump},
		"RDB":                {b("\x00\x01a\x0a\x00\x00\x00\x00\x00\x00\x00\x00\x00"), keyspace.ErrNotADump},
		"another version":    {other, keyspace.ErrNotADump},
		"cut":                {good[:len(good)-1], keyspace.ErrNotADump},
		"longer":             {append(good[:len(good):len(good)], 0), keyspace.ErrNotADump},
		"no section":         {dumpOf(), keyspace.ErrCorrupt},
		"no value":           {dumpOf(2, 5, 0, 2, 0, 0, 0), keyspace.ErrCorrupt},
		"value without key":  {dumpOf(3, 2, 'h', 'i'), keyspace.ErrCorrupt},
		"two keys":           {dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 1, 'a', 2, 6, 0, 2, 0, 0, 0, 'b', 3, 1, 'a'), keyspace.ErrCorrupt},
		"two values":         {dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 1, 'a', 3, 1, 'a'), keyspace.ErrCorrupt},
		"another database":   {dumpOf(2, 5, 1, 2, 0, 0, 0, 3, 1, 'a'), keyspace.ErrCorrupt},
		"an unknown kind":    {dumpOf(2, 5, 0, 9, 0, 0, 0, 3, 1, 'a'), keyspace.ErrCorrupt},
		"a header":           {dumpOf(1, 5, 1, 1, 2, 0, 0), keyspace.ErrCorrupt},
		"an end":             {dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 1, 'a', 9, 2, 1, 3), keyspace.ErrCorrupt},
		"a section cut":      {dumpOf(2, 5, 0, 2, 0, 0, 0, 3, 9, 'a'), keyspace.ErrCorrupt},
		"a stream of string": {dumpOf(2, 5, 0, 1, 0, 0, 0, 3, 1, 'a'), keyspace.ErrCorrupt},
	} {
		if v, err := keyspace.ParseDump(tt.dump); v != nil || !errors.Is(err, tt.err) {
			t.Errorf("%s: error %v, want %v", name, err, tt.err)
		}
	}
}

// FuzzParseDump parses arbitrary sections with a valid checksum.
func FuzzParseDump(f *testing.F) {
	st := goldenState()
	for i := range st.Databases() {
		st.DB(i).Each(func(k *keyspace.Key) bool {
			d := k.AppendDump(nil)
			f.Add(d[3 : len(d)-8])
			return true
		})
	}
	f.Fuzz(func(t *testing.T, parts []byte) {
		v, err := keyspace.ParseDump(dumpOf(parts...))
		if err != nil {
			if !errors.Is(err, keyspace.ErrCorrupt) {
				t.Fatalf("error %v", err)
			}
			return
		}
		st := keyspace.New(1)
		k := st.DB(0).PutDumped(b("k"), v, 0)
		if _, err := keyspace.ParseDump(k.AppendDump(nil)); err != nil {
			t.Fatal(err)
		}
		if err := st.Check(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestDumpOfAScheduleWithDedupHasVersion9(t *testing.T) {
	d := keyOf(goldenDedup(), "jobs").AppendDump(nil)
	v, err := keyspace.ParseDump(d)
	if err != nil || d[2] != 9 || !v.Stream().Scheduled().First().Dedup {
		t.Errorf("dump %q: %v", d, err)
	}
}

// Snapshots and dumps preserve the form of a string.
func TestFormIsKept(t *testing.T) {
	st := keyspace.New(1)
	for form := keyspace.Plain; form <= keyspace.Edited; form++ {
		name := []byte{'a' + byte(form)}
		st.DB(0).SetString(st.DB(0).PutString(name, nil), b("1"), form)
	}
	st = restored(t, snapshotOf(t, st))
	for form := keyspace.Plain; form <= keyspace.Edited; form++ {
		k, _ := st.DB(0).Get([]byte{'a' + byte(form)}, 0)
		v, err := keyspace.ParseDump(k.AppendDump(nil))
		if err != nil {
			t.Fatal(err)
		}
		if back := st.DB(0).PutDumped(b("k"), v, 0); k.Form() != form || back.Form() != form || back.Kind() != keyspace.StringKind {
			t.Errorf("form %d became %d, then %d", form, k.Form(), back.Form())
		}
	}
}

// The golden file is a node's DUMP of a stream whose groups use all delivery rules and have delivered entries. Never rewrite it.
func TestGoldenDumpWithDeliveryRules(t *testing.T) {
	golden, err := os.ReadFile("testdata/dump-4.golden")
	if err != nil {
		t.Fatal(err)
	}
	v, err := keyspace.ParseDump(golden)
	if err != nil {
		t.Fatal(err)
	}
	st := keyspace.New(1)
	k := st.DB(0).PutDumped(b("s"), v, 0)
	if got := k.AppendDump(nil); got[2] != 4 || string(got) != string(golden) {
		t.Errorf("dump %q, want %q", got, golden)
	}
	if err := st.Check(); err != nil {
		t.Error(err)
	}
	s, _ := k.Stream()
	type policy = *groups.Policy
	for name, intact := range map[string]func(*groups.Group, policy) bool{
		"filter": func(g *groups.Group, p policy) bool {
			f, _ := filter.Decode(p.Filter)
			return len(f.Terms()) == 1 && f.Terms()[0].Pattern == "order.*.paid" && g.Tally().Skipped == 4
		},
		"fair": func(g *groups.Group, p policy) bool {
			return p.FairBy == "tenant" && p.KeyLimit == 2 && p.KeyRate == groups.Rate{Count: 5, Window: 1000} &&
				g.Rules().LongestBacklogs(1)[0].Entries == 4
		},
		"rate":      func(_ *groups.Group, p policy) bool { return p.Rate == groups.Rate{Count: 3, Window: 600_000} },
		"ordered":   func(_ *groups.Group, p policy) bool { return p.Ordered && p.Batch == 2 && p.Expire == 9e12 },
		"priority":  func(_ *groups.Group, p policy) bool { return p.Prioritized && p.PriorityBy == "p" },
		"exclusive": func(g *groups.Group, p policy) bool { return p.Exclusive && g.Name(g.Rules().Owner()) == "w1" },
		"paused":    func(g *groups.Group, _ policy) bool { return g.Rules().Paused(1 << 50) },
	} {
		if g := s.Group(b(name)); !intact(g, g.Policy()) {
			t.Errorf("group %s: %+v, %+v", name, g.Policy(), g.Tally())
		}
	}
}

func TestGoldenDumpWithCron(t *testing.T) {
	compareDump(t, "testdata/dump-cron.golden", goldenCron(), 5)
}

func TestGoldenDumpWithNames(t *testing.T) {
	compareDump(t, "testdata/dump-7.golden", goldenNames(), 7)
}

func TestGoldenDumpWithTrimmedJobs(t *testing.T) {
	compareDump(t, "testdata/dump-8.golden", goldenTrimmed(), 8)
}

func TestGoldenDumpWithMissedEntries(t *testing.T) {
	st, g := keyspace.New(1), groups.New(streams.ID{Ms: 5}, 1)
	g.Tally().Missed.Add(7, 1000)
	st.DB(0).PutStream(b("jobs")).CreateGroup(b("g"), g)
	compareDump(t, "testdata/dump-10.golden", st, 10)
}

func compareDump(t *testing.T, path string, st *keyspace.State, level uint32) {
	k, _ := st.DB(0).Get(b("jobs"), 0)
	if *update {
		must.OK(t, os.WriteFile(path, k.AppendDump(nil), 0o644))
	}
	golden, err := os.ReadFile(path)
	must.OK(t, err)
	v, err := keyspace.ParseDump(golden)
	must.OK(t, err)
	restored := keyspace.New(1).DB(0).PutDumped(b("jobs"), v, 0)
	if keyspace.DumpLevel(golden) != level || string(k.AppendDump(nil)) != string(golden) || string(restored.AppendDump(nil)) != string(golden) {
		t.Errorf("dump %q, want %q", k.AppendDump(nil), golden)
	}
}

func TestGoldenDumpAfterClockStep(t *testing.T) {
	const path = "testdata/dump-stepped.golden"
	db := keyspace.New(1).DB(0)
	s := db.PutStream(b("jobs"))
	s.Record(idmp.NewPair(b("p"), b("i")), streams.ID{Ms: 1000}, 1000)
	s.ShiftTimes(5000, 6000)
	k, _ := db.Get(b("jobs"), 0)
	if *update {
		must.OK(t, os.WriteFile(path, k.AppendDump(nil), 0o644))
	}
	golden, err := os.ReadFile(path)
	must.OK(t, err)
	v, err := keyspace.ParseDump(golden)
	must.OK(t, err)
	if keyspace.DumpLevel(golden) != 6 || string(k.AppendDump(nil)) != string(golden) || !v.Stream().Producers().Late() {
		t.Errorf("dump %q, want %q", k.AppendDump(nil), golden)
	}
}
