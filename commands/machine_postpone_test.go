package commands_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// migration is a source and a target partition, each with its own clock and a job in flight.
type migration struct {
	t              *testing.T
	source, target *applier
}

const (
	residentQueue = "b" // in slot 3300
	migratedQueue = "c" // in slot 7365
)

func newMigration(t *testing.T, level uint32, targetAhead int64, rules string) *migration {
	m, batches := &migration{t, applierAt(level), applierAt(level)}, batchMap{}
	m.target.machine.SetInitialSlots(hashslot.Range{End: 7000}, batches)
	m.source.machine.SetInitialSlots(hashslot.Range{First: 7000, End: keyspace.Slots}, batches)
	m.target.now += targetAhead
	for key, a := range map[string]*applier{residentQueue: m.target, migratedQueue: m.source} {
		a.do("XADD", key, "1-0", "f", "v")
		a.do("XGROUP", "CREATE", key, "g", "0")
		if reply := a.do(strings.Fields("XQ.SET " + key + " GROUP g ACKWAIT 5000 " + rules)...); reply != "+OK\r\n" {
			t.Fatal(reply)
		}
		runMaintenance(a)
		a.do("XREADGROUP", "GROUP", "g", "dead", "STREAMS", key, ">")
	}
	return m
}

// moveBatch migrates 400 slots. Like replication, it advances the target's clock to the time of the export.
func (m *migration) moveBatch() {
	from, to := m.source.machine, m.target.machine
	h := from.Ownership()
	id := keyspace.BatchID{Operation: 1, Version: h.Version + 1}
	from.Begin(m.source.index, m.source.now)
	must.OK(m.t, from.ApplyInternal(commands.Request{Args: commands.ExportBatch(id, 1, hashslot.Range{First: h.First, End: h.First + 400})}, 0))
	jump := max(m.source.now-m.target.now, 0)
	m.target.now += jump
	to.Begin(m.target.index, m.target.now)
	if jump > 0 {
		to.ClockJumped(jump)
	}
	must.OK(m.t, to.ApplyInternal(commands.Request{Args: commands.ImportBatch(0, from.Ownership())}, 0))
	must.OK(m.t, to.State().Check())
}

// redeliveries migrates a batch every second, and returns after how many seconds each job was redelivered.
func (m *migration) redeliveries(sourceGains int64) (resident, migrated int) {
	for second := 1; second <= 10; second++ {
		m.source.now += 1000 + sourceGains
		m.target.now += 1000
		m.moveBatch()
		for key, after := range map[string]*int{residentQueue: &resident, migratedQueue: &migrated} {
			if *after == 0 && strings.Contains(m.target.do("XREADGROUP", "GROUP", "g", "next", "STREAMS", key, ">"), "1-0") {
				*after = second
			}
		}
	}
	return resident, migrated
}

func TestMigrationAcrossClocksKeepsAckWait(t *testing.T) {
	for name, c := range map[string]struct {
		level                    uint32
		targetAhead, sourceGains int64
		resident, migrated       int
	}{
		"target ahead":              {5, 60_000, 0, 5, 5},
		"source ahead":              {5, -60_000, 0, 5, 5},
		"source gains every time":   {5, 0, 300, 5, 5},
		"level 4 postpones nothing": {4, 60_000, 0, 5, 1}, // replication restarts the timeouts instead
	} {
		for _, rules := range []string{"", "EXCLUSIVE", "ORDERBY f"} {
			resident, migrated := newMigration(t, c.level, c.targetAhead, rules).redeliveries(c.sourceGains)
			if resident != c.resident || migrated != c.migrated {
				t.Errorf("%s %s: redelivered after %d and %d s, want %d and %d", name, rules, resident, migrated, c.resident, c.migrated)
			}
		}
	}
}

func TestOutageOfTheSourceDoesNotCountAfterMigration(t *testing.T) {
	m := newMigration(t, 5, 0, "")
	m.source.now += 60_000
	m.target.now += 60_000
	m.source.machine.SetTenure(m.source.now, false)
	if _, migrated := m.redeliveries(0); migrated != 5 {
		t.Errorf("redelivered after %d s, want 5", migrated)
	}
}

func TestClockJumpKeepsIdleConsumersAndKeyVersions(t *testing.T) {
	a := newMigration(t, 5, 0, "CONSUMERIDLE 60000 GROUPIDLE 120000").target
	a.do("XACK", residentQueue, "g", "1-0")
	version := a.machine.Version(0, []byte(residentQueue), a.now)
	a.now += 60_000
	a.machine.Begin(a.index+1, a.now)
	a.machine.ClockJumped(60_000)
	if got := a.machine.Version(0, []byte(residentQueue), a.now); got != version {
		t.Errorf("version %v, want %v", got, version)
	}
	for _, want := range []bool{true, false} {
		a.now += 59_000
		runMaintenance(a)
		if reply := a.do("XINFO", "CONSUMERS", residentQueue, "g"); strings.Contains(reply, "dead") != want {
			t.Errorf("consumers %q, want the consumer: %t", reply, want)
		}
	}
}
