package golden

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// Downgrade: after the current version has used a release's data directories, the release's binary opens them again and finds the same
// state.
func TestReleaseReopensItsDataDirs(t *testing.T) {
	release := releaseGiven(t)
	for _, k := range kindsOf(release) {
		t.Run(k.name, func(t *testing.T) {
			dir := t.TempDir()
			nodes := serve(t, dir, k)
			c := redis.NewClient(&redis.Options{Addr: nodes[0].Addr, MaxRetries: -1, ReadTimeout: patience})
			defer c.Close()
			fill(t, c, k, readSent(t, release))
			awaitMaintenance(t, c)
			kill(nodes)

			m := newMachine(k, dir, time.Now().Add(-time.Hour)) // use the same time as the release's binary
			present := m.start(t)
			snapshots(t, present)
			resume(t, release, present[0].Addr)
			before := digest(t, present[0].Addr)
			m.stop(t, present)
			for i, p := range serve(t, dir, k) {
				if digest(t, p.Addr) != before {
					t.Errorf("node %d: the state differs", i)
				}
			}
		})
	}
}
