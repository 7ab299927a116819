package programs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"sync"
	"testing"
	"time"

	"github.com/adjust/rmq/v5"
	"github.com/hibiken/asynq"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// jobs records which jobs have completed.
type jobs struct {
	mu   sync.Mutex
	done map[string]bool
}

func (j *jobs) do(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.done[name] = true
}

func (j *jobs) len() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.done)
}

// wait waits until n jobs have completed.
func (j *jobs) wait(t *testing.T, n int) {
	t.Helper()
	deadline := time.Now().Add(waittest.Patience)
	for j.len() < n {
		if time.Now().After(deadline) {
			t.Fatalf("%d of %d jobs were done", j.len(), n)
		}
		time.Sleep(time.Millisecond)
	}
}

// Tests delayed, retried and unique jobs with asynq.
func TestAsynq(t *testing.T) {
	s := millracetest.Run(t)
	redis := asynq.RedisClientOpt{Addr: s.Addr}
	client := asynq.NewClient(redis)
	t.Cleanup(func() { client.Close() })
	add := func(name string, options ...asynq.Option) error {
		_, err := client.Enqueue(asynq.NewTask(name, nil), options...)
		return err
	}
	for i := range 20 {
		if err := add(fmt.Sprint("job ", i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(add("delayed", asynq.ProcessIn(time.Second)), add("retry"), add("unique", asynq.Unique(time.Hour))); err != nil {
		t.Fatal(err)
	}
	if err := add("unique", asynq.Unique(time.Hour)); !errors.Is(err, asynq.ErrDuplicateTask) {
		t.Fatal("the second unique task: ", err)
	}
	inspector := asynq.NewInspector(redis)
	t.Cleanup(func() { inspector.Close() })
	if info, err := inspector.GetQueueInfo("default"); err != nil || info.Pending != 22 || info.Scheduled != 1 || info.MemoryUsage < 1000 {
		t.Fatalf("queue %+v, %v", info, err)
	}
	s.Crash()

	done := jobs{done: map[string]bool{}}
	failed := false
	worker := asynq.NewServer(redis, asynq.Config{
		Concurrency: 1, LogLevel: asynq.FatalLevel, DelayedTaskCheckInterval: 100 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	if err := worker.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		if task.Type() == "retry" && !failed {
			failed = true
			return errors.New("not yet")
		}
		done.do(task.Type())
		return nil
	})); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(worker.Shutdown)
	done.wait(t, 23)
}

// Tests rmq jobs that a consumer rejects and returns to the queue.
func TestRmq(t *testing.T) {
	log.SetOutput(io.Discard)
	s := millracetest.Run(t)
	connection, err := rmq.OpenConnectionWithRedisClient("worker", connect(t, s), nil)
	if err != nil {
		t.Fatal(err)
	}
	queue, err := connection.OpenQueue("invoices")
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		if err := queue.Publish(fmt.Sprint("job ", i)); err != nil {
			t.Fatal(err)
		}
	}
	s.Crash()
	done := jobs{done: map[string]bool{}}
	rejected := false
	if err := queue.StartConsuming(5, 10*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	if _, err := queue.AddConsumerFunc("consumer", func(d rmq.Delivery) {
		if d.Payload() == "job 7" && !rejected {
			rejected = true
			_ = d.Reject()
			return
		}
		if d.Ack() == nil {
			done.do(d.Payload())
		}
	}); err != nil {
		t.Fatal(err)
	}
	done.wait(t, 19)
	if n, err := queue.ReturnRejected(10); n != 1 || err != nil {
		t.Fatalf("returned %d, %v", n, err)
	}
	done.wait(t, 20)
	<-connection.StopAllConsuming()
}
