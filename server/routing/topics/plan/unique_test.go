package plan_test

import (
	"errors"
	"iter"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

const copyShards = 4

// sender is a plan.Copies that yields before each access to a shard.
type sender struct {
	has    map[int]bool
	own    int
	yield  func(struct{}) bool
	cancel error // returned by Cancel in place of its effect
}

func (s *sender) Find() (found []int, err error) {
	for shard := range copyShards {
		s.yield(struct{}{})
		if s.has[shard] {
			found = append(found, shard)
		}
	}
	return found, nil
}

func (s *sender) Add() error {
	s.yield(struct{}{})
	s.has[s.own] = true
	return nil
}

func (s *sender) Cancel(shards []int) error {
	for _, shard := range shards {
		s.yield(struct{}{})
		if s.cancel != nil {
			return s.cancel
		}
		delete(s.has, shard)
	}
	return nil
}

func (s *sender) send() error {
	before, _ := s.Find()
	_ = s.Add()
	_, err := plan.KeepOne(s, slices.DeleteFunc(before, func(shard int) bool { return shard == s.own }))
	return err
}

func TestConcurrentSendersLeaveOneSchedule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shard := rapid.IntRange(0, copyShards-1)
		has := rapid.MapOf(shard, rapid.Just(true)).Draw(t, "old")
		var running []func() (struct{}, bool)
		for _, own := range rapid.SliceOfN(shard, 1, 4).Draw(t, "senders") {
			step, stop := iter.Pull(func(yield func(struct{}) bool) {
				if err := (&sender{has: has, own: own, yield: yield}).send(); err != nil {
					t.Error(err)
				}
			})
			defer stop()
			running = append(running, step)
		}
		for len(running) > 0 {
			i := rapid.IntRange(0, len(running)-1).Draw(t, "next")
			if _, more := running[i](); !more {
				running = slices.Delete(running, i, i+1)
			}
		}
		if len(has) != 1 {
			t.Fatalf("the schedule is in the shards %v", has)
		}
	})
}

func TestRetryRemovesTheScheduleThatCouldNotBeCanceled(t *testing.T) {
	s := &sender{has: map[int]bool{0: true}, own: 2, yield: func(struct{}) bool { return true }, cancel: errors.New("no quorum")}
	if err := s.send(); err != s.cancel || len(s.has) != 2 {
		t.Fatal(err, s.has)
	}
	s.cancel = nil
	if err := s.send(); err != nil || !maps.Equal(s.has, map[int]bool{2: true}) {
		t.Fatal(err, s.has)
	}
}
