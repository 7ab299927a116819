package loadtest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/loadgen"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/syncx"
)

const group = "bench"

// Options describe the load.
type Options struct {
	Producers, Consumers int
	Pipeline             int // entries that a producer sends together
	Size                 int // of an entry's value; at least MinSize
	Rate                 int // entries per second of all producers; 0 for full speed
	Duration             time.Duration
	Shards               int // 0 for a plain stream
	// Progress is called a few times per second.
	Progress func(text string)
}

type run struct {
	Options
	server *client.Server
	stream string
	value  []byte // the part after the stamp is the same in all entries
	ledger *ledger
	began  time.Time

	produced, consumed *meter
	producersDone      atomic.Bool
}

// Run generates load until the duration has passed or ctx is done. It returns a report if the entries
// could be checked, and an error if anything has failed.
func Run(ctx context.Context, s *client.Session, o Options) (report *Report, err error) {
	r := &run{Options: o, server: s.Server, stream: "millrace-bench:" + rand.Text()[:12], ledger: newLedger(o.Producers)}
	r.value, r.produced, r.consumed = make([]byte, o.Size), newMeter(), newMeter()
	_, _ = rand.Read(r.value) // it never fails
	// The key does not exist, so this only checks that it can be verified and removed.
	_, err = s.Newest(ctx, r.stream)
	if err := cmp.Or(err, s.Do(ctx, "DEL", r.stream).Err()); err != nil {
		return nil, fmt.Errorf("stream %s: %w", r.stream, err)
	}
	lasting := context.WithoutCancel(ctx)
	defer func() {
		ctx, cancel := context.WithTimeout(lasting, 15*time.Second)
		defer cancel()
		if failed := s.Do(ctx, "DEL", r.stream).Err(); failed != nil {
			err = errors.Join(err, fmt.Errorf("(delete the key %s yourself: %w)", r.stream, failed))
		}
	}()
	if o.Shards != 0 {
		err = s.XQ(ctx).CreateTopic(r.stream, o.Shards, "producer")
	}
	if err := cmp.Or(err, r.createGroup(ctx, s)); err != nil {
		return nil, err
	}
	report = describeServer(ctx, s)
	s.Server.Notify(fmt.Sprintf("Writing to %s for %v.", r.stream, o.Duration))
	failed := r.generate(ctx)
	o.Progress("Checking every entry")
	if err := r.verify(lasting, s); err != nil {
		return nil, fmt.Errorf("the entries could not be checked: %w", err)
	}
	report.Produce, report.Consume = r.produced.result(&o), r.consumed.result(&o)
	report.TargetRate, report.LongestPause = o.Rate, r.produced.longestWait().Seconds()*1000
	report.Check = r.ledger.result(o.Consumers > 0 && failed == nil && ctx.Err() == nil)
	if c := report.Check; c.Lost+c.Duplicated+c.Reordered+c.Undelivered > 0 {
		return report, errors.New("the server has lost, duplicated, reordered or skipped entries")
	}
	return report, failed
}

func (r *run) createGroup(ctx context.Context, s *client.Session) error {
	err := s.Do(ctx, "XGROUP", "CREATE", r.stream, group, 0, "MKSTREAM").Err()
	if errcode.Is(err, errcode.BusyGroup) {
		return nil
	}
	return err
}

// generate runs the clients, until the first error.
func (r *run) generate(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	var progress, consumers sync.WaitGroup
	defer progress.Wait()
	defer stop(nil)
	r.began = time.Now()
	progress.Go(func() {
		for syncx.Sleep(ctx, 250*time.Millisecond) {
			r.Progress(fmt.Sprintf("%.0f s: %s produced, %s consumed", time.Since(r.began).Seconds(), r.produced.total(), r.consumed.total()))
		}
	})
	clients := func(n int, run func(context.Context, *client.Session, int) error) error {
		_, err := loadgen.Concurrently(n, func(i int) error {
			s := r.server.Session()
			defer s.Close()
			err := run(ctx, s, i)
			if err == nil || ctx.Err() != nil {
				return nil
			}
			stop(err)
			return err
		})
		return err
	}
	var consumerErr error
	consumers.Go(func() { consumerErr = clients(r.Consumers, r.consume) })
	err := clients(r.Producers, r.produce)
	r.producersDone.Store(true)
	consumers.Wait()
	return cmp.Or(err, consumerErr)
}

func (r *run) verify(ctx context.Context, s *client.Session) error {
	s.Do(ctx, "XGROUP", "DESTROY", r.stream, group) // after a write, even local reads are current
	for page, err := range s.Pages(ctx, client.Whole(r.stream)) {
		if err != nil {
			return err
		}
		r.ledger.record(stored, r.stampsOf(page))
	}
	return nil
}

// stampsOf omits damaged entries.
func (r *run) stampsOf(entries []client.Entry) []stamp {
	stamps := make([]stamp, 0, len(entries))
	for _, e := range entries {
		if value, _ := filter.Value(e.Fields, "data"); len(value) == r.Size && bytes.HasSuffix(value, r.value[MinSize:]) {
			stamps = append(stamps, stampOf(value))
		}
	}
	return stamps
}
