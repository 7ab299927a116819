package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoadedRequestDoesNotWaitForALaterSlowLoad(t *testing.T) {
	for _, pipeline := range []uint64{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			hangs := make(chan error)
			defer close(hangs)
			q := &queue{bell: newBell()}
			quick := &Request{Pipeline: pipeline, FollowsLoads: true, Load: func() error { return nil }}
			q.add([]*Request{quick, {Pipeline: pipeline, FollowsLoads: true, Load: func() error { return <-hangs }}})
			time.Sleep(time.Second)
			if got, _, _ := q.drain(nil); !slices.Equal(got, []*Request{quick}) {
				t.Errorf("pipeline %d: %v were queued", pipeline, got)
			}
		})
	}
}

func TestOnlyOtherPipelinesOvertakeALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func() error {
			time.Sleep(time.Second)
			return nil
		}
		q := &queue{bell: newBell()}
		first, second, third := &Request{Pipeline: 1, FollowsLoads: true, Load: slow}, &Request{Pipeline: 1, FollowsLoads: true, Load: slow}, &Request{Pipeline: 1, FollowsLoads: true}
		other, barrier := &Request{Pipeline: 2, FollowsLoads: true}, Barrier(Change, nil)
		q.add([]*Request{first, second})
		time.Sleep(time.Second / 2)
		q.add([]*Request{third, other, barrier})
		for i, want := range [][]*Request{{other}, {first}, {second, third, barrier}} {
			if got, _, _ := q.drain(nil); !slices.Equal(got, want) {
				t.Errorf("after %d loads: %v, want %v", i, got, want)
			}
			time.Sleep(time.Second)
		}
		if len(q.pipelines) > 0 {
			t.Errorf("left behind: %v", q.pipelines)
		}
	})
}
