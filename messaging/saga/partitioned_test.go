package saga_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

// Every second saga fails at its last step. The server has several partitions, and loses power.
func TestSagasRunOnAPartitionedStore(t *testing.T) {
	t.Parallel()
	const count = 16
	server := millracetest.RunPartitioned(t, 4)
	failing := acts{}
	for i := 1; i < count; i += 2 {
		failing["do trips/"+strconv.Itoa(i)+"/b"] = refuse
	}
	service := newService(failing)
	g := trips(open(t, server.URL()), "trips", service.steps("a", "b"))
	g.Store.Partitions = 4
	g.Worker.Lease = time.Second
	startWorker(t.Context(), t, g)
	startWorker(t.Context(), t, g)
	for i := range count {
		start(t, g, strconv.Itoa(i))
	}
	server.Crash()

	var booked []string
	used := map[string]bool{}
	for i := range count {
		id, want := strconv.Itoa(i), saga.Undone
		used[g.Store.TopicOf(id)] = true
		if i%2 == 0 {
			want = saga.Done
			booked = append(booked, "trips/"+id+"/a", "trips/"+id+"/b")
		}
		await(t, g, id, saga.Done, saga.Undone, saga.Stuck)
		if status, _, err := g.Status(t.Context(), id); status != want {
			t.Errorf("saga %s is %s, want %s: %v", id, status, want, err)
		}
	}
	slices.Sort(booked)
	if got := service.books(); !slices.Equal(got, booked) {
		t.Errorf("bookings %q, want %q", got, booked)
	}
	if len(used) != 4 {
		t.Errorf("the sagas used the topics %v, want 4", used)
	}
}

func TestStuckSagaOfAPartitionIsRedrivenAndExpires(t *testing.T) {
	t.Parallel()
	server := millracetest.RunPartitioned(t, 4)
	b := open(t, server.URL())
	refuseOnce := func(ctx context.Context, n int) error {
		if n == 1 {
			return refuse(ctx, n)
		}
		return nil
	}
	g := trips(b, "trips", newService(acts{"do a": refuse, "undo a": refuseOnce}).steps("a"))
	g.Store.Partitions, g.Keep = 4, time.Hour
	startWorker(t.Context(), t, g)
	start(t, g, "7")
	topic := g.Store.TopicOf("7")
	next(t, b, topic+".dead", "0")
	if moved, err := messaging.Redrive(t.Context(), b, topic, saga.Group); moved != 1 {
		t.Fatalf("%d dead letters were redriven: %v", moved, err)
	}
	await(t, g, "7", saga.Undone)
	waittest.Until(t, "the saga has a TTL", func() bool { return b.Client().TTL(t.Context(), topic+".events.7").Val() > 0 })
	server.Advance(2 * time.Hour)
	status, _, err := g.Status(t.Context(), "7")
	must.OK(t, err)
	if status != "" {
		t.Errorf("after Keep, the saga is %s", status)
	}
}

func TestAnotherLayoutIsRejectedAtTheStart(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	for _, row := range []struct{ own, other int }{{0, 4}, {4, 0}, {2, 4}} {
		g := trips(b, "trips"+strconv.Itoa(row.own), newService(nil).steps("a"))
		g.Store.Partitions = row.own
		start(t, g, "7")
		g.Store.Partitions = row.other
		_, _, statusErr := g.Status(t.Context(), "7")
		for method, err := range map[string]error{"Status": statusErr, "Start": g.Start(t.Context(), "8", trip{}), "Run": g.Run(t.Context())} {
			if !errors.Is(err, eventstore.ErrLayout) {
				t.Errorf("%+v: %s returned %v", row, method, err)
			}
		}
	}
}
