package commands_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

// In these stories, "A a" adds a job with the key a, and returns the length of the stream.
var uniqueStories = map[string]string{
	"a job absorbs requests until it is delivered": `
		A a => 1
		A a => 1
		A b => 2
		R c
		A a => 3
		A a => 3
		XQ.INFO jobs => "duplicates", 2,`,
	"a job is open without any group": `
		XGROUP DESTROY jobs g
		A a => 1
		PASS 600000
		A a => 1`,
	"NOACK closes a job": `
		A a
		XREADGROUP GROUP g c NOACK STREAMS jobs >
		A a => 2`,
	"a forced claim or release closes a job for good": `
		XGROUP DESTROY jobs g
		XGROUP CREATE jobs plain 0
		XADD jobs 9000000000000-0 other field
		A a
		A b
		XCLAIM jobs plain c 0 9000000000000-1 FORCE
		XNACK jobs plain FAIL IDS 1 9000000000000-2 FORCE
		XACK jobs plain 9000000000000-1 9000000000000-2 => 2
		A a => 4
		A b => 5`,
	"any group closes a job": `
		XGROUP CREATE jobs h 0
		A a
		XREADGROUP GROUP h c STREAMS jobs >
		A a => 2`,
	"a group that is created past a job closes it": `
		A a
		XGROUP CREATE jobs h $
		XQ.SET jobs GROUP h FILTER k b
		A a => 2`,
	"a deletion, an abort and a trim close a job": `
		XADD jobs 9000000000000-0 other field
		A a
		XDEL jobs 9000000000000-1
		A a => 2
		XQ.ABORT jobs 9000000000000-2 => [1]
		A a => 2
		XTRIM jobs MAXLEN 0
		A a => 1`,
	"half of EXPIRE closes a job for good": `
		XQ.ALTER jobs GROUP g DEADLETTER 5 {jobs}.dead EXPIRE 100
		A a
		PASS 49
		A a => 1
		PASS 1
		XQ.ALTER jobs GROUP g EXPIRE 100000
		A a => 2`,
	"half of MAXAGE closes a job, except with ACKED": `
		XQ.SET jobs MAXAGE 10000 ACKED
		A a
		PASS 6000
		A a => 1
		XQ.ALTER jobs UNSET ACKED
		A a => 2`,
	"a seek, a destroyed group, a filter and the setting close all jobs": `
		A a
		XGROUP SETID jobs g 0
		A a => 2
		XGROUP CREATE jobs h 0
		A a => 2
		XGROUP DESTROY jobs h
		A a => 3
		XQ.ALTER jobs GROUP g FILTER k a
		A a => 4
		XQ.ALTER jobs UNSET UNIQUEBY
		XQ.ALTER jobs UNIQUEBY k
		A a => 5`,
	"a group that skips a key does not close its job": `
		XGROUP CREATE jobs h 0
		XQ.SET jobs GROUP h FILTER k b
		A a
		~
		~
		A a => 1`,
	"nothing is a duplicate while a group filters on another field": `
		XQ.ALTER jobs GROUP g FILTER k a FILTER kind x
		A a
		A a => 2`,
	"explicit IDs are added, and end the open job of their key": `
		A a
		XADD jobs 9000000000000-* k a
		XADD jobs 9000000000000-5 k a
		A a => 4
		A a => 4`,
	"entries without the field are left alone, and its first value counts": `
		XADD jobs * other a
		XADD jobs * other a
		XADD jobs * k a k b
		A b => 4
		A a => 4`,
	"only recurring schedules are checked": `
		XQ.SCHEDULE jobs tick IN 10 EVERY 1000 * k a
		~
		~
		~
		XLEN jobs => 1
		XQ.JOB jobs g NAME tick => "scheduled"
		XQ.SCHEDULE jobs once IN 10 * k a
		PASS 10
		XLEN jobs => 2`,
	"a job that absorbs a schedule keeps its name": `
		XQ.SCHEDULE jobs first IN 10 EVERY 1000 * k a
		XQ.SCHEDULE jobs second IN 20 EVERY 1000 * k a
		PASS 10
		PASS 10
		XLEN jobs => 1
		XQ.CANCEL jobs first
		XQ.JOB jobs g NAME first => "waiting"`,
	"a duplicate precedes REFUSE, trims nothing, and records its IDMP pair": `
		XADD jobs 9000000000000-0 other field
		A a
		XQ.SET jobs REFUSE 2
		XADD jobs IDMP p 1 MAXLEN 1 * k a => "9000000000000-1"
		XLEN jobs => 2
		XADD jobs * k b => FULL
		ALL c
		XADD jobs IDMP p 1 * k a => "9000000000000-1"`,
	"a redriven job is not open": `
		XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
		XADD jobs 9000000000000-0 other field
		A a
		ALL c
		XQ.NACK jobs g c FATAL IDS 1 9000000000000-1
		XQ.SET jobs GROUP g
		XQ.REDRIVE {jobs}.dead jobs g - + => 1]
		A a => 3`,
	"with ORDERBY, one job runs and one waits": `
		XQ.ALTER jobs GROUP g ORDERBY k
		A a
		R c
		A a => 2
		R c => nil
		~
		A a => 2`,
	"delivered jobs leave the index": `
		XQ.ALTER jobs GROUP g ORDERBY k
		A a
		R c
		A a
		A b
		ALL c
		~
		XQ.INFO jobs => "keys", 1,`,
}

