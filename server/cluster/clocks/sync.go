package clocks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/partitions"
)

// syncWithin limits a Sync.
const syncWithin = time.Minute

// stepClocks makes a node step the partitions that it leads.
var stepClocks = rpc.Method[stepRequest, stepResponse]{Name: "clocks.Step", Timeout: syncWithin, Stage: rpc.Joined}

type stepRequest struct {
	DryRun bool `json:"dry_run"`
}

type stepResponse struct {
	Steps []stats.ClockStep `json:"steps"` // includes the partitions that need no step
	Error string            `json:"error,omitempty"`
}

var errMigrating = errors.New("a split or merge is in progress: wait for it, or run millrace cluster cancel")

// Sync steps the clocks of all partitions to the time on which a majority of the nodes agree. It returns the steps, sorted by
// partition. With dryRun it changes nothing.
func (m *Monitor) Sync(ctx context.Context, dryRun bool) ([]stats.ClockStep, error) {
	ctx, cancel := context.WithTimeout(ctx, syncWithin)
	defer cancel()
	steps, err := m.stepAll(ctx, stepRequest{DryRun: true})
	if err == nil && !dryRun {
		steps, err = m.stepAll(ctx, stepRequest{})
	}
	if err != nil {
		return nil, err
	}
	slices.SortFunc(steps, func(a, b stats.ClockStep) int { return cmp.Compare(a.Partition, b.Partition) })
	return slices.DeleteFunc(steps, func(s stats.ClockStep) bool { return s.By == 0 }), nil
}

// stepAll returns an error unless the leader of every partition has run the request.
func (m *Monitor) stepAll(ctx context.Context, q stepRequest) (steps []stats.ClockStep, err error) {
	if m.o.Cluster == nil {
		return m.stepLed(ctx, q)
	}
	for _, r := range stepClocks.All(ctx, m.o.RPC, m.o.Cluster.UpNodes(), q) {
		steps = append(steps, r.Value.Steps...)
		if r.Value.Error != "" {
			err = errors.New(r.Value.Error)
		}
	}
	for _, p := range m.o.Cluster.State().Layout() {
		if !slices.ContainsFunc(steps, func(s stats.ClockStep) bool { return s.Partition == int(p.Number) }) {
			return nil, cmp.Or(err, fmt.Errorf("no leader of partition %d has responded: check millrace cluster status, and try again", p.Number))
		}
	}
	return steps, nil
}

func (m *Monitor) handleStep(ctx context.Context, _ mesh.Identity, q stepRequest) (stepResponse, error) {
	steps, err := m.stepLed(ctx, q)
	if err != nil {
		return stepResponse{steps, err.Error()}, nil
	}
	return stepResponse{Steps: steps}, nil
}

// stepLed steps the partitions that this node leads.
func (m *Monitor) stepLed(ctx context.Context, q stepRequest) (steps []stats.ClockStep, err error) {
	s := m.measure(ctx)
	wall, measured := m.o.Wall(), time.Now()
	for _, pt := range m.o.Partitions() {
		if !pt.Leads() {
			continue
		}
		offset, err := m.agreedOffset(ctx, s)
		if err != nil {
			return steps, err
		}
		by, err := m.step(ctx, pt, wall.Add(offset+time.Since(measured)), q)
		if err != nil {
			return steps, fmt.Errorf("%w; partition %s may still need its step: try again", err, pt.ID)
		}
		steps = append(steps, stats.ClockStep{Partition: int(pt.ID), By: by})
	}
	return steps, nil
}

// agreedOffset returns the offset from this node's clock to which partitions may be stepped now.
func (m *Monitor) agreedOffset(ctx context.Context, s survey) (time.Duration, error) {
	if m.o.Cluster == nil {
		return 0, nil
	}
	state, err := m.o.Cluster.Current(ctx)
	if err != nil {
		return 0, err
	}
	if len(state.Migrations()) > 0 {
		return 0, errMigrating
	}
	offset, ok := s.agreed(len(state.Nodes()))
	if !ok {
		return 0, fmt.Errorf("no majority of the %d nodes agrees on the time (%d responded): start all nodes, and synchronize their system clocks",
			len(state.Nodes()), len(s))
	}
	return offset, nil
}

// step sets a partition's clock, and returns the change in ms.
func (m *Monitor) step(ctx context.Context, pt *partitions.Partition, to time.Time, q stepRequest) (int64, error) {
	from, steps := pt.ReadClock()
	by := time.Duration(to.UnixMilli()-from) * time.Millisecond
	switch {
	case by.Abs() <= agreeWithin:
		return 0, nil
	case q.DryRun:
		return by.Milliseconds(), nil
	}
	if err := pt.StepClock(ctx, replication.ClockStep{From: from, Steps: steps, By: by.Milliseconds()}); err != nil {
		return 0, err
	}
	m.o.Logger.Info("partition clock stepped", "partition", pt.ID, "by", by, "to", to.UTC())
	return by.Milliseconds(), nil
}
