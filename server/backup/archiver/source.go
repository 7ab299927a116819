package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication"
)

const (
	// askWithin is how long a node may take to answer, and fetchWithin how long to send entries.
	askWithin   = 2 * time.Second
	fetchWithin = 30 * time.Second
	// fetchBytes is how many bytes of entries are requested from another node. partBytes limits one response; a single entry may be
	// larger.
	fetchBytes = 4 << 20
	partBytes  = 16 << 20
)

// entriesRequest selects the log entries in (After, Upto] of a partition. If After equals Upto, it requests only that entry's term.
type entriesRequest struct {
	Of          replication.PartitionID
	After, Upto uint64
	Room, Skip  int // the approximate byte limit, and how many of those bytes the caller already has
}

// entriesResponse is a replica's response to an entriesRequest.
type entriesResponse struct {
	Entries    []byte
	Last, Term uint64
	More       bool // more bytes follow Entries
	// Gone means that the node does not have the entries and never will. Behind means that it has not applied them yet.
	Gone, Behind bool
}

// own appends the requested log entries to b, from this node's own replica.
func (a *Archiver) own(b []byte, w entriesRequest) (f entriesResponse, err error) {
	f.Entries, f.Last = b, w.After
	switch pt := a.o.Partitions.Get(w.Of); {
	case pt == nil:
		f.Gone = true
	case pt.Position().Index < w.Upto:
		f.Behind = true
	case w.After == w.Upto:
		f.Term, err = pt.TermAt(w.Upto)
	default:
		f.Entries, f.Last, f.Term, err = pt.Entries(b, w.After, w.Upto, w.Room)
	}
	if errors.Is(err, replication.ErrGone) {
		f.Gone, err = true, nil
	}
	return f, err
}

// fetch appends a prefix of the wanted entries, from any node that has them. The error wraps replication.ErrGone if no live node will
// ever have them.
func (j *job) fetch(ctx context.Context, b []byte, w entriesRequest) (entriesResponse, error) {
	var doubt error
	has := func(f entriesResponse, err error) bool {
		if f.Behind {
			err = errors.New("no replica has applied them yet")
		}
		doubt = cmp.Or(doubt, err)
		return err == nil && !f.Gone
	}
	if f, err := j.own(b, w); has(f, err) {
		return f, nil
	}
	for _, node := range j.others(w.Of) {
		if f, err := j.fetchFrom(ctx, node, b, w); has(f, err) {
			return f, nil
		}
	}
	return entriesResponse{}, fmt.Errorf("fetch log entries of partition %s after index %d: %w", w.Of, w.After, cmp.Or(doubt, replication.ErrGone))
}

// others returns the other live nodes, starting with those that have a replica of the partition.
func (j *job) others(id replication.PartitionID) (nodes []uint64) {
	if j.o.Cluster == nil {
		return nil
	}
	for _, node := range slices.Concat(j.o.Cluster.ReplicaNodes(id), j.o.Cluster.UpNodes()) {
		if node != j.o.Node && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (j *job) fetchFrom(ctx context.Context, node uint64, b []byte, w entriesRequest) (entriesResponse, error) {
	for w.Room = min(w.Room, fetchBytes); ; {
		f, err := getEntries.Call(ctx, j.o.RPC, node, w)
		w.Skip += len(f.Entries)
		b = append(b, f.Entries...)
		if err != nil || !f.More {
			f.Entries = b
			return f, err
		}
	}
}