func TestUniqueJobs(t *testing.T) { playKeyedStories(t, "UNIQUEBY k", uniqueStories) }

var compactionStories = map[string]string{
	"a replaced entry stays for COMPACTAFTER": `
		XGROUP DESTROY jobs g
		A a
		A a
		A b
		PASS 4900
		XQ.INFO jobs => "keys", 2, "tombstones", 0, "replaced", 1, "unindexed", 0,
		PASS 600
		XLEN jobs => 2
		XINFO STREAM jobs => "max-deleted-entry-id", "0-0"`,
	"a deleted tombstone is recorded, and the lag stays known": `
		XGROUP DESTROY jobs g
		XADD jobs 1 k a
		XADD jobs 2 k b
		XADD jobs 3 k b deleted 1
		XADD jobs 4 k c
		XADD jobs 5 k c
		PASS 1000
		XINFO STREAM jobs => "max-deleted-entry-id", "0-0"
		PASS 6000
		PASS 6000
		XINFO STREAM jobs => "max-deleted-entry-id", "3-0"
		XGROUP CREATE jobs late 0
		XINFO GROUPS jobs => "lag", 2`,
	"a group misses no entry": `
		XQ.ALTER jobs GROUP g EXCLUSIVE UNSET ORDERBY
		XADD jobs 1 k a
		XADD jobs 2 k a
		XADD jobs 3 k a
		~
		ALL c => (1-0 2-0 3-0)
		XACK jobs g 2 3
		~
		XRANGE jobs - + => [["1-0", ["k", "a"]], ["3-0"
		XACK jobs g 1
		~
		XLEN jobs => 1
		XINFO GROUPS jobs => "lag", 0`,
	"a tombstone outlasts the entries of its key, but not of others": `
		XQ.ALTER jobs GROUP g EXCLUSIVE UNSET ORDERBY
		XADD jobs 1 k a
		XADD jobs 2 k b
		XADD jobs 3 k a deleted 1
		XADD jobs 4 k b deleted 1
		XQ.LATEST jobs a b => [nil, nil]
		ALL c
		XACK jobs g 2 3 4
		~
		XLEN jobs => 3
		PASS 4900
		XLEN jobs => 3
		~
		XLEN jobs => 2
		XACK jobs g 1
		~
		PASS 4900
		XRANGE jobs - + => [["3-0"
		~
		XLEN jobs => 0`,
	"an older entry never becomes the latest": `
		XADD jobs 1 k a
		XADD jobs 2 k a
		XDEL jobs 2
		XQ.LATEST jobs a => [nil]
		XQ.ALTER jobs TOMBSTONE other
		~
		XQ.LATEST jobs a => [nil]
		XGROUP DESTROY jobs g
		~
		XLEN jobs => 0`,
	"each kind of trim removes keys": `
		XADD jobs 1 k a
		XADD jobs 2 k b
		XADD jobs 3 k c
		XADD jobs 4 k d
		XADD jobs MAXLEN 4 5 k e
		ALL c
		XACK jobs g 3
		XTRIM jobs MINID 4 ACKED
		XQ.SET jobs MAXLEN 0 ACKED
		XACK jobs g 2
		~
		XQ.LATEST jobs a b c d e => [nil, nil, nil, ["4-0", ["k", "d"]], ["5-0", ["k", "e"]]]
		XQ.INFO jobs => "keys", 2,`,
	"retention deletes no entry before an older one": `
		XQ.ALTER jobs GROUP g EXCLUSIVE UNSET ORDERBY
		XADD jobs 1 k z
		XADD jobs 2 k a
		XADD jobs 3 k a deleted 1
		XADD jobs 4 k b
		XADD jobs 5 k b
		XQ.ALTER jobs MAXAGE 1000 ACKED
		ALL c
		XQ.NACK jobs g c FATAL IDS 1 2
		XACK jobs g 1 3 4 5
		~
		XRANGE jobs - + => [["2-0", ["k", "a"]], ["3-0", ["k", "a", "deleted", "1"]], ["5-0"
		XADD jobs 6 k c
		PASS 61000
		XLEN jobs => 4
		XACK jobs g 2
		~
		XRANGE jobs - + => [["6-0"`,
	"a new field is indexed first": `
		XADD jobs 1 k a j x
		XADD jobs 2 k b j x deleted 1
		XQ.ALTER jobs COMPACTBY j UNSET TOMBSTONE
		XQ.LATEST jobs x => TRYAGAIN
		XQ.INFO jobs => "unindexed", 2,
		PASS 0
		XQ.LATEST jobs x a => "deleted", "1"]], nil]
		XQ.ALTER jobs TOMBSTONE deleted
		PASS 0
		XQ.LATEST jobs x => [nil]`,
	"only the dead letter of a latest entry is redriven": `
		XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
		XADD jobs 1 k a
		XADD jobs 2 k b
		XADD jobs 3 other c
		ALL c
		XQ.NACK jobs g c FATAL IDS 3 1 2 3
		XADD jobs 4 k a
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 2]
		XRANGE {jobs}.dead - + => "dead-id", "1-0"
		XLEN {jobs}.dead => 1`,
	"the dead letter of a tombstone is redriven while its key has no entry": `
		XQ.ALTER jobs MAXLEN 9 ACKED
		XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead
		XADD jobs 1 k a deleted 1
		XADD jobs 2 k b deleted 1
		ALL c
		XQ.NACK jobs g c FATAL IDS 2 1 2
		~
		PASS 7000
		XLEN jobs => 0
		XADD jobs 3 k b
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		XQ.INFO jobs => "keys", 1, "tombstones", 1,
		XREADGROUP GROUP g c STREAMS jobs > => ["k", "a", "deleted", "1"]`,
	"a copy is independent": `
		XADD jobs 1 k a
		COPY jobs {jobs}.copy
		XADD jobs 2 k a
		XADD {jobs}.copy 3 k b
		XQ.LATEST jobs a b => [["2-0", ["k", "a"]], nil]
		RENAME {jobs}.copy jobs
		XQ.LATEST jobs a b => [["1-0", ["k", "a"]], ["3-0", ["k", "b"]]]`,
}

