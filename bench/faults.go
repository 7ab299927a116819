//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
)

// faultCase is a row of the table that -faults prints.
type faultCase struct {
	name, title string
	goal        float64 // upper bound
	partitions  int     // of Millrace
	allHealthy  bool    // the clients of the first leader count too
	inject      func(context.Context, *faultRound)
	// recovery returns a client's recovery time. If it is nil, the case counts leader changes.
	recovery func(acks []ack, began, ended time.Time) float64
}

func faultCases() []*faultCase {
	return []*faultCase{{
		name: "disk/hang", title: "Leader's disk hangs: seconds until writes resume",
		goal: 5, partitions: 1, inject: slowLeader(time.Hour), recovery: untilServed,
	}, {
		name: "disk/100", title: "Leader's disk at 100 ms: seconds until latency is normal",
		goal: 15, partitions: 1, inject: slowLeader(100 * time.Millisecond), recovery: untilFast,
	}, {
		name: "disk/400", title: "Leader's disk at 400 ms: seconds until latency is normal",
		goal: 15, partitions: 1, inject: slowLeader(400 * time.Millisecond), recovery: untilFast,
	}, {
		name: "net/link", title: "One link cut: seconds until all three nodes serve",
		goal: 5, partitions: faultNodes, inject: cutLink, recovery: untilServed, allHealthy: true,
	}, {
		name: "net/inbound", title: "Leader cannot be dialed: seconds until the others serve",
		goal: 5, partitions: faultNodes, inject: blockInbound, recovery: untilServed,
	}, {
		name: "net/outbound", title: "Leader cannot dial: seconds until the others serve",
		goal: 5, partitions: faultNodes, inject: blockOutbound, recovery: untilServed,
	}, {
		name: "changes/link", title: "One link flaps: leader changes",
		goal: 2, partitions: faultNodes, inject: flap(cutLink),
	}, {
		name: "changes/node", title: "Both links of a node flap: leader changes",
		goal: 2, partitions: faultNodes, inject: flap(isolateLeader),
	}, {
		name: "changes/slow", title: "All disks at 400 ms: leader changes",
		goal: 0, partitions: faultNodes, inject: slowAll,
	}}
}

func slowLeader(delay time.Duration) func(context.Context, *faultRound) {
	return func(_ context.Context, r *faultRound) { r.leader.disk.delay.Store(int64(delay)) }
}

func slowAll(_ context.Context, r *faultRound) {
	for _, n := range r.nodes {
		n.disk.delay.Store(int64(400 * time.Millisecond))
	}
}

func cutLink(_ context.Context, r *faultRound) {
	r.net.Set(r.leader.id, r.follower.id, faultnet.Faults{Hold: true})
	r.net.Set(r.follower.id, r.leader.id, faultnet.Faults{Hold: true})
}

func blockInbound(_ context.Context, r *faultRound) {
	r.net.BlockDials(r.follower.id, r.leader.id)
	r.net.BlockDials(r.bystander.id, r.leader.id)
}

func blockOutbound(_ context.Context, r *faultRound) {
	r.net.BlockDials(r.leader.id, r.follower.id)
	r.net.BlockDials(r.leader.id, r.bystander.id)
}

func isolateLeader(ctx context.Context, r *faultRound) {
	blockInbound(ctx, r)
	blockOutbound(ctx, r)
}

func flap(cut func(context.Context, *faultRound)) func(context.Context, *faultRound) {
	return func(ctx context.Context, r *faultRound) {
		for ctx.Err() == nil {
			cut(ctx, r)
			time.Sleep(5 * time.Second)
			r.net.Heal()
			time.Sleep(10 * time.Second)
		}
	}
}

// faultResult holds the rounds of one case on one server.
type faultResult struct {
	*faultCase
	kind   kind
	values []float64
}

// runFaults runs the cases and prints their table. Because the clusters mostly wait, the
// servers run side by side, and so do the long cases.
func (b *bench) runFaults(chosen []*faultCase) error {
	results := map[kind][]*faultResult{}
	var running errgroup.Group
	for _, k := range b.installed([]kind{millrace, etcd}) {
		var timed []*faultResult
		for _, f := range chosen {
			r := &faultResult{faultCase: f, kind: k}
			results[k] = append(results[k], r)
			if f.recovery == nil {
				running.Go(func() error { return b.addFaultRounds(r) })
			} else {
				timed = append(timed, r)
			}
		}
		running.Go(func() error { return b.addFaultRounds(slices.Repeat(timed, b.rounds)...) })
	}
	err := running.Wait()
	b.printFaults(os.Stdout, results)
	return err
}

// addFaultRounds adds a round to each result. It continues after a failure, and returns the last.
func (b *bench) addFaultRounds(results ...*faultResult) (failed error) {
	for _, r := range results {
		value, err := b.measureFault(r.faultCase, r.kind)
		if err != nil {
			failed = fmt.Errorf("%s on %s: %w", r.name, r.kind, err)
			fmt.Fprintln(os.Stderr, " ", failed)
			continue
		}
		r.values = append(r.values, value)
		fmt.Fprintf(os.Stderr, "  %s round %d %s: %s\n", r.name, len(r.values), r.kind, formatFaultValue(value))
	}
	return failed
}

func (b *bench) printFaults(w io.Writer, results map[kind][]*faultResult) {
	fmt.Fprintf(w, "| | goal | Millrace | etcd %s |\n|---|---|---|---|\n", version(b.etcd))
	for i, ours := range results[millrace] {
		theirs := "not installed"
		if b.etcd != "" {
			theirs = results[etcd][i].summary()
		}
		met := len(ours.values) > 0 && median(ours.values) <= ours.goal
		fmt.Fprintf(w, "| %s | %g: %s | %s | %s |\n", ours.title, ours.goal, verdict(met), ours.summary(), theirs)
	}
}

// summary formats the median and the range.
func (r *faultResult) summary() string {
	if len(r.values) == 0 {
		return "failed"
	}
	low, high := formatFaultValue(slices.Min(r.values)), formatFaultValue(slices.Max(r.values))
	if low == high {
		return low
	}
	return fmt.Sprintf("%s (%s–%s)", formatFaultValue(median(r.values)), low, high)
}

func formatFaultValue(value float64) string {
	if math.IsInf(value, 1) {
		return "no recovery"
	}
	return fmt.Sprint(math.Round(10*value) / 10)
}
