package replication_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// lateAnswers is a transport that delays the responses to appends after they were produced.
type lateAnswers struct {
	*raft.InmemTransport
	holds *atomic.Bool
	held  *atomic.Int64
	let   chan struct{} // closed to let the answers through
}

func (l lateAnswers) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	held := l.holds.Load()
	err := l.InmemTransport.AppendEntries(id, to, a, r)
	if held && err == nil {
		l.held.Add(1)
		<-l.let
	}
	return err
}

func unanswered(t *testing.T, s slot, why string) {
	t.Helper()
	synctest.Wait()
	select {
	case reply := <-s.reply:
		t.Errorf("%s: the read is answered: %q", why, reply)
	default:
	}
}

// A response that was sent before the read arrived does not confirm leadership.
func TestOldAnswersProveNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		late := lateAnswers{holds: new(atomic.Bool), held: new(atomic.Int64), let: make(chan struct{})}
		g := &group{t: t, cut: make(map[[2]uint64]bool), transport: func(i *raft.InmemTransport) raftshim.Transport {
			late := late
			late.InmemTransport = i
			return late
		}}
		for node := range uint64(3) {
			g.join(node + 1)
		}
		l := g.leader()
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		g.converged("l")
		late.holds.Store(true)
		for late.held.Load() < 2 {
			time.Sleep(time.Millisecond)
		}
		g.isolate(l, true)
		read := l.submit(replication.Read, "LEN", "l")
		synctest.Wait()
		late.holds.Store(false)
		close(late.let)
		unanswered(t, read, "by answers to what was sent before it came")
		g.isolate(l, false)
		read.want(t, ":1\r\n")
	})
}

// A non-voter follows any leader that it hears from, so its response confirms nothing.
func TestLearnersProveNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		learner := g.learner(4)
		l := g.leader()
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		g.converged("l")
		for _, m := range g.others(l) {
			if m != learner {
				l.transport.Disconnect(m.transport.LocalAddr())
				m.transport.Disconnect(l.transport.LocalAddr())
			}
		}
		time.Sleep(50 * time.Millisecond) // so that no response is in flight
		read := l.submit(replication.Read, "LEN", "l")
		unanswered(t, read, "by one voter of three and a learner")
		g.connect()
		read.want(t, ":1\r\n")
	})
}
