package integration

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestAPIConsumeCountsAttempts(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	// queue creates a work queue with two attempts for each job, and returns a worker's first request.
	queue := func(t *testing.T, name string, jobs int) *api.ConsumeRequest {
		for i := range jobs {
			mustDo(t, c, "XADD", name, i+1, "f", "v")
		}
		mustDo(t, c, "XGROUP", "CREATE", name, "g", "0")
		mustDo(t, c, "XQ.SET", name, "GROUP", "g", "ACKWAIT", 3_600_000, "DEADLETTER", 2, name+":dead")
		return &api.ConsumeRequest{Stream: name, Group: "g", MaxPending: 1, FailOnDisconnect: true}
	}
	receive := func(t *testing.T, call api.Groups_ConsumeClient, id string, attempt int) {
		t.Helper()
		if d := got(call.Recv())(t).Deliveries; len(d) != 1 || d[0].Id != id || d[0].Deliveries != int64(attempt) {
			t.Fatalf("got %v, want attempt %d of %s", d, attempt, id)
		}
	}
	check := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	t.Run("a job that crashes its workers becomes a dead letter", func(t *testing.T) {
		first := queue(t, "{crash}", 1)
		for attempt := range 2 {
			conn := grpcTo(t, p.console())
			receive(t, begin(t, conn, first), "1-0", attempt+1)
			check(t, conn.Close())
		}
		waittest.Until(t, "the job is a dead letter", func() bool {
			dead := got(c.XRange(t.Context(), "{crash}:dead", "-", "+").Result())(t)
			return strings.Contains(fmt.Sprint(dead), "the worker disconnected")
		})
	})
	t.Run("a worker continues after more dead letters than max_pending", func(t *testing.T) {
		call := begin(t, grpcTo(t, p.console()), queue(t, "{fail}", 3))
		for range 3 * 2 {
			check(t, call.Send(&api.ConsumeRequest{Fail: idsOf(got(call.Recv())(t))}))
		}
		waittest.Until(t, "all jobs are dead letters", func() bool { return got(c.XLen(t.Context(), "{fail}:dead").Result())(t) == 3 })
	})
	t.Run("a graceful stop returns a redelivered job with all its attempts", func(t *testing.T) {
		first, conn := queue(t, "{stop}", 1), grpcTo(t, p.console())
		first.Consumer, first.MaxPending = "ann", 2 // a blocked read receives the job as soon as it is released
		for range 50 {
			call := begin(t, conn, first)
			receive(t, call, "1-0", 1)
			check(t, call.Send(&api.ConsumeRequest{Release: []string{"1-0"}}))
			receive(t, call, "1-0", 1)
			check(t, call.CloseSend())
			if err := ended(call); !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			if n := got(c.XPending(t.Context(), "{stop}", "g").Result())(t).Consumers["ann"]; n != 0 {
				t.Fatal("the job was not released")
			}
		}
	})
}
