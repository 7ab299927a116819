package commands_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/streams"
)

// retentionModel knows which entries the work queue g and the plain group h have finished. After each
// command it compares the stream, whose entries move to and from packs at random.
type retentionModel struct {
	*queueMachine
	t *rapid.T

	maxLen, refuse    int
	acked, manyGroups bool
	rule              string

	entries  []int
	added    int
	finished map[string]map[int]bool
	running  map[string][]int
	stalled  []int // the long and the parked jobs of g
	parked   map[int]bool
	deletes  bool // XDEL has deleted an entry
	missed   int  // by h
}

func (m *retentionModel) run(format string, args ...any) string {
	reply := m.do(strings.Fields(fmt.Sprintf(format, args...))...)
	if strings.HasPrefix(reply, "-") {
		m.t.Fatalf(format+": %s", append(args, reply)...)
	}
	return reply
}

func idsOf(reply string) (ids []int) {
	for _, match := range firstID.FindAllStringSubmatch(reply, -1) {
		var id int
		_, _ = fmt.Sscan(strings.TrimSuffix(match[1], "-0"), &id)
		ids = append(ids, id)
	}
	return ids
}

func newRetentionModel(t *rapid.T) *retentionModel {
	m := &retentionModel{
		queueMachine: &queueMachine{applier: newApplier().packing(1, 2)},
		t:            t,
		maxLen:       rapid.IntRange(1, 12).Draw(t, "limit"),
		acked:        rapid.IntRange(0, 3).Draw(t, "acked") == 3,
		manyGroups:   rapid.IntRange(0, 3).Draw(t, "many groups") == 3,
		rule:         rapid.SampledFrom([]string{"", "ORDERBY k", "PRIORITYBY k"}).Draw(t, "rule"),
		finished:     map[string]map[int]bool{"g": {}, "h": {}},
		running:      map[string][]int{},
		parked:       map[int]bool{},
	}
	m.packer = commandstest.NewPacker(rapid.Uint64().Draw(t, "packs"))
	m.packer.Shared = rapid.Bool().Draw(t, "shared")

	m.run("XQ.SET jobs MAXLEN %d", m.maxLen)
	if rapid.IntRange(0, 2).Draw(t, "refuses") > 0 {
		m.refuse = m.maxLen + rapid.IntRange(0, 5).Draw(t, "room")
		m.run("XQ.ALTER jobs REFUSE %d", m.refuse)
	}
	if m.acked {
		m.run("XQ.ALTER jobs ACKED")
	}

	m.run("XGROUP CREATE jobs g 0")
	m.run("XGROUP CREATE jobs h 0")
	m.run("XQ.SET jobs GROUP g ACKWAIT 1000000000 %s", m.rule)
	if m.manyGroups {
		for i := range 40 {
			m.run("XGROUP CREATE jobs other%d 1000000", i)
		}
	}
	return m
}

func (m *retentionModel) isHeld(id int) bool {
	return !m.finished["g"][id] || (m.acked && !m.finished["h"][id])
}

func (m *retentionModel) isUnneeded(id int) bool { return m.finished["g"][id] && m.finished["h"][id] }

func (m *retentionModel) isFull() bool { return m.refuse > 0 && len(m.entries) >= m.refuse }

// isNew reports whether the entry at an index would stay in a stream without groups.
func (m *retentionModel) isNew(i int) bool { return len(m.entries)-i <= m.maxLen }

// checkDeleted finds the entries that the last step has deleted, and checks that it was allowed to.
func (m *retentionModel) checkDeleted() {
	got := idsOf(m.run("XRANGE jobs - +"))
	for i, id := range m.entries {
		switch countsHeld := m.acked || m.isFull(); {
		case slices.Contains(got, id):
		case m.isHeld(id):
			m.t.Fatalf("the held entry %d is gone from %v", id, got)
		case len(got) < m.maxLen:
			m.t.Fatalf("entry %d is gone from %v, which is within its limit", id, got)
		case m.isNew(i) && !(countsHeld && m.isUnneeded(id)):
			m.t.Fatalf("the new entry %d is gone from %v", id, got)
		case !m.finished["h"][id]:
			m.missed++
		}
	}
	m.entries = got
}

// checkRoom requires that a full stream has no excess that every group has finished.
func (m *retentionModel) checkRoom() {
	if i := slices.IndexFunc(m.entries, m.isUnneeded); i >= 0 && m.isFull() && len(m.entries) > m.maxLen {
		m.t.Fatalf("%v is full, although every group has finished %d", m.entries, m.entries[i])
	}
}

// checkSettled requires that maintenance has left no old entry that is not held.
func (m *retentionModel) checkSettled() {
	for i, id := range m.entries {
		// With ACKED, only an acknowledgment or a full stream deletes what sub-queues have delivered early.
		isAhead := m.acked && !m.manyGroups && m.group("g").LastID().Ms < uint64(id)
		if !m.isHeld(id) && !m.isNew(i) && !isAhead {
			m.t.Fatalf("entry %d is still in %v", id, m.entries)
		}
	}
}