func TestCompaction(t *testing.T) {
	playKeyedStories(t, "COMPACTBY k COMPACTAFTER 5000 TOMBSTONE deleted", compactionStories)
}

func TestRetentionOfACompactedStreamReplaysAsBefore(t *testing.T) {
	queueWith(t, feature.RetentionInOrder-1, "", "").expect(t, `
		XQ.SET jobs COMPACTBY k MAXLEN 0 ACKED
		XADD jobs 1 k a
		XADD jobs 2 k b
		ALL c
		XACK jobs g 2
		XLEN jobs => 1`)
}

func TestCompactionOfATombstoneReplaysAsBefore(t *testing.T) {
	queueWith(t, feature.GoneTombstones-1, "", "").expect(t, `
		XGROUP DESTROY jobs g
		XQ.SET jobs COMPACTBY k COMPACTAFTER 0 TOMBSTONE deleted
		XADD jobs 1 k a deleted 1
		~
		~
		XLEN jobs => 0
		XINFO STREAM jobs => "max-deleted-entry-id", "0-0"`)
}

func playKeyedStories(t *testing.T, settings string, stories map[string]string) {
	for name, lines := range stories {
		for _, cold := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", cold ", cold), func(t *testing.T) {
				m := queueWith(t, feature.Newest, "", "")
				m.packer = commandstest.NewPacker(1)
				m.expect(t, "XQ.SET jobs "+settings)
				for line := range strings.Lines(strings.TrimSpace(lines)) {
					if words := strings.Fields(line); words[0] == "A" {
						line = fmt.Sprint("XADD jobs * k ", words[1], "\nXLEN jobs ", strings.Join(words[2:], " "))
					}
					m.expect(t, line)
					must.OK(t, m.machine.State().Check())
					if cold {
						m.offloadJobs(20)
						m.restore(t)
					}
				}
			})
		}
	}
}

