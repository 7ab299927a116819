package workers

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// goDriverArgument, as the first one, makes the test binary the driver of the Go library.
const goDriverArgument = "go-driver"

func runGoDriver(mode, encoded string) error {
	var s settings
	if err := json.Unmarshal([]byte(encoded), &s); err != nil {
		return err
	}
	b, err := openBroker(s)
	if err != nil {
		return err
	}
	defer b.Close()
	switch {
	case mode == "work" && s.Typed:
		return runUntilSignal(typedWorker(b, s).Run)
	case mode == "work":
		return workInGo(b, s)
	case s.Typed:
		return answerRequests(typedProducer{typedQueue(b, s)}.call)
	}
	p := goProducer{
		Queue:    messaging.Queue{Broker: b, Topic: s.Stream, Group: s.Group, Timeout: millis(s.AddTimeoutMs)},
		producer: &messaging.Producer{Broker: b, Timeout: millis(s.AddTimeoutMs)},
	}
	return answerRequests(p.call)
}

func answerRequests(call func(context.Context, request) (any, error)) error {
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var r request
		if err := in.Decode(&r); err != nil {
			return err
		}
		switch result, err := call(context.Background(), r); {
		case errors.Is(err, messaging.ErrUnconfirmed):
			fmt.Println("UNKNOWN")
		case errors.Is(err, messaging.ErrUnknownWorkflow):
			fmt.Println("OK !unknown-workflow")
		case errors.Is(err, messaging.ErrWorkflowCancelled):
			fmt.Println("OK !workflow-cancelled")
		case err != nil:
			fmt.Println("ERROR", err)
		default:
			fmt.Println("OK", result)
		}
	}
	return nil
}

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func openBroker(s settings) (*millrace.Broker, error) {
	if s.Sentinel != nil {
		return millrace.New(redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: s.Sentinel.Name, SentinelAddrs: s.Sentinel.Addresses, SentinelPassword: s.Sentinel.Password,
			MaxRetries: -1, ReadTimeout: time.Second, DialerRetryTimeout: 20 * time.Millisecond, // as in the manual
		})), nil
	}
	if s.CA == "" {
		return millrace.Open(s.URL)
	}
	o, err := redis.ParseURL(s.URL)
	if err != nil {
		return nil, err
	}
	pem, err := os.ReadFile(s.CA)
	o.MaxRetries, o.TLSConfig.RootCAs = -1, x509.NewCertPool()
	o.TLSConfig.RootCAs.AppendCertsFromPEM(pem)
	return millrace.New(redis.NewClient(o)), err
}

func workInGo(b *millrace.Broker, s settings) error {
	c := messaging.Consumer{
		Broker: b, Topics: []string{s.Stream}, Group: s.Group, Handler: messaging.JSON(handleInGo),
		Concurrency: max(s.Concurrency, 1), Lease: millis(s.AckWaitMs), Drain: millis(s.DrainMs),
		History: millis(s.HistoryMs), Timeout: millis(s.TimeoutMs), Logger: slog.Default(),
		Retry: messaging.Retry{Attempts: cmp.Or(s.MaxAttempts, -1)},
		Rules: messaging.Rules{Batch: s.Batch, Exclusive: s.Exclusive, ReplaceFilter: s.ReplaceFilter},
	}
	switch s.Filter {
	case "":
		c.Rules.KeepFilter = true
	case "unset":
		c.Rules.Unset = []string{"FILTER"}
	default:
		c.Rules.Filter = map[string][]string{"customer": {s.Filter}}
	}
	if s.BackoffMs != nil {
		c.Retry.Min, c.Retry.Max = millis(s.BackoffMs[0]), millis(s.BackoffMs[1])
	}
	return runUntilSignal(c.Run)
}

func runUntilSignal(run func(context.Context) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	fmt.Println("READY")
	if err := run(ctx); err != nil && !errors.Is(err, messaging.ErrDrain) {
		return err
	}
	fmt.Println("CLOSED")
	return nil
}

type goJob struct {
	N, Do, File, Text string
	Ms, Times         int `json:",string"`
}

func handleInGo(ctx context.Context, m messaging.Message, j goJob) error {
	id := messaging.JobID(ctx)
	fmt.Println("START", id, m.Attempt, j.N)
	err := j.run(ctx, m.Attempt)
	switch {
	case err == nil:
		fmt.Println("END", id)
	case ctx.Err() != nil:
		fmt.Println("CANCELLED", id)
	}
	return err
}

