package eventstore_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

type (
	whole  struct{ Events int }
	hidden struct{ Events, unseen int }
)

// load returns the state of an aggregate, and how many events were read.
func load[S any](t *testing.T, s *eventstore.Store, snapshots string, count func(s *S)) (state S, applied int) {
	t.Helper()
	a := eventstore.Aggregate[S]{Store: s, Snapshots: snapshots, Apply: func(s *S, _ messaging.Event) error {
		applied++
		count(s)
		return nil
	}}
	state, _, err := a.Load(t.Context(), "7")
	if err != nil {
		t.Error(err)
	}
	return state, applied
}

// A snapshot avoids reading events, and is ignored when it is stale.
func TestSnapshots(t *testing.T) {
	s := &eventstore.Store{Broker: open(t, millracetest.Run(t).URL()), Topic: "orders"}
	add := func(version int64) {
		if _, err := s.Append(t.Context(), "7", version, slices.Repeat([]messaging.Event{{Type: "noted"}}, 100)...); err != nil {
			t.Fatal(err)
		}
	}
	inWhole := func(s *whole) { s.Events++ }
	inHidden := func(s *hidden) { s.Events, s.unseen = s.Events+1, s.unseen+1 }
	add(0)
	for step, want := range []int{100, 0} {
		if state, applied := load(t, s, "whole", inWhole); state.Events != 100 || applied != want {
			t.Errorf("load %d: %d events in the state, %d were read", step, state.Events, applied)
		}
		if state, _ := load(t, s, "hidden", inHidden); state.unseen != 100 {
			t.Errorf("load %d: a state with a field that JSON lacks is %+v", step, state)
		}
	}
	s.Broker.Client().Del(t.Context(), "{orders}.events.7")
	if state, _ := load(t, s, "whole", inWhole); state.Events != 0 {
		t.Errorf("the aggregate is deleted, but has %d events", state.Events)
	}
	add(0)
	add(100)
	if state, applied := load(t, s, "whole", inWhole); state.Events != 200 || applied != 200 {
		t.Errorf("the aggregate is a new one: %d events in the state, %d were read", state.Events, applied)
	}
	if err := s.Expire(t.Context(), "7", 0); err != nil {
		t.Error(err)
	}
	if keys := s.Broker.Client().Keys(t.Context(), "*").Val(); len(keys) != 1 {
		t.Errorf("keys %v are left, want the topic only", keys)
	}
}

func TestSnapshotExpiresWithItsEvents(t *testing.T) {
	t.Parallel()
	server, ctx := millracetest.Run(t), t.Context()
	s := &eventstore.Store{Broker: open(t, server.URL()), Topic: "orders"}
	add := func() {
		must.Get(s.Append(ctx, "7", 0, slices.Repeat([]messaging.Event{{ID: "reused", Type: "noted"}}, 100)...))(t)
	}
	count := func(s *whole) { s.Events++ }
	add()
	must.OK(t, s.Expire(ctx, "7", time.Hour))
	load(t, s, "whole", count)
	stored := must.Get(s.Broker.Client().HGet(ctx, "{orders}.snapshots.7", "whole").Result())(t)
	server.Advance(2 * time.Hour)
	if n := s.Broker.Client().Exists(ctx, "{orders}.snapshots.7").Val(); n != 0 {
		t.Error("the snapshot has outlived its events")
	}

	// Version 0.8.0 has left such snapshots behind.
	must.OK(t, s.Broker.Client().HSet(ctx, "{orders}.snapshots.7", "whole", stored).Err())
	add()
	if _, applied := load(t, s, "whole", count); applied != 100 {
		t.Errorf("a new aggregate was built from %d of its 100 events", applied)
	}
}

func TestStoredSnapshotsAreRead(t *testing.T) {
	t.Parallel()
	s := &eventstore.Store{Broker: open(t, millracetest.Run(t).URL()), Topic: "orders"}
	must.Get(s.Append(t.Context(), "7", 0, slices.Repeat([]messaging.Event{{ID: "e", Type: "noted", Time: time.Unix(1, 2)}}, 100)...))(t)
	for version, want := range map[string]int{"1": 100, "2": 0} { // the first lacks the time, and so is rebuilt
		stored := must.Get(os.ReadFile("testdata/snapshot-" + version + ".golden"))(t)
		must.OK(t, s.Broker.Client().HSet(t.Context(), "{orders}.snapshots.7", "whole", stored).Err())
		if state, applied := load(t, s, "whole", func(s *whole) { s.Events++ }); state.Events != 100 || applied != want {
			t.Errorf("format %s: %d events in the state, %d were read", version, state.Events, applied)
		}
	}
}