// offloadJobs moves all entries of the stream to blocks of a size.
func (m *queueMachine) offloadJobs(blockBytes int) {
	m.internal(fmt.Sprint("offload ", blockBytes, " 0 jobs 0-0 ", streams.MaxID))
	m.attachPacks()
}

// nextStep returns the maintenance that is due, or will be after the pause between two steps.
func (m *queueMachine) nextStep() [][]byte {
	if m.machine.Maintenance(m.now) == nil {
		m.now += 10
	}
	return m.machine.Maintenance(m.now)
}

// coldFeed returns a machine with 3,000 entries of 1 KB on disk, whose keys repeat after 100.
func coldFeed(t *testing.T) *queueMachine {
	m := &queueMachine{applier: newApplier()}
	m.packer = commandstest.NewPacker(1)
	for i := range 3000 {
		m.do("XADD", "jobs", fmt.Sprint(i+1), "k", fmt.Sprint(i%100), "f", strings.Repeat("x", 1000))
	}
	m.offloadJobs(commands.BlockBytes)
	m.expect(t, "XQ.SET jobs COMPACTBY k")
	return m
}

// stepsForColdFeed counts the log entries that index and compact a coldFeed.
func stepsForColdFeed(t *testing.T, length commands.StepLength) (steps int) {
	m := coldFeed(t)
	m.machine.Pace(length, 0)
	steps = m.maintainWithPreloads(t)
	m.expect(t, "XLEN jobs => 100")
	return steps
}

// maintainWithPreloads runs the maintenance that is due as a leader does, and counts the log entries.
func (m *queueMachine) maintainWithPreloads(t *testing.T) (steps int) {
	m.machine.OnWait(func(func()) { t.Error("the partition waits for the disk") })
	for args := m.nextStep(); args != nil; args = m.nextStep() {
		r := commands.Request{Args: args}
		for load := m.machine.Missing(r, m.now); load != nil; load = m.machine.Missing(r, m.now) {
			must.OK(t, load())
		}
		m.internal(string(bytes.Join(args, []byte(" "))))
		steps++
	}
	return steps
}

func TestRestartKeepsTheDigestOfAKeyedStream(t *testing.T) {
	m := coldFeed(t)
	m.maintainWithPreloads(t)
	before := m.digest(t)
	m.now += 60_000
	m.restore(t)
	if m.maintainWithPreloads(t) == 0 {
		t.Fatal("a restored stream needs no maintenance")
	}
	if after := m.digest(t); after != before {
		t.Errorf("the digest has changed from %s to %s", before, after)
	}
}

func TestIndexAndCompactionNeverWaitForTheDisk(t *testing.T) {
	if steps := stepsForColdFeed(t, commands.ShortSteps); steps < 15 {
		t.Errorf("3 MB were indexed and compacted in only %d log entries", steps)
	}
}

func TestIdlePartitionCompactsInFewerLogEntries(t *testing.T) {
	busy, idle := stepsForColdFeed(t, commands.ShortSteps), stepsForColdFeed(t, commands.LongSteps)
	if idle > busy/3 {
		t.Errorf("%d log entries without clients, and %d with them; want at most a third", idle, busy)
	}
}

