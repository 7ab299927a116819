package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// roundTrips counts the round trips with XADDs. Each first calls before, if that is set.
type roundTrips struct {
	count  atomic.Int64
	before func(cmds []redis.Cmder)
}

func (*roundTrips) DialHook(next redis.DialHook) redis.DialHook { return next }

func (r *roundTrips) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		r.note([]redis.Cmder{cmd})
		return next(ctx, cmd)
	}
}

func (r *roundTrips) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		r.note(cmds)
		return next(ctx, cmds)
	}
}

func (r *roundTrips) note(cmds []redis.Cmder) {
	if len(cmds) == 0 || cmds[0].Name() != "xadd" {
		return
	}
	r.count.Add(1)
	if r.before != nil {
		r.before(cmds)
	}
}

// addAll adds n messages from as many goroutines, and returns the outcome of each.
func addAll(ctx context.Context, b *millrace.Broker, n int, message func(i int) messaging.Message) (ids []string, errs []error) {
	ids, errs = make([]string, n), make([]error, n)
	var adding sync.WaitGroup
	for i := range n {
		adding.Go(func() { ids[i], errs[i] = b.AddJob(ctx, message(i)) })
	}
	adding.Wait()
	return ids, errs
}

func TestConcurrentAddsShareRoundTrips(t *testing.T) {
	t.Parallel()
	url := millracetest.RunPartitioned(t, 2).URL()
	for _, shards := range []int{0, 4} {
		b, topic, trips := mustOpen(t, url), fmt.Sprint("jobs", shards), &roundTrips{}
		b.Shards = shards
		b.Client().AddHook(trips)
		must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: topic}))
		const n = 400
		var started sync.WaitGroup
		started.Add(n)
		trips.before = func([]redis.Cmder) { started.Wait() }
		ids, errs := addAll(t.Context(), b, n, func(i int) messaging.Message {
			defer started.Done()
			return messaging.Message{Topic: topic, ID: fmt.Sprint(i), Key: fmt.Sprint(i)}
		})
		must.OK(t, errors.Join(errs...))
		for i, id := range ids {
			if entries := b.Client().XRange(t.Context(), topic, id, id).Val(); len(entries) != 1 || entries[0].Values["id"] != fmt.Sprint(i) {
				t.Fatalf("%d shards: caller %d got the ID of %v", shards, i, entries)
			}
		}
		if got := trips.count.Load(); got > n/2 {
			t.Errorf("%d shards: %d concurrent adds took %d round trips", shards, n, got-1)
		}
	}
}

func TestSharedAddsSucceedOrFailAlone(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	must.OK(t, b.Client().ConfigSet(t.Context(), "proto-max-bulk-len", "1mb").Err())
	must.OK(t, b.Configure(t.Context(), "jobs", millrace.TopicSettings{Refuse: 100}))
	const oversized = 20
	ids, errs := addAll(t.Context(), b, 200, func(i int) messaging.Message {
		m := messaging.Message{Topic: "jobs", ID: fmt.Sprint(i)}
		if i == oversized {
			m.Value = make([]byte, 2<<20)
		}
		return m
	})
	stored := 0
	for i, err := range errs {
		switch {
		case i == oversized && messaging.Classify(err) == messaging.Hopeless:
		case i != oversized && errcode.Is(err, errcode.Full):
		case err == nil && len(b.Client().XRange(t.Context(), "jobs", ids[i], ids[i]).Val()) == 1:
			stored++
		default:
			t.Errorf("caller %d: %q, %v", i, ids[i], err)
		}
	}
	if stored != 100 {
		t.Errorf("%d adds have succeeded, want 100", stored)
	}
}

func TestCancelledAddDoesNotAffectItsPipeline(t *testing.T) {
	t.Parallel()
	b, trips := mustOpen(t, millracetest.Run(t).URL()), &roundTrips{}
	b.Client().AddHook(trips)
	must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "jobs"}))
	const n = 200
	var cancels sync.Map
	var started sync.WaitGroup
	started.Add(n)
	// The first caller of each pipeline gives up, and overwrites its buffer before the pipeline is written.
	trips.before = func(cmds []redis.Cmder) {
		started.Wait()
		if giveUp, _ := cancels.Load(cmds[0].Args()[4]); len(cmds) > 1 {
			giveUp.(func())()
		}
	}
	var adding sync.WaitGroup
	var cancelled atomic.Int64
	for i := range n {
		ctx, cancel := context.WithCancel(t.Context())
		returned := make(chan struct{})
		m := messaging.Message{Topic: "jobs", ID: fmt.Sprint(i), Value: []byte("intact")}
		cancels.Store(m.ID, func() {
			cancel()
			<-returned
		})
		adding.Go(func() {
			defer close(returned)
			defer clear(m.Value)
			started.Done()
			if err := b.Publish(ctx, m); err != nil && ctx.Err() == nil {
				t.Errorf("caller %d: %v", i, err)
			} else if err != nil {
				cancelled.Add(1)
			}
		})
	}
	adding.Wait()
	waittest.Until(t, "all adds are stored", func() bool { return b.Client().XLen(t.Context(), "jobs").Val() == n+1 })
	for _, e := range b.Client().XRange(t.Context(), "jobs", "-", "+").Val()[1:] {
		if e.Values["data"] != "intact" {
			t.Errorf("message %v has the value %q", e.Values["id"], e.Values["data"])
		}
	}
	if cancelled.Load() == 0 {
		t.Error("no add was cancelled in a pipeline")
	}
}

func TestStalledRoundTripsHoldUpNoLaterAdd(t *testing.T) {
	t.Parallel()
	b, trips := mustOpen(t, millracetest.Run(t).URL()), &roundTrips{}
	b.Client().AddHook(trips)
	must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "jobs"}))
	resume := make(chan struct{})
	var stalled atomic.Int64
	trips.before = func(cmds []redis.Cmder) {
		if cmds[0].Args()[4] == "stalls" {
			stalled.Add(1)
			<-resume
		}
	}
	var adding sync.WaitGroup
	for i := range int64(3) {
		adding.Go(func() { must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "jobs", ID: "stalls"})) })
		waittest.Until(t, "the add is sent", func() bool { return stalled.Load() == i+1 })
	}
	must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "jobs", ID: "later"}))
	close(resume)
	adding.Wait()
}
