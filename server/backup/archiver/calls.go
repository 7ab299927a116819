package archiver

import (
	"context"
	"errors"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// The RPCs between the archivers of a cluster. A node answers them before it serves clients, because its startup may wait for the
// write lease that archiving grants.
var (
	// getStatus returns the node's archiving status, or the zero value if it is not archiving.
	getStatus = rpc.Method[rpc.None, report]{Name: "archiver.Status", Timeout: sampleEvery / 2, Stage: rpc.Joined}
	// flush makes the node write the next archive file at once, if it is the node that writes the archive.
	flush = rpc.Method[rpc.None, rpc.None]{Name: "archiver.Flush", Timeout: askWithin, Stage: rpc.Joined}
	// getPositions returns the applied positions of some partitions.
	getPositions = rpc.Method[[]replication.PartitionID, []position]{Name: "archiver.Positions", Stage: rpc.Joined}
	// logCut proposes the marker of a consistent cut in some partitions, and returns their positions at the marker. The replicas then
	// pause until resume is called.
	logCut = rpc.Method[cutRequest, []position]{Name: "archiver.Cut", Stage: rpc.Joined}
	// resume unpauses the replicas once the named cut's marker is in all logs. A node that misses the call resumes after a timeout.
	resume = rpc.Method[string, rpc.None]{Name: "archiver.Resume", Timeout: replication.CutWithin, Stage: rpc.Joined}
	// getEntries returns log entries of a partition.
	getEntries = rpc.Method[entriesRequest, entriesResponse]{Name: "archiver.Entries", Timeout: fetchWithin, Stage: rpc.Joined}
)

type cutRequest struct {
	Cut        string
	Partitions []replication.PartitionID
}

// position is a replication.Position on the wire.
type position struct {
	Of     replication.PartitionID
	Index  uint64
	Level  uint32
	Share  versionedSlots
	Sealed bool
	Digest replication.Digest
}

type versionedSlots struct {
	Run     hashslot.Range
	Version uint64
}

func positionsOf(positions []replication.Position) (all []position) {
	for _, m := range positions {
		all = append(all, position{m.Partition, m.Index, m.Level, versionedSlots{m.Slots.Range, m.Slots.Version}, m.Sealed, m.Digest})
	}
	return all
}

func (p position) mark() replication.Position {
	slots := hashslot.Assignment{Range: p.Share.Run, Version: p.Share.Version}
	return replication.Position{Partition: p.Of, Index: p.Index, Level: p.Level, Slots: slots, Sealed: p.Sealed, Digest: p.Digest}
}

var errFollows = errors.New("the node is a standby")

func (a *Archiver) handleStatus(context.Context, mesh.Identity, rpc.None) (r report, _ error) {
	if j := a.job.Load(); j != nil {
		r = j.report()
	}
	return r, nil
}

func (a *Archiver) handleFlush(context.Context, mesh.Identity, rpc.None) (rpc.None, error) {
	a.Flush()
	return rpc.None{}, nil
}

func (a *Archiver) handlePositions(ctx context.Context, _ mesh.Identity, ids []replication.PartitionID) ([]position, error) {
	if a.o.Partitions.Follows() {
		return nil, errFollows
	}
	positions, err := a.o.Partitions.Positions(ctx, ids)
	return positionsOf(positions), err
}

func (a *Archiver) handleCut(ctx context.Context, _ mesh.Identity, q cutRequest) ([]position, error) {
	if a.o.Partitions.Follows() {
		return nil, errFollows
	}
	if positions := a.o.Partitions.CutPositions(ctx, q.Cut, q.Partitions); positions != nil {
		return positionsOf(positions), nil
	}
	return nil, errLate
}

func (a *Archiver) handleResume(_ context.Context, _ mesh.Identity, name string) (rpc.None, error) {
	a.o.Partitions.Resume(name)
	return rpc.None{}, nil
}

func (a *Archiver) handleEntries(_ context.Context, _ mesh.Identity, w entriesRequest) (entriesResponse, error) {
	if a.o.Partitions.Follows() {
		return entriesResponse{}, errFollows
	}
	f, err := a.own(nil, w)
	rest := f.Entries[min(w.Skip, len(f.Entries)):]
	f.Entries, f.More = rest[:min(len(rest), partBytes)], len(rest) > partBytes
	return f, err
}
