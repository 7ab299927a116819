package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Outcome is the result of a completed switchover from the Redis to the node.
type Outcome struct {
	Keys      int           // keys on the node, all of them verified
	Recopied  Group         // keys that differed and were copied again
	Pause     time.Duration // time from stopping the Redis' writes until the node had everything
	Skipped   Skipped
	CrossSlot Skipped // cross-slot commands, which the node would have rejected
	Sentinels Monitoring
	Warnings  []string
}

// prepare does as much of the switchover as possible while the Redis still accepts writes. Each round compares the keys written during
// the previous round, and rounds repeat as long as they get shorter.
func (a *attempt) prepare(ctx context.Context) error {
	const shortEnough = 100 * time.Millisecond
	for _, s := range a.shards {
		s.verifier.markAllStreams()  // CLIENT TRACKING on the node does not report changes to groups
		if !s.node.others.active() { // another client's write would have gone undetected
			s.verifier.markAll()
		}
	}
	if err := a.each(ctx, func(s *shard) error { return s.verifier.round(ctx) }); err != nil {
		return err
	}
	for last := time.Duration(1<<63 - 1); ; {
		began := time.Now()
		err := a.each(ctx, func(s *shard) error {
			if err := s.node.restoreLateDeadlines(); err != nil {
				return err
			}
			return s.verifier.round(ctx)
		})
		took := time.Since(began)
		if err != nil || took < shortEnough || took > last-last/10 {
			return err
		}
		last = took
	}
}

// maxDrain bounds how long clients wait while the last writes are copied and compared.
const maxDrain = 30 * time.Second

var errDrain = fmt.Errorf("timed out after %v copying and verifying the last writes: check that the source and the node respond, or retry under a lower write load",
	maxDrain)

// switchOver makes the Redis reject writes, and returns once the node is verified to hold the same data.
func (f *Follower) switchOver(ctx context.Context, a *attempt) (o *Outcome, err error) {
	began := time.Now()
	f.fenced.Store(true)
	o = &Outcome{Skipped: Skipped{}, Sentinels: a.topology.monitoring}
	err = a.withinDrainLimit(ctx, func() (err error) {
		o.Warnings, err = f.fences.fence(ctx, a.topology)
		if err != nil {
			return err
		}
		return a.each(ctx, func(s *shard) error { return s.drain(ctx) })
	})
	if err != nil {
		return nil, err
	}
	o.Keys, err = a.countKeys(o.Skipped)
	if err != nil {
		return nil, err
	}
	if err := a.each(ctx, func(s *shard) error { return s.node.restoreAllDeadlines() }); err != nil {
		return nil, err
	}
	if err := a.withinDrainLimit(ctx, func() error { return f.finish(ctx, a, o) }); err != nil {
		return nil, err
	}
	for _, s := range a.shards {
		o.Recopied.Count += s.verifier.recopied.Count
		o.Recopied.Examples = append(o.Recopied.Examples, s.verifier.recopied.Examples...)
	}
	o.CrossSlot, o.Pause = f.crossSlot, time.Since(began)
	return o, nil
}

func (a *attempt) withinDrainLimit(ctx context.Context, f func() error) error {
	limit := time.AfterFunc(maxDrain, func() { a.cancel(errDrain) })
	defer limit.Stop()
	err := f()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// countKeys returns the number of keys on the node, after checking it against the masters' key counts. It adds the keys that were left
// out to skipped.
func (a *attempt) countKeys(skipped Skipped) (total int, err error) {
	has, err := a.shards[0].node.sizes()
	if err != nil {
		return 0, err
	}
	want := map[int]keyCounts{}
	for database := range has {
		want[database] = keyCounts{}
	}
	for _, s := range a.shards {
		leftOut := s.leftOut.addTo(skipped)
		for database, c := range s.databases {
			want[database] = keyCounts{want[database].keys + c.keys - leftOut[database], want[database].expiring + c.expiring}
		}
	}
	for _, database := range slices.Sorted(maps.Keys(want)) {
		// A paused Redis still counts expired keys that it hides from reads.
		if c, n := want[database], has[database]; n > c.keys || n < c.keys-c.expiring {
			return 0, fmt.Errorf("database %d has %d keys on the source, but %d on the node: other clients must not write to the node during the import",
				database, c.keys, n)
		}
		total += has[database]
	}
	return total, nil
}

// finish copies functions and users, and confirms that every master is still a master and still rejects writes (invariant 6 in
// doc.go).
func (f *Follower) finish(ctx context.Context, a *attempt, o *Outcome) error {
	libraries, err := a.libraries(ctx)
	if err != nil {
		return err
	}
	if libraries != nil && f.node.libraries != nil {
		want := maps.Clone(f.node.libraries)
		maps.Copy(want, libraries)
		if err := a.shards[0].node.setLibraries(want, nil); err != nil {
			return err
		}
	}
	if err := a.each(ctx, func(s *shard) error { return s.confirm(ctx) }); err != nil {
		return err
	}
	if err := a.checkTopology(ctx); err != nil {
		return err
	}
	users, err := copyUsers(ctx, a.shards)
	maps.Copy(o.Skipped, users)
	return err
}