func (j goJob) run(ctx context.Context, attempt int) error {
	if j.Do == "sleep" || j.Do == "crash" {
		time.Sleep(millis(j.Ms))
	}
	boom := errors.New("boom")
	switch j.Do {
	case "fail", "fail-once":
		if j.Do == "fail" || attempt == 1 {
			return boom
		}
	case "retry-after":
		if attempt == 1 {
			return messaging.RetryAfter(boom, millis(j.Ms))
		}
	case "permanent":
		return messaging.Permanent(boom)
	case "odd-error":
		return (*os.PathError)(nil)
	case "cause":
		return fmt.Errorf("boom: %w", errors.New("root cause"))
	case "result":
		messaging.SetResult(ctx, []byte(strings.Repeat(j.Text, max(j.Times, 1))))
	case "progress":
		return errors.Join(messaging.SetProgress(ctx, "half"), j.wait(ctx))
	case "wait":
		return j.wait(ctx)
	case "stubborn":
		return j.wait(context.WithoutCancel(ctx))
	case "crash":
		self, _ := os.FindProcess(os.Getpid()) // it exists
		return errors.Join(self.Kill(), j.wait(ctx))
	}
	return nil
}

func (j goJob) wait(ctx context.Context) error {
	for ctx.Err() == nil {
		if _, err := os.Stat(j.File); err == nil {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return ctx.Err()
}

type goProducer struct {
	messaging.Queue
	producer *messaging.Producer
}

func (p goProducer) call(ctx context.Context, r request) (any, error) {
	switch r.Op {
	case "job":
		status, err := p.Job(ctx, r.ID)
		if status.ResultDropped {
			return status.State + ", result dropped", err
		}
		return status.State, err
	case "results":
		return p.countFailedWaits(ctx, r.Count), nil
	case "result":
		result, err := p.Result(ctx, r.ID)
		if end := describeEnd(err); end != "" {
			return end, nil
		}
		return string(result), err
	case "abort":
		return p.Abort(ctx, r.ID)
	case "counts":
		c, err := p.Counts(ctx)
		return fmt.Sprint(c.Waiting, c.Running, c.Scheduled), err
	case "many":
		return p.addMany(ctx, r.Count)
	case "burst":
		return p.burst(ctx, r.Count), nil
	}
	m := p.message(r.Fields)
	when := messaging.Timing{Cron: r.Cron, Zone: r.TimeZone, Every: millis(r.EveryMs)}
	if r.DelayMs != 0 {
		when.At = time.Now().Add(millis(r.DelayMs))
	}
	if when == (messaging.Timing{}) {
		m.ID = r.ID
		return p.Add(ctx, m)
	}
	name := cmp.Or(r.ID, rand.Text())
	return name, p.producer.Schedule(ctx, name, when, m)
}

// describeEnd returns what a driver prints for a job without a result, or nothing for another error.
func describeEnd(err error) string {
	failed, hasFailed := errors.AsType[*messaging.JobError](err)
	switch {
	case errors.Is(err, messaging.ErrResultDropped):
		return "!dropped"
	case errors.Is(err, messaging.ErrNoHistory):
		return "!no history"
	case errors.Is(err, messaging.ErrJobUnknown):
		return "!unknown"
	case hasFailed && failed.Job.State != messaging.JobUnknown:
		return "!" + string(failed.Job.State)
	}
	return ""
}

// message has the fields in its value for the handler, and in its headers for the server.
func (p goProducer) message(fields map[string]any) messaging.Message {
	m := messaging.Message{Topic: p.Topic, Headers: map[string]string{}}
	for name, value := range fields {
		m.Headers[name] = fmt.Sprint(value)
	}
	m.Value, _ = json.Marshal(m.Headers) // encoding strings never fails
	return m
}

func (p goProducer) numbered(i int) messaging.Message {
	return p.message(map[string]any{"n": i, "customer": "c"})
}

func (p goProducer) addMany(ctx context.Context, n int) (added int, err error) {
	batches := messaging.BatchProducer{Producer: p.producer}
	for i := 0; i < n && err == nil; i++ {
		err = batches.Send(ctx, p.numbered(i), func(err error) {
			if err == nil {
				added++
			}
		})
	}
	err = errors.Join(err, batches.Flush(ctx))
	return added, err
}

func (p goProducer) burst(ctx context.Context, n int) string {
	var added, unknown, failed atomic.Int64
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() {
			switch _, err := p.Add(ctx, p.numbered(i)); {
			case err == nil:
				added.Add(1)
			case errors.Is(err, messaging.ErrUnconfirmed):
				unknown.Add(1)
			default:
				failed.Add(1)
			}
		})
	}
	calls.Wait()
	return fmt.Sprint(added.Load(), unknown.Load(), failed.Load())
}

func (p goProducer) countFailedWaits(ctx context.Context, n int) int64 {
	var failed atomic.Int64
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() {
			_, err := p.Result(ctx, fmt.Sprint(i))
			if _, is := errors.AsType[*messaging.JobError](err); is {
				failed.Add(1)
			}
		})
	}
	calls.Wait()
	return failed.Load()
}
