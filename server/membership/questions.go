package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// The questions about partitions that nodes ask each other. The first three are about the handover with a number, at a version of its giver.
const (
	askStill  = "still"  // let no change run in all partitions for a moment; how far are your replicas?
	askSave   = "save"   // have a snapshot of the taker with this parcel
	askKnows  = "knows"  // answer when your router is done with earlier versions
	askMiddle = "middle" // at which slot should this partition be split?
)

type question struct {
	Kind      string `json:"kind"`
	Order     uint64 `json:"order,omitempty"`
	Version   uint64 `json:"version,omitempty"`
	Partition uint32 `json:"partition,omitempty"`
}

type answer struct {
	Both    bool      `json:"both,omitempty"`   // the node has replicas of giver and taker
	Applied [2]uint64 `json:"applied,omitzero"` // by these
	Slot    uint16    `json:"slot,omitempty"`

	err error
}

// starts reports whether the node has no clients yet.
func (a *answer) starts() bool { return strings.Contains(a.err.Error(), errNotServing.Error()) }

// ask asks a node, also this one.
func (m *Membership) ask(ctx context.Context, node uint64, q question) (a answer) {
	b, err := json.Marshal(q)
	if err == nil {
		b, err = m.AskArrange(ctx, node, b)
	}
	if err == nil {
		err = json.Unmarshal(b, &a)
	}
	a.err = err
	return a
}

// askAll asks nodes at the same time.
func (m *Membership) askAll(ctx context.Context, within time.Duration, nodes []uint64, q question) map[uint64]answer {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers := make([]answer, len(nodes))
	var asked sync.WaitGroup
	for i, node := range nodes {
		asked.Go(func() { answers[i] = m.ask(ctx, node, q) })
	}
	asked.Wait()
	by := make(map[uint64]answer, len(nodes))
	for i, node := range nodes {
		by[node] = answers[i]
	}
	return by
}

// answer implements cluster.Options.Arrange.
func (m *Membership) answer(ctx context.Context, b []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(b, &q); err != nil {
		return nil, err
	}
	if !m.started.Load() {
		return nil, errNotServing
	}
	var a answer
	switch q.Kind {
	case askStill, askSave, askKnows:
		a.err = m.answerHandover(ctx, q, &a)
	case askMiddle:
		if pt := m.partitions.Get(replication.PartitionID(q.Partition)); pt != nil {
			a.Slot = pt.Middle()
		} else {
			a.err = errNoReplica
		}
	default:
		a.err = fmt.Errorf("the question %.40q is not known", q.Kind)
	}
	if a.err != nil {
		return nil, a.err
	}
	return json.Marshal(a)
}

var errNoReplica = errors.New("it has no replica")

func (m *Membership) answerHandover(ctx context.Context, q question, a *answer) error {
	orders := m.State().Handovers()
	if len(orders) == 0 || orders[0].Order != q.Order {
		return errors.New("it does not know the order")
	}
	giver := replication.PartitionID(orders[0].From)
	from, to := m.partitions.Get(giver), m.partitions.Get(replication.PartitionID(orders[0].To))
	switch {
	case q.Kind == askKnows:
		return m.partitions.Mover.Knows(ctx, giver, q.Version)
	case q.Kind == askSave && to == nil:
		return errNoReplica
	case q.Kind == askSave:
		return m.partitions.SaveParcel(ctx, to, keyspace.ParcelID{Order: q.Order, Version: q.Version})
	}
	err := m.partitions.Mover.KeepStill(ctx, giver, q.Version)
	if a.Both = from != nil && to != nil; a.Both {
		a.Applied = [2]uint64{from.Applied(), to.Applied()}
	}
	return err
}
