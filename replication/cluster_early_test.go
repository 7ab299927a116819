package replication_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// earlyTransport is a transport whose pipelines implement raftshim.EarlyAppender. It fails the test
// if two different entries are sent with the same term and index.
type earlyTransport struct {
	*raft.InmemTransport
	t    *testing.T
	sent *sync.Map // the data of each entry by its term and index, shared by all nodes
}

func (e earlyTransport) record(a *raft.AppendEntriesRequest) {
	for _, entry := range a.Entries {
		first, _ := e.sent.LoadOrStore([2]uint64{entry.Term, entry.Index}, bytes.Clone(entry.Data))
		if !bytes.Equal(first.([]byte), entry.Data) {
			e.t.Errorf("two entries have term %d and index %d", entry.Term, entry.Index)
		}
	}
}

func (e earlyTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	e.record(a)
	return e.InmemTransport.AppendEntries(id, to, a, r)
}

func (e earlyTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := e.InmemTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	p := &withholdingPipeline{AppendPipeline: inner, transport: e, responses: make(chan raft.AppendFuture, 1024), closed: make(chan struct{})}
	go p.forward()
	return p, nil
}

// withholdingPipeline withholds the response to an early append until the leader's write has ended.
type withholdingPipeline struct {
	raft.AppendPipeline
	transport earlyTransport
	stored    sync.Map // by request, a channel with the result of the leader's write
	responses chan raft.AppendFuture
	closed    chan struct{} // closed by Close
}

func (p *withholdingPipeline) forward() {
	for {
		select {
		case <-p.closed:
			return
		case f := <-p.AppendPipeline.Consumer():
			if result, early := p.stored.LoadAndDelete(f.Request()); early && <-result.(chan error) != nil {
				*f.Response() = raft.AppendEntriesResponse{}
			}
			p.responses <- f
		}
	}
}

func (p *withholdingPipeline) AppendEntries(a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.transport.record(a)
	return p.AppendPipeline.AppendEntries(a, r)
}

func (p *withholdingPipeline) AppendEarly(a *raft.AppendEntriesRequest) func(error) {
	result := make(chan error, 1)
	p.stored.Store(a, result)
	if _, err := p.AppendEntries(a, new(raft.AppendEntriesResponse)); err != nil {
		return nil
	}
	return func(err error) {
		result <- err
		time.Sleep(time.Millisecond) // Raft counts the response as contact before it checks its own lease
	}
}

