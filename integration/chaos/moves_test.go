package chaos

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Like TestChaos, while partitions continuously split and merge. With more than three nodes, their replicas also move.
func TestChaosWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kind of chaos; see TestChaos")
	parallelUnlessStrict(t)
	c := newCluster(t, keptOnFailure(t), *nodes)
	c.moves = true
	chaos(t, c)
}

// keepMoving issues partition operations until the returned function is called, if r.cluster.moves is set. Otherwise it keeps all
// partitions on all nodes, so that their digests can be compared.
func (r *round) keepMoving(c workload.Conn) (stop func() error, err error) {
	if !r.cluster.moves {
		_, _ = workload.One(c, "CONFIG", "SET", "replicas", "all") // a round may begin without a quorum
		return func() error { return nil }, nil
	}
	o := r.load.Options
	o.MinPause, o.MaxPause = 10*time.Millisecond, 50*time.Millisecond
	moves, err := workload.StartMoves(o, r.placed())
	return func() error {
		found, _, orders := moves.Stop()
		r.events = append(r.events, fmt.Sprint(orders))
		if len(found) > 0 {
			return errors.New(strings.Join(found, "\n"))
		}
		for began := time.Now(); ; {
			at := r.cluster.connect(0)
			err := workload.CheckIdle(at)
			_ = at.Close()
			if err == nil && time.Since(began) > 2*time.Second || time.Since(began) > resumeIn { // the overview can be up to a second stale
				return err
			}
			if err := r.cluster.tick(); err != nil {
				return err
			}
		}
	}, err
}

// placed reports whether the nodes may hold different keys.
func (r *round) placed() bool {
	return r.cluster.spread || r.cluster.moves && len(r.cluster.members) > 3
}
