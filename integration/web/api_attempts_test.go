package web

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestAPIConsumeCountsAttempts(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	// queue creates a work queue with two attempts for each job, and returns a worker's first request.
	queue := func(t *testing.T, name string, jobs int, options ...any) *api.ConsumeRequest {
		for i := range jobs {
			node.MustDo(t, c, "XADD", name, i+1, "f", "v")
		}
		node.MustDo(t, c, "XGROUP", "CREATE", name, "g", "0")
		node.MustDo(t, c, append([]any{"XQ.SET", name, "GROUP", "g", "ACKWAIT", 3_600_000, "DEADLETTER", 2, name + ":dead"}, options...)...)
		return &api.ConsumeRequest{Stream: name, Group: "g", MaxPending: 1, FailOnDisconnect: true}
	}
	receive := func(t *testing.T, call api.Groups_ConsumeClient, id string, attempt int) {
		t.Helper()
		if d := must.Get(call.Recv())(t).Deliveries; len(d) != 1 || d[0].Id != id || d[0].Deliveries != int64(attempt) {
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
			conn := grpcTo(t, p.Console())
			receive(t, begin(t, conn, first), "1-0", attempt+1)
			check(t, conn.Close())
		}
		waittest.Until(t, "the job is a dead letter", func() bool {
			dead := must.Get(c.XRange(t.Context(), "{crash}:dead", "-", "+").Result())(t)
			return strings.Contains(fmt.Sprint(dead), "the worker disconnected")
		})
	})
	for i, name := range []string{"a crash", "a failure that releases the other jobs"} {
		t.Run(name+" counts only for the first job of an ordered queue", func(t *testing.T) {
			first, conn := queue(t, fmt.Sprintf("{order%d}", i), 50, "EXCLUSIVE"), grpcTo(t, p.Console())
			first.MaxPending = 100
			call := begin(t, conn, first)
			ids := idsOf(must.Get(call.Recv())(t))
			if name == "a crash" {
				check(t, conn.Close())
				call = begin(t, grpcTo(t, p.Console()), first)
			} else {
				check(t, call.Send(&api.ConsumeRequest{Fail: ids[:1], Release: ids[1:]}))
			}
			for next := 0; next < len(ids); {
				response := must.Get(call.Recv())(t)
				for _, d := range response.Deliveries {
					if d.Id != ids[next] || (d.Deliveries == 2) != (next == 0) {
						t.Fatalf("job %d is %v", next, d)
					}
					next++
				}
				check(t, call.Send(&api.ConsumeRequest{Acknowledge: idsOf(response)}))
			}
		})
	}
	t.Run("jobs that are released with a failure arrive once", func(t *testing.T) {
		conn := grpcTo(t, p.Console())
		for round := range 20 {
			name := fmt.Sprintf("{once%d}", round)
			first := queue(t, name, 2, "EXCLUSIVE")
			node.MustDo(t, c, "XQ.ALTER", name, "GROUP", "g", "DEADLETTER", 1, name+":dead") // so the later job is due at once
			first.MaxPending = 100
			call := begin(t, conn, first)
			ids := idsOf(must.Get(call.Recv())(t))
			check(t, call.Send(&api.ConsumeRequest{Fail: ids[:1], Release: ids[1:]}))
			receive(t, call, "2-0", 1)
			check(t, call.Send(&api.ConsumeRequest{Acknowledge: ids[1:]}))
			if response := must.Get(call.Recv())(t); len(response.Deliveries) > 0 {
				t.Fatalf("round %d: the job has arrived twice", round)
			}
			check(t, call.CloseSend())
		}
	})
	t.Run("a stop that cannot release its jobs fails", func(t *testing.T) {
		node.MustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+@all", "-xq.nack")
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Basic c2hvcDpzZXNhbWU=")
		call := must.Get(api.NewGroupsClient(grpcTo(t, p.Console())).Consume(ctx))(t)
		check(t, call.Send(queue(t, "{denied}", 1)))
		receive(t, call, "1-0", 1)
		check(t, call.CloseSend())
		if err := ended(call); !strings.Contains(err.Error(), "PermissionDenied") {
			t.Errorf("the call ended with %v", err)
		}
	})
	t.Run("a stop succeeds after the queue was deleted", func(t *testing.T) {
		call := begin(t, grpcTo(t, p.Console()), queue(t, "{deleted}", 1))
		receive(t, call, "1-0", 1)
		node.MustDo(t, c, "DEL", "{deleted}")
		check(t, call.CloseSend())
		if err := ended(call); !errors.Is(err, io.EOF) {
			t.Errorf("the call ended with %v", err)
		}
	})
	t.Run("a worker continues after more dead letters than max_pending", func(t *testing.T) {
		call := begin(t, grpcTo(t, p.Console()), queue(t, "{fail}", 3))
		for range 3 * 2 {
			short := strings.TrimSuffix(idsOf(must.Get(call.Recv())(t))[0], "-0")
			check(t, call.Send(&api.ConsumeRequest{Fail: []string{short}}))
		}
		waittest.Until(t, "all jobs are dead letters", func() bool { return must.Get(c.XLen(t.Context(), "{fail}:dead").Result())(t) == 3 })
	})
	t.Run("a graceful stop returns a redelivered job with all its attempts", func(t *testing.T) {
		first, conn := queue(t, "{stop}", 1), grpcTo(t, p.Console())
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
			if n := must.Get(c.XPending(t.Context(), "{stop}", "g").Result())(t).Consumers["ann"]; n != 0 {
				t.Fatal("the job was not released")
			}
		}
	})
}
