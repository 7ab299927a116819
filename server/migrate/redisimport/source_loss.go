package redisimport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// errLost is returned when a Redis has restarted without its data. The node may then have the only copy.
var errLost = errors.New("the source has lost most of its keys")

// resetNode empties the node for another attempt, unless a master has lost its data.
func (f *Follower) resetNode(ctx context.Context) error {
	for _, m := range f.topology.masters {
		if err := f.checkLoss(ctx, m); err != nil {
			return err
		}
	}
	return f.node.reset()
}

func (f *Follower) checkLoss(ctx context.Context, m *master) error {
	var about info
	err := m.with(func(c *client) (err error) {
		about, err = infoOf(c.do(ctx, "INFO"))
		return err
	})
	if err != nil || f.topology.deployment != standalone && f.continuesHistory(about) {
		return err
	}
	var remaining, copied int
	for _, counts := range about.databases() {
		remaining += counts.keys
	}
	err = f.node.withLoader(func(l *Loader) error {
		sizes, err := l.sizes()
		if err != nil {
			return err
		}
		return scanKeys(l.batch, slices.Sorted(maps.Keys(sizes)), keysPerBatch, func(_ int, names []string) error {
			for _, name := range names {
				if m.owns(name) {
					copied++
				}
			}
			return nil
		})
	})
	if err == nil && 2*remaining < copied {
		return fmt.Errorf("%w: %d remain on %s, and the node may hold the only copy of the original %d", errLost, remaining, m, copied)
	}
	return err
}

// continuesHistory reports whether a server's data descends from a master of the last attempt, so
// that clients have deleted the keys that it lacks.
func (f *Follower) continuesHistory(about info) bool {
	return slices.ContainsFunc(f.current().shards, func(s *shard) bool {
		return s.replica.id == about["master_replid"] || s.replica.id == about["master_replid2"]
	})
}
