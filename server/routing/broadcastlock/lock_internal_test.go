package broadcastlock

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestGoldenCall(t *testing.T) { rpctest.Golden(t, requestLease, request{7, true}, true) }

// threeNodes returns the locks of a cluster in which the calls fail for which cut returns true.
func threeNodes(cut func(from, to uint64) bool) (locks [3]*Lock) {
	for from := range uint64(3) {
		locks[from] = &Lock{turn: syncx.NewMutex(), call: func(ctx context.Context, r request) []rpc.Result[bool] {
			return syncx.Map([]uint64{0, 1, 2}, func(to uint64) (result rpc.Result[bool]) {
				if from != to {
					time.Sleep(time.Millisecond)
					if cut(from, to) {
						return rpc.Result[bool]{Err: context.DeadlineExceeded}
					}
				}
				result.Value, result.Err = locks[to].answer(ctx, mesh.Identity{Node: from}, r)
				return result
			})
		}}
	}
	return locks
}

func TestNodesTakeTurnsDespiteACutLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var holders atomic.Int32
		var nodes sync.WaitGroup
		for _, l := range threeNodes(func(from, to uint64) bool { return from+to == 1 }) {
			nodes.Go(func() {
				for i := range 50 {
					unlock, _ := l.Acquire(t.Context())
					alone := holders.Add(1) == 1
					time.Sleep(time.Millisecond + time.Duration(i/49)*2*leaseTime)
					holders.Add(-1)
					if held := unlock(); !held || !alone {
						t.Errorf("held: %t; alone: %t", held, alone)
					}
				}
			})
		}
		nodes.Wait()
	})
}

func TestIsolatedHolderLosesTheLockAndLearnsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isolated atomic.Bool
		locks := threeNodes(func(from, to uint64) bool { return isolated.Load() && from*to == 0 })
		first, err := locks[0].Acquire(t.Context())
		must.OK(t, err)
		isolated.Store(true)
		second, err := locks[1].Acquire(t.Context())
		must.OK(t, err)
		held := second()
		isolated.Store(false)
		time.Sleep(2 * renewEvery)
		if alsoHeld := first(); !held || alsoHeld {
			t.Errorf("the new holder has held it: %t; the isolated one: %t", held, alsoHeld)
		}
	})
}

func TestUnlockDoesNotWaitForASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locks := threeNodes(func(from, to uint64) bool {
			if to == 1 {
				time.Sleep(requestLease.Timeout)
			}
			return to == 1
		})
		unlock, err := locks[0].Acquire(t.Context())
		must.OK(t, err)
		time.Sleep(renewEvery + time.Millisecond)
		began := time.Now()
		if held := unlock(); !held || time.Since(began) > releaseWait {
			t.Errorf("held: %t; unlock took %s", held, time.Since(began))
		}
		time.Sleep(leaseTime) // the release ends
	})
}