func (m *retentionModel) group(name string) *groups.Group { return m.jobs().Group([]byte(name)) }

func (m *retentionModel) checkGroups() {
	for _, id := range slices.Concat(m.running["g"], m.stalled) {
		if _, isPending := m.group("g").Get(streams.ID{Ms: uint64(id)}); !isPending {
			m.t.Fatalf("job %d is no longer pending", id)
		}
	}

	got := int(m.group("h").Tally().Missed.Total)
	switch {
	case got < m.missed, got > 0 && m.missed == 0 && !m.deletes:
		m.t.Fatalf("h counts %d missed entries, want %d", got, m.missed)
	case m.group("g").Tally().Missed.Total > 0:
		m.t.Fatal("the work queue counts missed entries")
	}
}

func (m *retentionModel) add(t *rapid.T) {
	m.added++
	reply := m.do("XADD", "jobs", strconv.Itoa(m.added), "k", strconv.Itoa(rapid.IntRange(1, 3).Draw(t, "value")))
	if refused := strings.HasPrefix(reply, "-FULL"); refused != m.isFull() {
		t.Fatalf("XADD to %v: got %s", m.entries, reply)
	}
	if m.isFull() {
		m.checkDeleted()
		return
	}

	m.entries = append(m.entries, m.added)
	m.checkDeleted()
	m.checkRoom()
}

func (m *retentionModel) read(t *rapid.T, group string) {
	reply := m.run("XREADGROUP GROUP %s c COUNT %d STREAMS jobs >", group, rapid.IntRange(1, 9).Draw(t, "count"))
	m.running[group] = append(m.running[group], idsOf(reply)...)
}

func (m *retentionModel) acknowledge(group string, id int) {
	wasPending := m.run("XACK jobs %s %d", group, id) == "1"
	if !wasPending && group == "g" {
		m.t.Fatalf("XACK has not found job %d", id)
	}

	m.finished[group][id] = true
	m.checkDeleted()
	if wasPending && !m.manyGroups && !m.deletes {
		m.checkRoom()
	}
}

// work finishes most of a group's entries. Some jobs of g are parked, or run for long.
func (m *retentionModel) work(t *rapid.T, group string) {
	running := m.running[group]
	m.running[group] = nil
	for _, id := range running {
		switch outcome := rapid.IntRange(0, 7).Draw(t, "outcome"); {
		case outcome < 5:
			m.acknowledge(group, id)
		case outcome == 5 || group == "h":
			m.running[group] = append(m.running[group], id)
		case outcome == 6 && slices.Contains(m.entries, id):
			m.run("XQ.NACK jobs g c FATAL IDS 1 %d", id)
			m.stalled, m.parked[id] = append(m.stalled, id), true
		default:
			m.stalled = append(m.stalled, id)
		}
	}
}

func (m *retentionModel) delete(id int) {
	m.run("XDEL jobs %d", id)
	m.deletes = true

	isDeleted := func(other int) bool { return other == id }
	m.entries = slices.DeleteFunc(m.entries, isDeleted)
	if m.parked[id] {
		m.stalled = slices.DeleteFunc(m.stalled, isDeleted)
	}
}

func TestRetentionAgreesWithModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newRetentionModel(t)
		group := rapid.SampledFrom([]string{"g", "h"})
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				for range rapid.IntRange(1, 8).Draw(t, "entries") {
					m.add(t)
				}
			},
			"read": func(t *rapid.T) { m.read(t, group.Draw(t, "group")) },
			"work": func(t *rapid.T) { m.work(t, group.Draw(t, "group")) },
			"read and work in both groups": func(t *rapid.T) {
				for _, name := range []string{"g", "h"} {
					m.read(t, name)
					m.work(t, name)
				}
			},
			"finish a long or parked job": func(t *rapid.T) {
				if len(m.stalled) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(m.stalled)-1).Draw(t, "job")
				m.acknowledge("g", m.stalled[i])
				m.stalled = slices.Delete(m.stalled, i, i+1)
			},
			"delete": func(t *rapid.T) {
				if len(m.entries) == 0 {
					t.Skip()
				}
				m.delete(rapid.SampledFrom(m.entries).Draw(t, "entry"))
			},
			"maintain at once": func(*rapid.T) {
				m.pass(0)
				m.checkDeleted()
				m.checkRoom()
			},
			"wait": func(*rapid.T) {
				m.pass(1100)
				m.checkDeleted()
				m.checkRoom()
				m.checkSettled()
			},
			"restart": func(t *rapid.T) { m.restore(t) },
			"": func(t *rapid.T) {
				m.checkDeleted()
				m.checkGroups()
				if err := m.machine.State().Check(); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
}
