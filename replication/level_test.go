package replication_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
)

func (l *lists) AtLevel(level uint32) { l.level = level }

func (l *lists) Resolve(r *replication.Request) error {
	if l.unknown != "" && word(r, 0) == l.unknown {
		return fmt.Errorf("it has %s", l.unknown)
	}
	return nil
}

// halted returns the error that has ended the node.
func (m *member) halted(t *testing.T) string {
	t.Helper()
	synctest.Wait()
	select {
	case err := <-m.fatal:
		if !errors.Is(err, replication.ErrNewer) {
			t.Errorf("not ErrNewer: %v", err)
		}
		return err.Error()
	default:
		t.Fatal("the node goes on")
		return ""
	}
}

// A replica that skipped an unknown command would diverge from the others, so it stops instead.
func TestUnknownCommandEndsTheNode(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		old := g.others(g.leader())[0]
		old.lists.unknown = "LAY"
		g.leader().submit(replication.Change, "PUSH", "l", "before").want(t, ":1\r\n")
		g.leader().submit(replication.Change, "LAY", "l", "new").want(t, ":2\r\n")
		time.Sleep(time.Second)
		if said := old.halted(t); !strings.Contains(said, "it has LAY") || !strings.Contains(said, "log entry") {
			t.Error(said)
		}
		g.leader().submit(replication.Change, "PUSH", "l", "behind").want(t, ":3\r\n")
		time.Sleep(time.Second)
		old.Inspect(func(replication.StateMachine, int64) {
			if got := old.lists.values["l"]; len(got) != 1 {
				t.Errorf("it went on: %q", got)
			}
		})
		if _, err := old.Snapshot(); err == nil {
			t.Error("it took a snapshot that lacks what the log has")
		}
	})
}

// If the program does not know one command of a transaction, it applies none of them.
func TestUnknownCommandInATransaction(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		old := g.others(g.leader())[0]
		old.lists.unknown = "LAY"
		first, _ := g.leader().request(replication.Change, "PUSH", "l", "a")
		second, _ := g.leader().request(replication.Change, "LAY", "l", "b")
		exec, done := g.leader().request(replication.Change)
		exec.Exec = []*replication.Request{first, second}
		g.leader().Submit([]*replication.Request{exec})
		done.want(t, "+OK\r\n")
		time.Sleep(time.Second)
		old.halted(t)
		old.Inspect(func(replication.StateMachine, int64) {
			if got := old.lists.values["l"]; len(got) != 0 {
				t.Errorf("half of it is there: %q", got)
			}
		})
	})
}

func TestRaiseReachesEveryReplica(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool), knows: 3}
		for node := range uint64(3) {
			g.join(node + 1)
		}
		for _, m := range g.others(g.leader()) {
			if err := m.Raise(2); err != nil || m.Level() != feature.First {
				t.Errorf("node %d raised it alone to %d: %v", m.node, m.Level(), err)
			}
		}
		if err := g.leader().Raise(3); err != nil {
			t.Fatal(err)
		}
		if got := g.leader().Level(); got != 3 {
			t.Errorf("the leader is at %d when Raise returns", got)
		}
		time.Sleep(time.Second)
		synctest.Wait() // no entry is applied while the states are read
		for _, m := range g.nodes {
			if m.Level() != 3 || m.lists.level != 3 {
				t.Errorf("node %d is at %d, its state at %d", m.node, m.Level(), m.lists.level)
			}
		}
		// A leader that was not asked to raise the level keeps the log's level.
		if err := g.leader().TransferTo(g.others(g.leader())[0].node); err != nil {
			t.Fatal(err)
		}
		g.leader().submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		if got := g.leader().Level(); got != 3 {
			t.Errorf("the next leader is at %d", got)
		}
	})
}

func TestOldProgramEndsAtANewerEntry(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool), knows: 2}
		g.join(1)
		g.join(2)
		g.knows = 1
		old := g.join(3)
		if err := g.leader().Raise(2); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if said := old.halted(t); !strings.Contains(said, "level 2 is required, but this version supports only up to 1") {
			t.Error(said)
		}
	})
}

// The level is part of the state: a snapshot preserves it even after the log is compacted.
func TestSnapshotKeepsTheLevel(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool), knows: 2}
		_, stores := newDiskStores(t)
		m := g.joinOn(1, stores)
		if err := m.Raise(2); err != nil {
			t.Fatal(err)
		}
		m.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
		if _, err := m.Snapshot(); err != nil {
			t.Fatal(err)
		}
		m.end()
		start := func(knows uint32) (*replication.Partition, *lists, error) {
			sm := &lists{values: map[string][]string{}, since: map[string][]int64{}}
			p := replication.New(sm, replication.Options{
				Origin: replication.Origin{Node: 1, Boot: 2}, Knows: knows, Fatal: func(err error) { t.Error(err) },
				Flush: func() {}, Refuse: func(int64) error { return nil }, Logger: m.log.logger(),
				Solo: replication.NewSolo(&appends{}),
			})
			return p, sm, p.Start(t.Context(), stores)
		}
		if _, _, err := start(1); !errors.Is(err, replication.ErrNewer) || !strings.Contains(err.Error(), "level 2 is required, but this version supports only up to 1") {
			t.Errorf("an older program: %v", err)
		}
		p, sm, err := start(2)
		if err != nil || p.Level() != 2 || sm.level != 2 || len(sm.values["l"]) != 1 {
			t.Fatalf("%v, level %d, the state's %d, %q", err, p.Level(), sm.level, sm.values)
		}
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
}

// Raft leaves calls unanswered when it is shut down while the state machine is busy. The partition must end them itself, or their
// goroutines leak, which the synctest bubble detects.
func TestStopEndsCallsThatRaftForgets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool), knows: 3}
		m := g.join(1)
		m.lists.call = func() { time.Sleep(time.Second) }
		m.submit(replication.Change, "CALL")
		synctest.Wait()
		ended := make(chan error)
		const calls = 50
		for range calls {
			go func() { ended <- m.Raise(2) }()
		}
		synctest.Wait()
		m.end()
		for range calls {
			<-ended
		}
	})
}
