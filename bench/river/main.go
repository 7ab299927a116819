//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/millrace-io/millrace/bench/workload"
)

func main() {
	workload.Main(func(w *workload.Workload, name string) workload.Func {
		return w.OfLibrary(strings.TrimPrefix(name, "river/"), open)
	})
}

// args is a job.
type args struct{ workload.Task }

// Kind implements river.JobArgs.
func (args) Kind() string { return "job" }

// worker retries after the backoff of all libraries.
type worker struct {
	river.WorkerDefaults[args]
	handle func(workload.Task) error
}

// Work implements river.Worker.
func (w *worker) Work(_ context.Context, job *river.Job[args]) error { return w.handle(job.Args.Task) }

// NextRetry implements river.Worker.
func (*worker) NextRetry(*river.Job[args]) time.Time { return time.Now().Add(workload.Backoff) }

type library struct {
	pool   *pgxpool.Pool
	client *river.Client[pgx.Tx] // only inserts
	queue  string
}

// open has a connection for each caller, so that their commits share syncs.
func open(addr, queue string) (workload.Library, error) {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, "postgres://bench@"+addr+"/postgres?sslmode=disable&pool_max_conns=50")
	if err != nil {
		return nil, err
	}
	var synced bool
	err = pool.QueryRow(ctx, `SELECT current_setting('fsync') = 'on' AND current_setting('synchronous_commit') = 'on'`).Scan(&synced)
	if err != nil || !synced {
		return nil, cmp.Or(err, errors.New("the database does not sync each commit"))
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return nil, fmt.Errorf("create the tables: %w", err)
	}
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{})
	return library{pool, client, queue}, err
}

// Add implements workload.Library.
func (l library) Add(ctx context.Context, t workload.Task) error {
	_, err := l.client.Insert(ctx, args{t}, &river.InsertOpts{Queue: l.queue})
	return err
}

// Work implements workload.Library. With the default FetchCooldown of 100 ms, each handler could run
// only ten jobs a second.
func (l library) Work(ctx context.Context, concurrency int, handle func(workload.Task) error) error {
	workers := river.NewWorkers()
	river.AddWorker(workers, &worker{handle: handle})
	client, err := river.NewClient(riverpgxv5.New(l.pool), &river.Config{
		Queues:        map[string]river.QueueConfig{l.queue: {MaxWorkers: concurrency}},
		Workers:       workers,
		FetchCooldown: river.FetchCooldownMin,
		Logger:        slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	running := context.WithoutCancel(ctx)
	if err := client.Start(running); err != nil {
		return err
	}
	<-ctx.Done()
	return client.Stop(running)
}

// Counts implements workload.Library.
func (l library) Counts(ctx context.Context) (added, succeeded int, err error) {
	const count = `SELECT count(*), count(*) FILTER (WHERE state = 'completed') FROM river_job WHERE queue = $1`
	err = l.pool.QueryRow(ctx, count, l.queue).Scan(&added, &succeeded)
	return added, succeeded, err
}

// Close implements workload.Library.
func (l library) Close() error {
	l.pool.Close()
	return nil
}
