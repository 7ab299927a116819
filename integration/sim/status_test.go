package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage/vfs"
)

// reports returns a step that waits until the first node's overview has a node that matches.
func (w *world) reports(matches func(overview.Node) bool) func() error {
	return func() error {
		return w.until(2*time.Minute, func() error {
			r, err := w.overview(0)
			for _, n := range r.Nodes {
				if matches(n) {
					return nil
				}
			}
			return errors.Join(err, fmt.Errorf("no node matches: %+v", r.Nodes))
		})
	}
}

func TestNewStandbyIsNotReadyUntilItHasCaughtUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestStandbyReportsItsRoleAndItsTrouble")
	withStandby(t, nil, func(w, s *world) (all []func() error) {
		for i := range 20 {
			all = append(all, w.setting(fmt.Sprint("k", i)), sleep(5*time.Second))
		}
		return append(all,
			func() error {
				w.bucket.set(false, func(vfs.Op) { time.Sleep(100 * time.Millisecond) })
				s.members[0].start()
				return nil
			},
			s.reports(func(n overview.Node) bool { return !n.Writes.Serves() && n.Archive.Behind > 10 }),
			s.reports(func(n overview.Node) bool { return n.Writes.State == overview.WritesStandby }),
		)
	})
}

func TestNodeThatFailsDuringItsRemovalIsReported(t *testing.T) {
	inCluster(t, func(w *world) {
		w.grow(4)
		w.tune = func(c *config.Config) { c.Zone = "eu" }
	}, func(w *world) []func() error {
		return []func() error{w.placing, func() error {
			id := w.ids(2)[0]
			w.members[3].stop() // no node can take over the replica
			killed := make(chan error)
			time.AfterFunc(500*time.Millisecond, func() { killed <- w.kill(1, 2) })
			_, _ = w.ask(0, "MILLRACE", "REMOVE", id) // replies only when the node has left
			return <-killed
		}, w.reports(func(n overview.Node) bool { return n.State == "down" && n.Leaving && n.Zone == "eu" })}
	})
}