func (p *withholdingPipeline) RoundTrip() time.Duration           { return 0 }
func (p *withholdingPipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

func (p *withholdingPipeline) Close() error {
	close(p.closed)
	return p.AppendPipeline.Close()
}

// pausedLog is a log whose next write can be made to wait for its result.
type pausedLog struct {
	*raftstore.Log
	pauses atomic.Bool
	result chan error
}

func (l *pausedLog) StoreLogs(entries []*raft.Log) error {
	if l.pauses.Swap(false) {
		if err := <-l.result; err != nil {
			return err
		}
	}
	return l.Log.StoreLogs(entries)
}

// earlyGroup is a group whose leader sends entries while it stores them.
type earlyGroup struct {
	*group
	first    *member // the first leader
	firstLog *pausedLog
}

// newEarlyGroup starts a group whose list "l" has the value "a".
func newEarlyGroup(t *testing.T, voters, learners int, reads replication.Reads) earlyGroup {
	sent := new(sync.Map)
	g := earlyGroup{group: &group{t: t, cut: make(map[[2]uint64]bool), knows: 5, reads: reads}}
	g.transport = func(i *raft.InmemTransport) raftshim.Transport { return earlyTransport{i, t, sent} }
	disk, stores := newDiskStores(t)
	g.firstLog = &pausedLog{Log: stores.Log.(*raftstore.Log), result: make(chan error, 1)}
	stores.Log = g.firstLog
	g.first = g.joinOn(1, stores)
	g.first.disk = disk
	for i := 1; i < voters+learners; i++ {
		_, stores := newDiskStores(t)
		m := g.startNode(uint64(i+1), 1, stores)
		must.OK(t, g.first.AddLearner(m.node))
		if i < voters {
			must.OK(t, g.first.Promote(m.node))
		}
		g.ready(m)
	}
	must.OK(t, g.first.Raise(5))
	g.first.submit(replication.Change, "PUSH", "l", "a").want(t, ":1\r\n")
	g.converged("l")
	return g
}

// pushEarly pushes "b" through a node. It returns when all replicas have the entry, except the leader,
// whose write waits for firstLog.result.
func (g earlyGroup) pushEarly(through *member) slot {
	g.t.Helper()
	synctest.Wait()
	g.firstLog.pauses.Store(true)
	g.t.Cleanup(func() { close(g.firstLog.result) })
	push := through.submit(replication.Change, "PUSH", "l", "b")
	synctest.Wait()
	for _, m := range g.others(g.first) {
		if m.LastIndex() != g.first.LastIndex()+1 {
			g.t.Fatalf("the log of node %d ends at %d, and the leader's at %d", m.node, m.LastIndex(), g.first.LastIndex())
		}
	}
	return push
}

// wantEverywhere pushes "c", and checks that no node has stopped and that each has these values.
func (g earlyGroup) wantEverywhere(want string) {
	g.t.Helper()
	time.Sleep(15 * time.Second) // Raft's backoff is up to 10 s
	for _, m := range g.nodes {
		if len(m.fatal) > 0 {
			g.t.Fatalf("node %d stopped: %v", m.node, <-m.fatal)
		}
	}
	<-g.leader().submit(replication.Change, "PUSH", "l", "c").reply
	if got := fmt.Sprint(g.converged("l")); got != want {
		g.t.Errorf("the list is %s, want %s", got, want)
	}
}

// A write that the leader has sent but has no space for still takes effect once, so it must not be rejected.
func TestLeaderHasNoSpaceForASentEntry(t *testing.T) {
	for _, c := range []struct {
		name                     string
		voters, learners, client int
		staysFull                bool
		want                     string
	}{
		{"space returns", 3, 0, 0, false, ":2\r\n"},
		{"the disk stays full", 3, 0, 0, true, "-UNCERTAIN "},
		{"forwarded", 3, 0, 1, true, ":2\r\n"},
		{"sole voter", 1, 1, 0, false, ":2\r\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newEarlyGroup(t, c.voters, c.learners, replication.ReadsLinearizable)
				push := g.pushEarly(g.nodes[c.client])
				g.first.fill(c.staysFull)
				g.firstLog.result <- log.ErrNoSpace
				if reply := <-push.reply; !strings.HasPrefix(reply, c.want) {
					t.Fatalf("the reply is %q, want %q", reply, c.want)
				}
				g.first.fill(false)
				g.wantEverywhere("[a b c]")
			})
		})
	}
}

// A leader that restarts without an entry that it has sent resembles a rolled-back disk, but has lost
// nothing that was committed. Other voters commit the entry, and a sole voter replaces it.
func TestLeaderRestartsWithoutASentEntry(t *testing.T) {
	for _, c := range []struct {
		name             string
		voters, learners int
		want             string
	}{
		{"three voters", 3, 0, "[a b c]"},
		{"two voters", 2, 0, "[a b c]"},
		{"sole voter", 1, 1, "[a c]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newEarlyGroup(t, c.voters, c.learners, replication.ReadsLinearizable)
				g.pushEarly(g.first)
				disk := g.first.disk.fs.(*vfs.Mem).KillProcess()
				g.isolate(g.first, true)
				g.firstLog.result <- log.ErrNoSpace
				g.first.end()
				g.isolate(g.startOn(g.first.node, disk), false)
				g.wantEverywhere(c.want)
			})
		})
	}
}

// The followers respond to an early append, and replace the leader before its write ends. Raft receives
// their responses only then, after a read has arrived.
func TestWithheldResponsesConfirmNoRead(t *testing.T) {
	for name, reads := range map[string]replication.Reads{"linearizable": replication.ReadsLinearizable, "lease": replication.ReadsLease} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newEarlyGroup(t, 3, 0, reads)
				g.first.submit(replication.Read, "LEN", "l").want(t, ":1\r\n") // begins a lease
				push := g.pushEarly(g.nodes[1])
				g.isolate(g.first, true)
				push.want(t, ":2\r\n")
				g.nodes[1].submit(replication.Change, "PUSH", "l", "c").want(t, ":3\r\n")
				before := g.first.submit(replication.Read, "LEN", "l")
				synctest.Wait()
				g.firstLog.result <- nil
				time.Sleep(10 * time.Millisecond)
				if !g.first.Leads() {
					t.Fatal("the responses did not keep the old leader in office, so this test shows nothing")
				}
				unanswered(t, before, "by responses that were withheld")
				after := g.first.submit(replication.Read, "LEN", "l")
				unanswered(t, after, "under a lease from responses that were withheld")
				if t.Failed() {
					return
				}
				g.isolate(g.first, false)
				before.want(t, ":3\r\n")
				after.want(t, ":3\r\n")
			})
		})
	}
}
