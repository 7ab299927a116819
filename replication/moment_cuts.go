package replication

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Cuts of the same name (cut.go) in several partitions mark one moment of all of them:
//
//   - The node that wants the states of that moment logs the cuts, and takes a view of each state where it is applied.
//   - Every node that has applied the entry with the cut of one partition applies no further entry of it until its other
//     partitions have come to their cuts.
//
// So a client that has seen something behind a cut was answered by a node whose partitions had all come to theirs. The cuts
// stand in all logs by then, and what the client does next stands behind them. No node waits longer than cutPause. The
// states count only if all partitions have come to their cuts within cutWithin: then no node had gone on before.

const (
	cutPause  = 250 * time.Millisecond
	cutWithin = 200 * time.Millisecond
	// cutTries is how often a node tries to come to all cuts in time, cutAgain the time between two tries.
	cutTries = 5
	cutAgain = time.Second
	// knownCuts is how many cuts a node remembers. Only a cut that some partition never comes to, as a snapshot has taken it
	// past the entry, is forgotten that way.
	knownCuts = 16
)

// Cuts has the partitions of a node come to their cuts together. They share one.
type Cuts struct {
	mu     sync.Mutex // covers number, known, and the fields of each cut but all
	number int        // of partitions
	known  []*cut
}

// cut are the cuts of one name.
type cut struct {
	name   string
	came   int
	all    chan struct{} // closed when all partitions have come
	states []Moment      // of the partitions that have come, if this node wants them
	wanted bool
}

// NewCuts returns the Cuts of a node with so many partitions.
func NewCuts(partitions int) *Cuts { return &Cuts{number: partitions} }

// Count sets how many partitions the node has now.
func (c *Cuts) Count(partitions int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.number = partitions
}

func (c *Cuts) findLocked(name string) *cut {
	if i := slices.IndexFunc(c.known, func(k *cut) bool { return k.name == name }); i >= 0 {
		return c.known[i]
	}
	if len(c.known) == knownCuts {
		c.known = slices.Delete(c.known, 0, 1)
	}
	k := &cut{name: name, all: make(chan struct{})}
	c.known = append(c.known, k)
	return k
}

// arriveLocked notes that a partition has applied the entry with the cut. The caller holds the lock of its state.
func (c *Cuts) arriveLocked(p *Partition, name string) *cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.findLocked(name)
	if k.wanted {
		s, err := p.viewLocked()
		if err != nil {
			p.Logger.Warn("the state can't be in the backup", "err", err)
			return k // the cut is not complete then
		}
		k.states = append(k.states, Moment{s, p.ID})
	}
	if k.came++; k.came >= c.number {
		close(k.all)
		c.known = slices.DeleteFunc(c.known, func(other *cut) bool { return other == k })
	}
	return k
}

// pause waits until all partitions have come to the cut, or for cutPause.
func (k *cut) pause(stop <-chan struct{}) {
	timer := time.NewTimer(cutPause)
	defer timer.Stop()
	select {
	case <-k.all:
	case <-timer.C:
	case <-stop:
	}
}

// moments returns the states of all partitions at cuts of one name. It returns ErrStopped when the partitions end before.
func (c *Cuts) moments(ctx context.Context, of []*Partition) ([]Moment, error) {
	for try := 1; ; try++ {
		states := c.try(ctx, of)
		if states != nil {
			return states, nil
		}
		if try == cutTries {
			return nil, fmt.Errorf("the partitions did not come to one moment within %v, in %d tries: try again when the cluster is less busy, and all partitions have a leader", cutWithin, cutTries)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-of[0].ending:
			return nil, ErrStopped
		case <-time.After(cutAgain):
		}
	}
}

// try returns nil when the partitions don't come to the cut in time.
func (c *Cuts) try(ctx context.Context, of []*Partition) []Moment {
	c.mu.Lock()
	k := c.findLocked(rand.Text())
	k.wanted = true
	c.mu.Unlock()
	began := of[0].Elapsed()
	for _, p := range of {
		p.SubmitInternal(&Request{Args: [][]byte{[]byte(requestCut), []byte(k.name)}, To: noReply{}})
	}
	late := time.NewTimer(cutWithin)
	defer late.Stop()
	select {
	case <-k.all:
	case <-late.C:
	case <-ctx.Done():
	case <-of[0].ending:
	}
	took := of[0].Elapsed() - began
	c.mu.Lock()
	defer c.mu.Unlock()
	states := k.states
	k.states, k.wanted = nil, false
	if len(states) < len(of) || took > cutWithin {
		return nil
	}
	slices.SortFunc(states, func(a, b Moment) int { return int(a.of) - int(b.of) })
	return states
}

// noReply takes the outcome of a request that nobody waits for.
type noReply struct{}

// Fill implements Replier.
func (noReply) Fill(Outcome, []byte) {}
