package replication

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A cut is a marker in a partition's log (cut.go). Cuts with the same name in several partitions form a consistent cut:
//
//   - The node that wants the checkpoints logs the cuts, and takes a view of each state when it applies the cut.
//   - After a node has applied one partition's cut, it applies no further entry of that partition until its other partitions have
//     reached their cuts.
//
// A client that has observed anything after a cut was therefore answered by a node whose partitions had all reached their cuts. By
// then the cuts are in all logs, and the client's next requests are logged after them. The name of the cuts contains a time limit, and
// each node waits at most slightly longer than that. The checkpoints are valid only if all partitions reach their cuts within the
// limit, because then no node has resumed early. A busy partition needs a higher limit, and the others wait for it.

const (
	// CutWithin is the usual time limit for all partitions to reach a consistent cut, and maxCutWithin is the highest limit. A node
	// waits for cutMargin beyond the limit.
	CutWithin    = 200 * time.Millisecond
	maxCutWithin = 6400 * time.Millisecond
	cutMargin    = 50 * time.Millisecond
	// cutTries is the number of attempts to reach a consistent cut within the time limit, and cutAgain is the delay between attempts.
	cutTries = 5
	cutAgain = time.Second
	// knownCuts is how many incomplete consistent cuts a node remembers. One is evicted if some partition lags far behind, or never
	// reaches it because a snapshot skipped the entry.
	knownCuts = 64
)

// NewCutName returns a unique name for a consistent cut with the given time limit. The name is written to the log: random text,
// followed by a slash and the limit in milliseconds if that is above CutWithin.
func NewCutName(within time.Duration) string {
	if within <= CutWithin {
		return rand.Text()
	}
	return rand.Text() + "/" + strconv.FormatInt(within.Milliseconds(), 10)
}

// CutLimit returns the time limit that is encoded in the name of a consistent cut.
func CutLimit(name string) time.Duration {
	_, text, _ := strings.Cut(name, "/")
	ms, _ := strconv.ParseInt(text, 10, 32) // a name without a number gets the default limit, CutWithin
	return min(max(time.Duration(ms)*time.Millisecond, CutWithin), maxCutWithin)
}

// ShorterCut returns the time limit for the next consistent cut after a successful one, which had the limit within and lasted for
// took.
func ShorterCut(within, took time.Duration) time.Duration {
	if within <= CutWithin {
		return CutWithin
	}
	return min(max(3*took, within/2, CutWithin), maxCutWithin)
}

// LongerCut returns the time limit for the next attempt after a consistent cut has timed out.
func LongerCut(within time.Duration) time.Duration {
	return min(4*max(within, CutWithin), maxCutWithin)
}

// Cuts is the barrier at which a node's partitions wait until all of them have reached a consistent cut. All partitions of a node
// share one Cuts.
type Cuts struct {
	mu     sync.Mutex // guards number, known, and every field of a cut except the channel all
	number int        // the number of partitions
	known  []*cut
}

// cut tracks which of this node's partitions have reached one consistent cut.
type cut struct {
	name          string
	arrived       int
	all           chan struct{} // closed when all partitions have arrived
	over          bool          // true once the channel all is closed
	wanted        []*Partition  // the partitions whose checkpoints this node wants
	positionsOnly bool          // only the applied positions are wanted, not the states
	states        []Checkpoint  // the checkpoints of the wanted partitions that have arrived
	got           chan struct{} // closed when states is complete
}

func (c *cut) resume() {
	if !c.over {
		c.over = true
		close(c.all)
	}
}

// NewCuts returns the Cuts for a node with the given number of partitions.
func NewCuts(partitions int) *Cuts { return &Cuts{number: partitions} }

// Count sets the cluster's current number of partitions. A node that does not host all of them waits at each consistent cut until
// Resume is called.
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

// arriveLocked records that a partition has applied the marker of the named consistent cut. The caller must hold the partition's state
// lock.
func (c *Cuts) arriveLocked(p *Partition, name string) *cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.findLocked(name)
	if slices.Contains(k.wanted, p) {
		m := Checkpoint{position: p.applier.positionLocked(), of: p}
		if !k.positionsOnly {
			var err error
			if m.s, err = p.applier.viewLocked(); err != nil {
				p.Logger.Warn("cannot capture the partition's state for a backup", "code", "backup-capture-failed", "err", err)
				return k // without this partition's checkpoint, the attempt times out
			}
			m.s.stop = nil // the replica may leave this node while the state is written
		}
		k.states = append(k.states, m)
		if len(k.states) == len(k.wanted) {
			close(k.got)
		}
	}
	k.arrived++
	if k.arrived >= c.number {
		k.resume()
		c.known = slices.DeleteFunc(c.known, func(other *cut) bool { return other == k })
	}
	return k
}