// Every replica, and every later release, must end a logged step at the same entry.
func TestLoggedStepsOfIndexingKeepTheirLength(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "")
	for i := range 2000 {
		m.do("XADD", "jobs", "*", "k", fmt.Sprint(i))
	}
	m.expect(t, "XQ.SET jobs COMPACTBY k")
	m.internal("tend 0 jobs")
	m.expect(t, `XQ.INFO jobs => "keys", 256,`)
	m.internal("tend +0 jobs")
	m.expect(t, `XQ.INFO jobs => "keys", 1280,`)
}

func TestCompactionAfterGroupIdleNeverWaitsForTheDisk(t *testing.T) {
	m := coldFeed(t)
	m.expect(t, "XGROUP CREATE jobs g 0\nXQ.SET jobs GROUP g GROUPIDLE 100000\nPASS 0\nPASS 10")
	m.internal(fmt.Sprint("repack ", commands.BlockBytes, " 0 jobs 0-0 ", streams.MaxID))
	m.attachPacks()
	m.now += 200_000
	m.maintainWithPreloads(t)
	m.expect(t, "XLEN jobs => 100")
}

func TestRestoreInTwoStepsRevivesNoDeletedKey(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "")
	m.expect(t, `XQ.SET jobs COMPACTBY k
		XADD jobs 1 k a
		XADD jobs 2 k a
		XADD jobs 3 k b
		XDEL jobs 2
		COPY jobs {jobs}.entries`)
	k, _ := m.machine.State().DB(0).Get([]byte("jobs"), m.now)
	s, err := k.Stream()
	must.OK(t, err)
	dump := s.AppendDumpWithoutEntries(nil)
	if reply := m.do("RESTORE", "empty", "0", string(dump)); reply != "OK" {
		t.Fatal(reply)
	}
	if reply := m.do("XQ.RESTORE", "jobs", "{jobs}.entries", string(dump), "REPLACE"); reply != "OK" {
		t.Fatal(reply)
	}
	m.expect(t, `~
		XQ.LATEST jobs a b => [nil, ["3-0", ["k", "b"]]]
		XGROUP DESTROY jobs g
		~
		XLEN jobs => 1`)
	must.OK(t, m.machine.State().Check())
}

func TestLatestLoadsOneBlockAndDeletionsNoEntries(t *testing.T) {
	m := coldFeed(t)
	m.expect(t, "XQ.ALTER jobs COMPACTAFTER 9000000000000\nPASS 0\nPASS 10")
	m.internal(fmt.Sprint("repack ", commands.BlockBytes, " 0 jobs 0-0 ", streams.MaxID))
	m.attachPacks()
	before := m.packer.Loads + m.packer.Expected
	m.expect(t, `XQ.LATEST jobs 7 => "2908-0"`)
	if loads := m.packer.Loads + m.packer.Expected - before; loads != 1 {
		t.Errorf("XQ.LATEST has loaded %d blocks, want 1", loads)
	}
	m.packer.Unreadable = streams.ErrCorrupt
	m.expect(t, `XDEL jobs 2990
		XTRIM jobs MAXLEN 49
		XQ.LATEST jobs 7 89 => [nil, nil]
		XQ.INFO jobs => "keys", 49, "tombstones", 0, "replaced", 0,`)
}

func TestIndexWaitsAtLostEntries(t *testing.T) {
	m := coldFeed(t)
	loss := everyPackLost
	loss.From, loss.To = 100_000, 100_001
	loss.IDs = false
	m.packer.Lost = loss.Covers
	maintain := func() {
		for args := m.nextStep(); args != nil; args = m.nextStep() {
			must.OK(t, m.applyWithLoss(commands.Request{Args: args}, loss))
		}
	}
	maintain()
	m.expect(t, "XQ.LATEST jobs 7 => TRYAGAIN\nXLEN jobs => 3000")
	all := commands.PackRange{To: streams.MaxID}
	all.Name = "jobs"
	must.OK(t, m.applyWithLoss(commands.Request{Args: commands.DropLost(all)}, loss))
	m.now += 1000
	maintain()
	m.expect(t, "XQ.INFO jobs => \"keys\", 100,\nXLEN jobs => 100")
}

