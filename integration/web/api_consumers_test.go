package web

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Consumers cancel their calls at random times, and new consumers start. Every entry is acknowledged, and no consumer has to wait for
// another consumer's ack timeout, which would count as a delivery.
func TestAPIConsumersBreak(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	conn, ctx := grpcTo(t, p.Console()), t.Context()
	entries, workers := 100**node.Cycles, 8
	streams, groups := api.NewStreamsClient(conn), api.NewGroupsClient(conn)
	must.Get(groups.Create(ctx, &api.CreateGroupRequest{Stream: "s", Group: "g"}))(t)

	var mu sync.Mutex
	acknowledged := map[string]bool{} // by a request that may not have reached the node
	working, stop := context.WithTimeout(ctx, waittest.Patience)
	defer stop()
	var workersEnd sync.WaitGroup
	for i := range workers {
		workersEnd.Go(func() {
			for rng := rand.New(rand.NewPCG(*node.Seed, uint64(i))); working.Err() == nil; {
				length := time.Millisecond << rng.IntN(10) // mostly short, but sometimes long enough to make progress on a busy machine
				work(t, working, groups, length, func(ids []string) {
					mu.Lock()
					defer mu.Unlock()
					for _, id := range ids {
						acknowledged[id] = true
					}
				})
			}
		})
	}
	var ids []string
	for range entries {
		ids = append(ids, must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: fields("f", "v")}))(t).Id)
	}
	left := func() *api.GroupInfo {
		return must.Get(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t)
	}
	waittest.Until(t, "all entries are done", func() bool { info := left(); return info.GetLag() == 0 && info.Pending == 0 })
	stop()
	workersEnd.Wait()
	for _, id := range ids {
		if !acknowledged[id] {
			t.Errorf("%s is no longer pending, but was never acknowledged", id)
		}
	}
	waittest.Until(t, "the consumers of ended calls are gone", func() bool { return left().Consumers == 0 })
}

// work consumes for a while and then cancels its call. It acknowledges half of the entries that it receives, and first passes their
// IDs to done.
func work(t *testing.T, ctx context.Context, groups api.GroupsClient, length time.Duration, done func(ids []string)) {
	ctx, breaks := context.WithTimeout(ctx, length)
	defer breaks()
	stream, err := groups.Consume(ctx)
	if err == nil {
		err = stream.Send(&api.ConsumeRequest{Stream: "s", Group: "g", MaxPending: 7})
	}
	for err == nil {
		var answer *api.ConsumeResponse
		if answer, err = stream.Recv(); err != nil {
			return
		}
		for _, d := range answer.Deliveries {
			if d.Deliveries != 1 {
				t.Errorf("%s was not given back: this is delivery %d", d.Id, d.Deliveries)
			}
		}
		if ids := idsOf(answer); len(ids) > 0 {
			ids = ids[:(len(ids)+1)/2]
			done(ids)
			err = stream.Send(&api.ConsumeRequest{Acknowledge: ids})
		}
	}
}
