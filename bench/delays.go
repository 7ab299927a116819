//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// delayCase is a row of the table that -delays prints.
type delayCase struct {
	name, title     string
	goal            float64       // upper bound on the ratio to etcd; with ownOnly, lower bound on the value
	sync, roundTrip time.Duration // added to each
	partitions      int           // of Millrace
	ownOnly         bool          // etcd has no equivalent
	measure         func(*delayRound) (float64, error)
}

func delayCases() []*delayCase {
	const ms = time.Millisecond
	return []*delayCase{{
		name: "one", title: "Sync 5 ms, round trip 4 ms: one client at the leader, ms", goal: 1,
		sync: 5 * ms, roundTrip: 4 * ms, partitions: 1, measure: (*delayRound).oneClient,
	}, {
		name: "load", title: "The same at 300 writes/s", goal: 0.9,
		sync: 5 * ms, roundTrip: 4 * ms, partitions: 1, measure: (*delayRound).atLeader,
	}, {
		name: "any", title: "The same with 8 partitions through any node; etcd through a follower", goal: 0.8,
		sync: 5 * ms, roundTrip: 4 * ms, partitions: 8, measure: (*delayRound).throughAnyNode,
	}, {
		name: "far", title: "Round trip 30 ms: 300 writes/s at the leader, ms", goal: 1,
		roundTrip: 30 * ms, partitions: 1, measure: (*delayRound).atLeader,
	}, {
		name: "follower", title: "The same through a follower", goal: 1,
		roundTrip: 30 * ms, partitions: 1, measure: throughFollower(50),
	}, {
		name: "follower/p99", title: "The same, 99th percentile", goal: 1,
		roundTrip: 30 * ms, partitions: 1, measure: throughFollower(99),
	}, {
		name: "neighbor", title: "Share of a client's rate while its neighbor writes to a leader 7 ms away", goal: 0.8,
		partitions: faultNodes, ownOnly: true, measure: (*delayRound).besideNeighbor,
	}}
}

// delayRound is a cluster with the delays of a case.
type delayRound struct {
	faultCluster
	length time.Duration
	led    []*faultNode // by partition
}

// runDelays runs the cases and prints their table.
func (b *bench) runDelays(chosen []*delayCase) error {
	fmt.Printf("| | goal | Millrace | etcd %s |\n|---|---|---|---|\n", version(b.etcd))
	for _, c := range chosen {
		values := map[kind][]float64{}
		for _, k := range b.installed([]kind{millrace, etcd}) {
			if k == etcd && c.ownOnly {
				continue
			}
			var err error
			if values[k], err = b.measureDelay(c, k); err != nil {
				return fmt.Errorf("%s on %s: %w", c.name, k, err)
			}
		}
		fmt.Println(c.row(values[millrace], values[etcd]))
	}
	return nil
}

// row formats the rounds of both servers, and whether the medians meet the goal.
func (c *delayCase) row(ours, theirs []float64) string {
	summary := func(values []float64) string {
		return fmt.Sprintf("%.3g (%.3g–%.3g)", median(values), slices.Min(values), slices.Max(values))
	}
	goal, peer := fmt.Sprintf("%g × etcd's", c.goal), "not installed"
	switch {
	case c.ownOnly:
		goal, peer = fmt.Sprintf("%g: %s", c.goal, verdict(median(ours) >= c.goal)), ""
	case len(theirs) > 0:
		goal += ": " + verdict(median(ours) <= c.goal*median(theirs))
		peer = summary(theirs)
	}
	return fmt.Sprintf("| %s | %s | %s | %s |", c.title, goal, summary(ours), peer)
}

func (b *bench) measureDelay(c *delayCase, k kind) (values []float64, _ error) {
	r := &delayRound{faultCluster: faultCluster{kind: k, partitions: c.partitions}}
	r.length = max(time.Duration(b.scale*float64(2*time.Second)), 200*time.Millisecond)
	defer r.stop()
	if err := r.start(b); err != nil {
		return nil, err
	}
	for _, n := range r.nodes {
		n.disk.delay.Store(int64(c.sync))
		r.distance(n, c.roundTrip)
	}
	for range 1 + b.rounds {
		r.led = r.leaders(r.nodes[0])
		if slices.Contains(r.led, nil) {
			return nil, errors.New("a partition has no leader")
		}
		value, err := c.measure(r)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values[1:], nil // the first round is a warm-up
}

// distance sets the round trip between a node and the others.
func (r *delayRound) distance(n *faultNode, roundTrip time.Duration) {
	for _, other := range r.nodes {
		r.net.Set(n.id, other.id, faultnet.Faults{Delay: roundTrip / 2})
		r.net.Set(other.id, n.id, faultnet.Faults{Delay: roundTrip / 2})
	}
}

func (r *delayRound) client(n *faultNode, partition int) *prober {
	return &prober{node: n, key: hashslot.TagOf(hashslot.InitialRange(partition, r.partitions).First)}
}

func (r *delayRound) oneClient() (float64, error) {
	p := r.client(r.led[0], 0)
	err := p.runInTurn(r.length)
	return medianLatency(p.acks).Seconds() * 1000, err
}

func (r *delayRound) atLeader() (float64, error) { return r.underLoad(50, r.client(r.led[0], 0)) }

func throughFollower(percentile int) func(*delayRound) (float64, error) {
	return func(r *delayRound) (float64, error) {
		follower := slices.IndexFunc(r.nodes, func(n *faultNode) bool { return n != r.led[0] })
		return r.underLoad(percentile, r.client(r.nodes[follower], 0))
	}
}

func (r *delayRound) throughAnyNode() (float64, error) {
	var clients []*prober
	for _, n := range r.nodes {
		for partition, leader := range r.led {
			if r.kind != etcd || n != leader {
				clients = append(clients, r.client(n, partition))
			}
		}
	}
	return r.underLoad(50, clients...)
}

// underLoad returns a percentile of the latency, in ms, of writes that arrive as a Poisson process.
func (r *delayRound) underLoad(percentile int, clients ...*prober) (float64, error) {
	const meanGap = time.Second / 300
	for _, p := range clients {
		defer p.open()()
	}
	var writes errgroup.Group
	began := time.Now()
	for due := time.Duration(0); due < r.length; due += time.Duration(rand.ExpFloat64() * float64(meanGap)) {
		time.Sleep(due - time.Since(began))
		writes.Go(clients[rand.N(len(clients))].probe)
	}
	if err := writes.Wait(); err != nil {
		return 0, err
	}
	var acks []ack
	for _, p := range clients {
		acks = append(acks, p.acks...)
	}
	slices.SortFunc(acks, func(a, b ack) int { return cmp.Compare(a.latency, b.latency) })
	return acks[len(acks)*percentile/100].latency.Seconds() * 1000, nil
}

func (r *delayRound) besideNeighbor() (float64, error) {
	near, far := r.led[0], r.led[1]
	r.distance(far, 7*time.Millisecond)
	alone, beside := r.client(near, 0), r.client(near, 0)
	err := alone.runInTurn(r.length)
	var neighbor errgroup.Group
	neighbor.Go(func() error { return r.client(near, 1).runInTurn(r.length) })
	err = errors.Join(err, beside.runInTurn(r.length), neighbor.Wait())
	return float64(len(beside.acks)) / float64(len(alone.acks)), err
}
