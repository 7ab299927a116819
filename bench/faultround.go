//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
)

const (
	baselineFor     = 2 * time.Second
	recoveryWithin  = 20 * time.Second
	countChangesFor = 10 * time.Minute // multiplied by -scale
)

// faultRound is one fault on a new cluster, because a cluster remembers earlier faults.
type faultRound struct {
	faultCluster
	fault *faultCase
	// The roles in the first partition when the fault begins. The bystander always has a quorum.
	leader, follower, bystander *faultNode

	probers      []*prober
	began, ended time.Time
	changes      int // of the partition whose leader changed most often
}

// measureFault runs one round. It keeps the logs if the round fails, or Millrace misses the goal.
func (b *bench) measureFault(f *faultCase, k kind) (value float64, err error) {
	r := &faultRound{faultCluster: faultCluster{kind: k, partitions: f.partitions}, fault: f}
	if k == etcd {
		r.partitions = 1
	}
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	err = r.start(b)
	if err == nil {
		err = r.run(ctx, &clients, b.scale)
	}
	cancel()
	logs := r.stop()
	clients.Wait()
	if err == nil {
		value, err = r.result()
	}
	if err != nil || k == millrace && value > f.goal {
		err = errors.Join(err, r.keepLogs(logs))
	}
	return value, err
}

func (r *faultRound) run(ctx context.Context, clients *sync.WaitGroup, scale float64) error {
	interval := 100 * time.Millisecond
	if r.fault.recovery == nil {
		interval = time.Second
	}
	for _, n := range r.nodes {
		for partition := range r.partitions {
			p := &prober{node: n, key: hashslot.TagOf(hashslot.InitialRange(partition, r.partitions).First)}
			r.probers = append(r.probers, p)
			clients.Go(func() { p.run(ctx, interval) })
		}
	}
	time.Sleep(baselineFor)
	leaders := r.leaders(r.nodes[0])
	if slices.Contains(leaders, nil) {
		return errors.New("a partition has no leader before the fault")
	}
	i := slices.Index(r.nodes, leaders[0])
	r.leader, r.follower, r.bystander = r.nodes[i], r.nodes[(i+1)%faultNodes], r.nodes[(i+2)%faultNodes]
	r.began = time.Now()
	clients.Go(func() { r.fault.inject(ctx, r) })
	if r.fault.recovery == nil {
		r.countChanges(leaders, max(recoveryWithin, time.Duration(scale*float64(countChangesFor))))
	} else {
		time.Sleep(recoveryWithin)
	}
	r.ended = time.Now()
	return nil
}

func (r *faultRound) countChanges(last []*faultNode, d time.Duration) {
	changes := make([]int, r.partitions)
	for time.Since(r.began) < d {
		time.Sleep(200 * time.Millisecond)
		for partition, leader := range r.leaders(r.bystander) {
			if leader != nil && leader != last[partition] {
				last[partition] = leader
				changes[partition]++
			}
		}
	}
	r.changes = slices.Max(changes)
}

// result returns the recovery time of the slowest client of a healthy node, or the leader changes.
func (r *faultRound) result() (float64, error) {
	if r.fault.recovery == nil {
		return float64(r.changes), r.checkStillServes()
	}
	slowest := 0.0
	for _, p := range r.probers {
		if len(p.acks) == 0 || p.acks[0].at.After(r.began) {
			return 0, fmt.Errorf("node %d acknowledged no write before the fault", p.node.id)
		}
		if p.node != r.leader || r.fault.allHealthy {
			slowest = max(slowest, r.fault.recovery(p.acks, r.began, r.ended))
		}
	}
	return slowest, nil
}

// checkStillServes rejects a count from a cluster that has stopped working.
func (r *faultRound) checkStillServes() error {
	for _, p := range r.probers {
		if p.node == r.bystander && (len(p.acks) == 0 || r.ended.Sub(p.acks[len(p.acks)-1].at) > recoveryWithin) {
			return fmt.Errorf("node %d acknowledged no write in the last %v", p.node.id, recoveryWithin)
		}
	}
	return nil
}

func (r *faultRound) keepLogs(logs []byte) error {
	file, err := os.CreateTemp("", "millrace-faults-*.log")
	if err != nil {
		return err
	}
	if r.leader != nil {
		logs = fmt.Appendf(logs, "--- fault at %s; leader %d, follower %d\n", r.began.Format(time.StampMilli), r.leader.id, r.follower.id)
	}
	for _, p := range r.probers {
		logs = p.appendTimeline(logs, r.began)
	}
	fmt.Fprintf(os.Stderr, "  %s %s: the logs are in %s\n", r.fault.name, r.kind, file.Name())
	_, err = file.Write(logs)
	return errors.Join(err, file.Close())
}
