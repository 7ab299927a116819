package online

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// A backup gets the partitions of which this node has no replica from their leaders. Each leader takes part in the consistent cut, and
// opens the states of its partitions as a separate backup. This node copies those backups one at a time, as fast as its own reader
// consumes them.

// The RPCs sent by the node that makes a backup. A node that misses resume or closeBackup continues after a timeout.
var (
	// logCut proposes the marker of a consistent cut in some partitions, and opens a backup of their states at the marker. The
	// replicas then pause until resume is called.
	logCut = rpc.Method[cutRequest, remoteBackup]{Name: "backups.Cut", Timeout: 30 * time.Second, Stage: rpc.Serving}
	// resume unpauses the replicas once the named cut's marker is in all logs.
	resume = rpc.Method[string, rpc.None]{Name: "backups.Resume", Timeout: replication.CutWithin, Stage: rpc.Serving}
	// readPart returns the next part of the open backup with an ID, or nothing at its end.
	readPart = rpc.Method[string, []byte]{Name: "backups.Read", Timeout: 30 * time.Second, Stage: rpc.Serving}
	// keepAlive keeps a backup open that will be read later, and closeBackup closes it.
	keepAlive   = rpc.Method[string, rpc.None]{Name: "backups.KeepAlive", Timeout: replication.CutWithin, Stage: rpc.Serving}
	closeBackup = rpc.Method[string, rpc.None]{Name: "backups.Close", Timeout: replication.CutWithin, Stage: rpc.Serving}
)

type cutRequest struct {
	Cut        string                    `json:"cut"`
	Partitions []replication.PartitionID `json:"partitions"`
}

// remoteBackup is a backup that is open on another node.
type remoteBackup struct {
	ID      string
	Summary summary
	node    uint64
}

// handle registers the RPC handlers.
func (b *Backups) handle(peers *rpc.Peers) {
	notify := func(f func(string)) func(context.Context, mesh.Identity, string) (rpc.None, error) {
		return func(_ context.Context, _ mesh.Identity, name string) (rpc.None, error) {
			f(name)
			return rpc.None{}, nil
		}
	}
	logCut.Handle(peers, b.handleCut)
	resume.Handle(peers, notify(b.o.Partitions.Resume))
	readPart.Handle(peers, func(_ context.Context, _ mesh.Identity, id string) ([]byte, error) { return b.Part(id) })
	keepAlive.Handle(peers, notify(b.keepOpen))
	closeBackup.Handle(peers, notify(b.close))
}

// handleCut serves the logCut RPC. The returned backup ID is empty if the partitions did not reach the consistent cut in time.
func (b *Backups) handleCut(ctx context.Context, _ mesh.Identity, q cutRequest) (h remoteBackup, _ error) {
	if m := (&checkpoint{local: b.o.Partitions.Cut(ctx, q.Cut, q.Partitions)}); m.local != nil && ctx.Err() == nil {
		h.Summary = m.summary()
		h.ID = b.offer(m, false, b.write)
	}
	return h, nil
}

func (b *Backups) keepOpen(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if open := b.open[id]; open != nil {
		open.end.Reset(backupUnread)
	}
}

// tryWith is like try, but gets some partitions from other nodes. limit is how long the partitions may take to reach the consistent
// cut.
func (b *Backups) tryWith(ctx context.Context, others map[uint64][]replication.PartitionID, limit time.Duration) (*checkpoint, error) {
	own := others[b.o.Origin]
	delete(others, b.o.Origin)
	m, name, began := new(checkpoint), replication.NewCutName(limit), time.Now()
	within, cancel := context.WithTimeout(ctx, limit+stepWithin)
	defer cancel()
	requests := map[uint64]cutRequest{}
	for node, ids := range others {
		requests[node] = cutRequest{name, ids}
	}
	var asked sync.WaitGroup
	asked.Go(func() {
		for _, r := range logCut.Each(within, b.o.RPC, requests) {
			r.Value.node = r.Node
			m.remote = append(m.remote, r.Value) // after an error the backup ID is empty, which is checked below
		}
	})
	m.local = b.o.Partitions.Cut(ctx, name, own)
	asked.Wait()
	late := time.Since(began) > limit
	resume.All(context.Background(), b.o.RPC, b.o.Cluster.UpNodes(), name)
	if late || m.local == nil || slices.ContainsFunc(m.remote, func(h remoteBackup) bool { return h.ID == "" }) {
		b.closeRemote(m)
		return nil, errLate
	}
	return m, nil
}

// stepWithin is the extra time, after the timeout of a consistent cut, that another node has to report that it failed.
const stepWithin = time.Second

// remoteIDs returns the IDs of the backups that other nodes have opened, by node.
func (c *checkpoint) remoteIDs() map[uint64]string {
	ids := map[uint64]string{}
	for _, h := range c.remote {
		ids[h.node] = h.ID
	}
	return ids
}

func (b *Backups) closeRemote(m *checkpoint) {
	closeBackup.Each(context.Background(), b.o.RPC, m.remoteIDs())
}

// keepRemote keeps the other nodes' backups open until the returned function is called.
func (b *Backups) keepRemote(m *checkpoint) (forget func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var keeping sync.WaitGroup
	keeping.Go(func() {
		syncx.Every(ctx, backupUnread/10, func() { keepAlive.Each(ctx, b.o.RPC, m.remoteIDs()) })
	})
	return func() {
		cancel()
		keeping.Wait()
		b.closeRemote(m)
	}
}

// copyRemote writes the partitions of the other nodes after the local ones.
func (b *Backups) copyRemote(w file, m *checkpoint) error {
	number := len(m.local)
	for _, h := range m.remote {
		from, err := backup.NewReader(&parts{ask: func() ([]byte, error) { return readPart.Call(context.Background(), b.o.RPC, h.node, h.ID) }})
		for err == nil {
			var index uint64
			_, index, err = from.Partition()
			if err == nil {
				err = errors.Join(w.Partition(number, index), replication.CopySections(w, from))
				number++
			}
		}
		if err != io.EOF {
			return fmt.Errorf("copy partitions from node %016x: %w", h.node, err)
		}
	}
	return nil
}

// parts is an io.Reader that fetches a backup from another node, one part at a time.
type parts struct {
	ask   func() ([]byte, error)
	rest  []byte
	ended bool
}

func (p *parts) Read(b []byte) (n int, err error) {
	if len(p.rest) == 0 && !p.ended {
		if p.rest, err = p.ask(); err != nil {
			return 0, err
		}
		p.ended = len(p.rest) == 0
	}
	if p.ended {
		return 0, io.EOF
	}
	n = copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}
