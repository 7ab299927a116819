//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/syncx"
)

// bareRaftCases measure the CPU time of hashicorp/raft alone: three replicas of each group in this process, without a network, a disk or
// a state machine.
func bareRaftCases() (all []*testCase) {
	for _, groups := range []int{8, 32, 256} {
		all = append(all, &testCase{
			name: fmt.Sprint("limit/raft/", groups), title: fmt.Sprintf("%d bare Raft groups of 3 replicas, in memory", groups), mode: always, rounds: 3,
			metrics: []metric{{name: "idle, per node", unit: "% of a core", lower: true}, {name: "CPU per log entry", unit: "us", lower: true}},
			measure: func(j *job) ([]float64, error) { return bareRaft(j, groups) },
		})
	}
	return all
}

const (
	bareReplicas = 3
	bareTimeout  = 500 * time.Millisecond // Millrace's default election-timeout
)

func bareRaft(j *job, groups int) (_ []float64, err error) {
	var replicas []*raft.Raft
	defer func() {
		err = errors.Join(err, errors.Join(syncx.Map(replicas, func(r *raft.Raft) error { return r.Shutdown().Error() })...))
	}()
	for range groups {
		replicas, err = appendBareGroup(replicas)
		if err != nil {
			return nil, err
		}
	}
	leaders, err := awaitLeaders(replicas, groups)
	if err != nil {
		return nil, err
	}
	period, rounds := j.scaledDuration(3*time.Second), j.scaled(20_000/groups)
	began := ownCPUTime()
	time.Sleep(period)
	idle := ownCPUTime() - began
	futures := make([]raft.ApplyFuture, groups)
	for range rounds {
		for i, leader := range leaders {
			futures[i] = leader.Apply([]byte(payload.Small()), 0)
		}
		for _, f := range futures {
			err = errors.Join(err, f.Error())
		}
	}
	busy := ownCPUTime() - began - idle
	return []float64{100 * idle.Seconds() / period.Seconds() / bareReplicas, float64(busy.Microseconds()) / float64(rounds*groups)}, err
}

// appendBareGroup starts a group, and appends its replicas.
func appendBareGroup(replicas []*raft.Raft) ([]*raft.Raft, error) {
	var members raft.Configuration
	var transports []*raft.InmemTransport
	for range bareReplicas {
		addr, t := raft.NewInmemTransport("")
		for _, other := range transports {
			t.Connect(other.LocalAddr(), other)
			other.Connect(addr, t)
		}
		transports = append(transports, t)
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(addr), Address: addr})
	}
	for i, t := range transports {
		c, store := raft.DefaultConfig(), raft.NewInmemStore()
		c.LocalID, c.LogLevel, c.NoLegacyTelemetry = members.Servers[i].ID, "off", true
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = bareTimeout, bareTimeout, bareTimeout
		c.CommitTimeout = time.Hour // no empty appends
		r, err := raft.NewRaft(c, noState{}, store, store, raft.NewDiscardSnapshotStore(), tickedTransport{t})
		if err != nil {
			return replicas, err
		}
		replicas = append(replicas, r)
		if err := r.BootstrapCluster(members).Error(); err != nil {
			return replicas, err
		}
	}
	return replicas, nil
}

func awaitLeaders(replicas []*raft.Raft, groups int) (leaders []*raft.Raft, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = syncx.Until(ctx, bareTimeout, func() bool {
		leaders = slices.DeleteFunc(slices.Clone(replicas), func(r *raft.Raft) bool { return r.State() != raft.Leader })
		return len(leaders) == groups
	})
	return leaders, err
}

// tickedTransport sends the heartbeats of all groups together, and as rarely as Millrace does.
type tickedTransport struct{ *raft.InmemTransport }

func (t tickedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	if a.PrevLogEntry == 0 {
		<-syncx.NextTick(bareTimeout / 4)
	}
	return t.InmemTransport.AppendEntries(id, to, a, r)
}

// noState is a state machine that does nothing.
type noState struct{}

func (noState) Apply(*raft.Log) any                 { return nil }
func (noState) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (noState) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }

// ownCPUTime returns the CPU time that this process has used.
func ownCPUTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
