package replication_test

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// heldTransfer is a transport that holds the group's first TimeoutNow until release is closed.
type heldTransfer struct {
	*raft.InmemTransport
	seen    *atomic.Bool
	release chan struct{}
}

func (h heldTransfer) TimeoutNow(id raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	if !h.seen.Swap(true) {
		<-h.release
	}
	return h.InmemTransport.TimeoutNow(id, to, q, r)
}

// The election would ignore the lease of the current leader, even if that is the sender again.
func TestLateTimeoutNowStartsNoElection(t *testing.T) {
	for name, leaders := range map[string][]uint64{"another leader": {3}, "the same leader": {3, 1}, "the receiver leads": {3, 2}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				seen, release := new(atomic.Bool), make(chan struct{})
				g := &group{t: t, cut: make(map[[2]uint64]bool), reads: replication.ReadsLease}
				g.transport = func(to *raft.InmemTransport) raftshim.Transport { return heldTransfer{to, seen, release} }
				g.joinOnDisks(3)
				if g.leader().TransferTo(2) == nil {
					t.Fatal("the transfer succeeded")
				}
				for _, node := range leaders {
					g.lead(g.find(node))
				}
				_, before, _ := g.leader().Leader()
				close(release)
				time.Sleep(time.Second)
				if _, after, _ := g.leader().Leader(); after != before {
					t.Errorf("the term went from %d to %d", before, after)
				}
			})
		})
	}
}

func TestReadIndexOfAnEarlierProcessServesNoRead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		l, m := g.leader(), g.find(3)
		var answers [][]byte
		g.mu.Lock()
		g.copies = func(_, _ uint64, body []byte) int {
			if body[0] == 'I' {
				answers = append(answers, body)
			}
			return 1
		}
		g.mu.Unlock()
		const reads = 20
		for range reads {
			m.submit(replication.Read, "LEN", "l").want(t, ":0\r\n")
		}
		m.end()
		m = g.startNode(m.node, 2, m.stores)
		g.ready(m)
		g.isolate(m, true)
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		read := m.submit(replication.Read, "LEN", "l")
		synctest.Wait()
		for _, answer := range answers[:reads] {
			m.Receive(l.Origin, answer)
		}
		unanswered(t, read, "by a response to the previous process")
	})
}

// A late snapshot must not revert the state. A leader whose snapshot was acknowledged continues after
// it, so the follower must also accept entries that it has compacted.
func TestLateSnapshotAndEntriesChangeNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		l, m := g.leader(), g.find(3)
		for _, node := range []*member{l, m, m} {
			<-node.submit(replication.Change, "PUSH", "l", "v").reply
			_, err := node.Snapshot()
			must.OK(t, err)
		}
		list, err := l.stores.Snapshots.List()
		must.OK(t, err)
		old, source, err := l.stores.Snapshots.Open(list[0].ID)
		must.OK(t, err)
		defer source.Close()
		content, err := io.ReadAll(source)
		must.OK(t, err)

		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("1"), Addr: []byte("1")}
		var installed raft.InstallSnapshotResponse
		must.OK(t, l.transport.InstallSnapshot("3", "3", &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: old.Version, Term: old.Term, LastLogIndex: old.Index, LastLogTerm: old.Term,
			Configuration: raft.EncodeConfiguration(old.Configuration), ConfigurationIndex: old.ConfigurationIndex, Size: old.Size,
		}, &installed, bytes.NewReader(content)))

		entries := &raft.AppendEntriesRequest{RPCHeader: header, Term: old.Term, PrevLogEntry: old.Index, PrevLogTerm: old.Term}
		for index := old.Index + 1; index <= l.LastIndex(); index++ {
			e := new(raft.Log)
			must.OK(t, l.stores.Log.GetLog(index, e))
			entries.Entries = append(entries.Entries, e)
		}
		var appended raft.AppendEntriesResponse
		must.OK(t, l.transport.AppendEntries("3", "3", entries, &appended))
		if !installed.Success || !appended.Success || m.Applied() != l.Applied() {
			t.Errorf("snapshot: %t; entries: %t; applied %d of %d", installed.Success, appended.Success, m.Applied(), l.Applied())
		}
	})
}
