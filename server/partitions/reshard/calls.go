package reshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// stepWithin is how long a node may take to respond, unless it has to take a snapshot or scan its keys.
const stepWithin = 3 * time.Second

// The RPCs that drive a slot migration and choose a split point.
var (
	// prepareBatch briefly pauses commands that write to all partitions, and returns the progress of the node's replicas.
	prepareBatch = rpc.Method[batchRequest, readiness]{Name: "reshard.Prepare", Timeout: stepWithin, Stage: rpc.Joined}
	// saveBatch blocks until the node's replica of the target partition has a snapshot that contains the migrated batch.
	saveBatch = rpc.Method[batchRequest, rpc.None]{Name: "reshard.SaveBatch", Timeout: 30 * time.Minute, Stage: rpc.Joined}
	// awaitVersion blocks until the node's router no longer uses an earlier version of the source partition's slot assignment.
	awaitVersion = rpc.Method[batchRequest, rpc.None]{Name: "reshard.AwaitVersion", Timeout: stepWithin, Stage: rpc.Joined}
	// splitPoint returns the slot that best halves the bytes of a partition.
	splitPoint = rpc.Method[splitRequest, splitResponse]{Name: "reshard.SplitPoint", Stage: rpc.Joined}
	// crossSlotUse returns the slot ranges whose keys the node's clients use together.
	crossSlotUse = rpc.Method[rpc.None, usedTogether]{Name: "reshard.CrossSlotUse", Timeout: stepWithin, Stage: rpc.Joined}
)

// batchRequest identifies a slot migration, and a version of the source partition's slot assignment.
type batchRequest struct {
	Operation uint64 `json:"order,omitempty"`
	Version   uint64 `json:"version,omitempty"`
}

type readiness struct {
	HasBoth  bool             `json:"both,omitempty"`   // the node has replicas of the source and the target
	Applied  [2]uint64        `json:"applied,omitzero"` // applied indexes of the source and the target
	Clock    int64            `json:"clock,omitempty"`  // the target's clock in Unix ms, if the node leads the target
	Together []hashslot.Range `json:"whole,omitempty"`  // slot ranges whose keys are used together by scripts
	// NeedsSnapshot pauses the migration, during which the source takes none.
	NeedsSnapshot bool `json:"needs_snapshot,omitempty"`
}

type splitRequest struct {
	Partition uint32           `json:"partition,omitempty"`
	Together  []hashslot.Range `json:"whole,omitzero"` // ranges that must not be divided; nil differs from empty, see hashslot.Range.SplitPoint
}

type splitResponse struct {
	Slot uint16 `json:"slot,omitempty"`
}

type usedTogether struct {
	Ranges []hashslot.Range `json:"whole,omitempty"`
}

var errNoReplica = errors.New("the node has no replica of the partition")

// current returns the running migration, or an error if the request is for another one.
func (r *Resharder) current(q batchRequest) (meta.Migration, error) {
	all := r.Meta.State().Migrations()
	if len(all) == 0 || all[0].Operation != q.Operation {
		return meta.Migration{}, errors.New("the node does not know about this operation")
	}
	return all[0], nil
}

func (r *Resharder) handlePrepare(ctx context.Context, _ mesh.Identity, q batchRequest) (a readiness, _ error) {
	m, err := r.current(q)
	if err == nil {
		err = r.Router.PauseBroadcasts(ctx, replication.PartitionID(m.From), q.Version)
	}
	if err != nil {
		return a, err
	}
	a.Together = r.CrossSlotUse.ScriptRuns()
	a.NeedsSnapshot = r.Replicas.RestartNeedsSnapshot()
	if source, target := r.replica(m.From), r.replica(m.To); source != nil && target != nil {
		a.HasBoth, a.Applied = true, [2]uint64{source.Applied(), target.Applied()}
		if target.Leads() {
			a.Clock = target.Clock()
		}
	}
	return a, nil
}

func (r *Resharder) handleSave(ctx context.Context, _ mesh.Identity, q batchRequest) (rpc.None, error) {
	m, err := r.current(q)
	target := r.replica(m.To)
	if err != nil || target == nil {
		return rpc.None{}, cmp.Or(err, errNoReplica)
	}
	return rpc.None{}, target.SaveBatch(ctx, keyspace.BatchID{Operation: q.Operation, Version: q.Version})
}

func (r *Resharder) handleAwaitVersion(ctx context.Context, _ mesh.Identity, q batchRequest) (rpc.None, error) {
	m, err := r.current(q)
	if err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, r.Router.AwaitVersion(ctx, replication.PartitionID(m.From), q.Version)
}

// handleSplitPoint returns the slot that best halves the local replica of a partition. It scans every key.
func (r *Resharder) handleSplitPoint(_ context.Context, _ mesh.Identity, q splitRequest) (splitResponse, error) {
	replica := r.replica(q.Partition)
	if replica == nil {
		return splitResponse{}, errNoReplica
	}
	v := replica.Commands()
	return splitResponse{v.Assignment().SplitPoint(v.State().Sizes(), q.Together)}, nil
}

func (r *Resharder) handleCrossSlotUse(context.Context, mesh.Identity, rpc.None) (usedTogether, error) {
	ranges, wait := r.CrossSlotUse.Runs()
	if wait > 0 {
		return usedTogether{}, fmt.Errorf("the node needs %.0f more minutes of observation", math.Ceil(wait.Minutes()))
	}
	return usedTogether{ranges}, nil
}