// Resume lets the partitions that wait at the named consistent cut continue, because its marker is in all logs or the cut was
// abandoned.
func (c *Cuts) Resume(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.findLocked(name).resume()
}

// commitBound records that a partition's log was committed up to an index at some time. The consistent cuts in that part of the log
// began before that time, so a lagging replica waits for all of them at once. Waiting for each could keep it from ever catching up.
type commitBound struct {
	index uint64
	at    time.Time
}

// timeOf returns a time by which the entry at index was committed. committed is the current commit index.
func (b *commitBound) timeOf(index, committed uint64) time.Time {
	if index > b.index {
		b.index, b.at = committed, time.Now()
	}
	return b.at
}

// pause waits until all partitions have reached the consistent cut, or until its time limit has passed. The cut began before since.
func (c *cut) pause(since time.Time, stop <-chan struct{}) {
	timer := time.NewTimer(CutLimit(c.name) + cutMargin - time.Since(since))
	defer timer.Stop()
	select {
	case <-c.all:
	case <-timer.C:
	case <-stop:
	}
}

// checkpoints returns checkpoints of all partitions at one consistent cut. It returns ErrStopped if the partitions stop first.
func (c *Cuts) checkpoints(ctx context.Context, of []*Partition) ([]Checkpoint, error) {
	for try, within := 1, CutWithin; ; try++ {
		states := c.Try(ctx, NewCutName(within), of)
		if states != nil {
			return states, nil
		}
		if try == cutTries {
			return nil, fmt.Errorf("timed out waiting for partitions to reach a consistent cut (limit %v, %d attempts): "+
				"retry when the cluster is less busy and all partitions have a leader", within, cutTries)
		}
		if !slices.ContainsFunc(of, func(p *Partition) bool { return p.timeouts.lacksLeader() }) { // without a leader, a longer limit would only stall the other partitions
			within = LongerCut(within)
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

func (tm *timeouts) lacksLeader() bool {
	_, _, known := tm.p.Leader()
	return !known
}

// Try logs the marker of a consistent cut in the given partitions, and returns their checkpoints at that marker. name must be new. Try
// returns nil if the partitions do not reach the marker within the time limit.
func (c *Cuts) Try(ctx context.Context, name string, of []*Partition) []Checkpoint {
	return c.try(ctx, name, of, false)
}

// Positions is like Try, but returns only positions. It avoids taking views, which make later writes copy the data that they modify.
func (c *Cuts) Positions(ctx context.Context, name string, of []*Partition) (positions []Position) {
	for _, m := range c.try(ctx, name, of, true) {
		positions = append(positions, m.position)
	}
	return positions
}

func (c *Cuts) try(ctx context.Context, name string, of []*Partition, positionsOnly bool) []Checkpoint {
	c.mu.Lock()
	k := c.findLocked(name)
	k.wanted, k.positionsOnly, k.got = of, positionsOnly, make(chan struct{})
	c.mu.Unlock()
	began := of[0].Elapsed()
	for _, p := range of {
		p.SubmitInternal(&Request{Args: [][]byte{[]byte(requestCut), []byte(k.name)}, To: noReply{}})
	}
	late := time.NewTimer(CutLimit(name))
	defer late.Stop()
	select {
	case <-k.got:
	case <-late.C:
	case <-ctx.Done():
	case <-of[0].ending:
	}
	took := of[0].Elapsed() - began
	c.mu.Lock()
	defer c.mu.Unlock()
	states := k.states
	k.states, k.wanted = nil, nil
	if len(states) < len(of) || took > CutLimit(name) {
		return nil
	}
	slices.SortFunc(states, func(a, b Checkpoint) int { return int(a.position.Partition) - int(b.position.Partition) })
	return states
}

// noReply is a Replier that discards the outcome.
type noReply struct{}

// Fill implements Replier.
func (noReply) Fill(Outcome, []byte) {}