func TestDuplicateWakesNobody(t *testing.T) {
	m := queueWith(t, feature.Newest, "", "")
	m.expect(t, "XQ.SET jobs UNIQUEBY k\nXADD jobs * k a")
	r := m.request("XADD", "jobs", "*", "k", "a")
	if wakes := m.machine.Wakes(r, nil); wakes[0].Certain {
		t.Errorf("an XADD promises an entry: %+v", wakes)
	}
	m.machine.Begin(m.index+1, m.now)
	m.machine.Apply(r, 0, nil)
	if ready, _ := m.machine.Ready(); len(ready) > 0 {
		t.Errorf("a duplicate signals %v", ready)
	}
}

// The golden files are DUMPs of a compacted stream during a pass, and of one with open jobs. Never rewrite them.
func TestGoldenDumpsOfKeyedStreams(t *testing.T) {
	for name, lines := range map[string]string{
		"compacted": `XQ.LATEST jobs a b c => [["3-0", ["k", "a"]], nil, nil]
			XQ.INFO jobs => "TOMBSTONE", "deleted"], "keys", 1, "tombstones", 2, "replaced", 1,
			XACK jobs g 2
			PASS 9000
			PASS 9000
			XLEN jobs => 1`,
		"unique": `XADD jobs * k b => "9000000000000-2"
			XQ.INFO jobs => "keys", 1, "tombstones", 0, "replaced", 0, "unindexed", 0, "duplicates", 2,`,
	} {
		golden, err := os.ReadFile("../internal/state/keyspace/testdata/dump-7-" + name + ".golden")
		must.OK(t, err)
		m := &queueMachine{applier: applierAt(feature.KeyedStreams - 1)}
		if reply := m.do("EVAL", "return redis.call('restore', KEYS[1], 0, ARGV[1])", "1", "jobs", string(golden)); reply[0] != '-' {
			t.Errorf("level 6 restored the %s stream: %s", name, reply)
		}
		m.setLevel(feature.Newest)
		m.do("RESTORE", "jobs", "0", string(golden))
		m.expect(t, lines)
	}
}

// Measures the state machine's share of an XADD to a stream with a million keys.
func BenchmarkKeyedXAdd(b *testing.B) {
	const keys = 1_000_000
	for _, settings := range []string{"", "COMPACTBY k", "UNIQUEBY k"} {
		b.Run("settings="+settings, func(b *testing.B) {
			a := newApplier()
			a.do(strings.Fields("XQ.SET s " + settings)...)
			r := a.request("XADD", "s", "*", "k", "", "v", "0123456789")
			add := func(n int) {
				r.Args[4] = fmt.Append(r.Args[4][:0], n)
				a.apply(r)
			}
			for i := range keys {
				add(i)
			}
			for n := 0; b.Loop(); n = (n + 7919) % keys {
				add(n)
			}
		})
	}
}

func TestTrimmedJobStillHoldsBackItsKey(t *testing.T) {
	for level, want := range map[uint32]string{feature.TrimKeepsRunning - 1: "2-0", feature.TrimKeepsRunning: "nil"} {
		m := queueWith(t, level, "ORDERBY k", "a")
		m.expect(t, "XQ.SET jobs COMPACTBY k MAXLEN 1\nR c => 1-0\nXADD jobs 2 k a\nXLEN jobs => 1")
		m.expect(t, "XREADGROUP GROUP g d STREAMS jobs > => "+want)
		m.expect(t, "XACK jobs g 1 2\nXADD jobs 3 k a\nR d => 3-0")
	}
}

func TestDeletedJobDoesNotStayParked(t *testing.T) {
	const reject = "XQ.NACK jobs g c FATAL IDS 1 1\n"
	for _, remove := range []string{"XDEL jobs 1\n", "XDELEX jobs IDS 1 1\n", "XTRIM jobs MAXLEN 1\n", "XADD jobs MAXLEN 2 3 k c\n"} {
		for _, lines := range []string{reject + remove, remove + reject} {
			for level, want := range map[uint32]int{feature.DeletedParked - 1: 2, feature.DeletedParked: 1} {
				m := queueWith(t, level, "", "ab")
				m.expect(t, "ALL c\nXQ.NACK jobs g c FATAL IDS 1 2\n"+lines)
				if got := m.jobs().Group([]byte("g")).Parked(); got != want {
					t.Errorf("level %d, %q: %d jobs are parked, want %d", level, lines, got, want)
				}
			}
		}
	}
}
