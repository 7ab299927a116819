package main

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

const (
	// window is how long the queue recognizes the ID of a row. Pass it to the broker as Remember.
	window = 24 * time.Hour

	batchSize    = 100
	pollInterval = 200 * time.Millisecond // after a batch that was not full
	errorPause   = time.Second
	sqlTimeout   = 30 * time.Second
)

// Relay moves the rows of job_outbox to a queue. Any number of relays may run at once. They take no
// locks, so one that hangs delays no other, and the queue drops the jobs that several of them add.
type Relay struct {
	DB     *sql.DB
	Queue  *jobs.Queue
	Logger *slog.Logger
}

// row is a row of job_outbox.
type row struct {
	seq              int64
	id, jobType, key string
	data             []byte
}

// Run relays jobs until ctx is done. It logs errors, and retries.
func (r *Relay) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var pause time.Duration
		n, err := r.relayBatch(ctx)
		switch {
		case err != nil && ctx.Err() == nil:
			r.Logger.Warn("relay will retry", "err", err)
			pause = errorPause
		case n < batchSize:
			pause = pollInterval
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// relayBatch adds the oldest jobs, deletes the confirmed ones, and returns how many it has read.
func (r *Relay) relayBatch(ctx context.Context) (int, error) {
	rows, err := r.read(ctx)
	if err != nil {
		return 0, fmt.Errorf("read job_outbox: %w", err)
	}
	lanes := byKey(rows)
	confirmed := make([][]int64, len(lanes))
	errs := make([]error, len(lanes))
	var wg sync.WaitGroup
	for i, lane := range lanes { // concurrent adds share round trips
		wg.Go(func() { confirmed[i], errs[i] = r.addInOrder(ctx, lane) })
	}
	wg.Wait()
	return len(rows), errors.Join(cmp.Or(errs...), r.delete(ctx, slices.Concat(confirmed...)))
}

// oldestRows has no cursor such as "seq > last": a transaction can commit after one that has a
// higher seq, and its rows would be skipped. It leaves out rejected rows, and others with their keys.
const oldestRows = `
	SELECT seq, id, type, key, data FROM job_outbox job
	WHERE NOT EXISTS (
		SELECT FROM job_outbox rejected
		WHERE rejected.retry_at > now()
		AND (rejected.seq = job.seq OR (rejected.key = job.key AND job.key <> '')))
	ORDER BY seq LIMIT $1`

func (r *Relay) read(ctx context.Context) (rows []row, err error) {
	ctx, cancel := context.WithTimeout(ctx, sqlTimeout)
	defer cancel()
	result, err := r.DB.QueryContext(ctx, oldestRows, batchSize)
	if err != nil {
		return nil, err
	}
	defer result.Close()
	for result.Next() {
		var job row
		if err := result.Scan(&job.seq, &job.id, &job.jobType, &job.key, &job.data); err != nil {
			return nil, err
		}
		rows = append(rows, job)
	}
	return rows, result.Err()
}

// byKey groups the rows that must be added in order. A row without a key is a group of its own.
func byKey(rows []row) (lanes [][]row) {
	laneOf := map[string]int{}
	for _, job := range rows {
		i, found := laneOf[job.key]
		if !found || job.key == "" {
			i = len(lanes)
			laneOf[job.key] = i
			lanes = append(lanes, nil)
		}
		lanes[i] = append(lanes[i], job)
	}
	return lanes
}

// addInOrder adds jobs up to the first error, and returns the seq of those that are confirmed.
func (r *Relay) addInOrder(ctx context.Context, lane []row) (confirmed []int64, err error) {
	for _, job := range lane {
		t := jobs.Type[json.RawMessage, jobs.None]{Name: job.jobType}
		_, err := t.Add(ctx, r.Queue, job.data, jobs.Options{ID: job.id, Key: job.key})
		if err != nil && messaging.Classify(err) == messaging.Hopeless {
			return confirmed, r.postpone(ctx, job, err)
		}
		if err != nil {
			return confirmed, err
		}
		confirmed = append(confirmed, job.seq)
	}
	return confirmed, nil
}

// postpone keeps a job that needs an operator from blocking those with other keys.
func (r *Relay) postpone(ctx context.Context, job row, cause error) error {
	r.Logger.Error("job was rejected", "seq", job.seq, "err", cause)
	const update = `UPDATE job_outbox SET error = $2, retry_at = now() + '1 minute' WHERE seq = $1`
	return r.exec(ctx, update, job.seq, cause.Error())
}

func (r *Relay) delete(ctx context.Context, confirmed []int64) error {
	if len(confirmed) == 0 {
		return nil
	}
	return r.exec(ctx, `DELETE FROM job_outbox WHERE seq = ANY($1)`, confirmed)
}

// exec also runs during a shutdown: the next relay may start after the window has ended.
func (r *Relay) exec(ctx context.Context, statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sqlTimeout)
	defer cancel()
	if _, err := r.DB.ExecContext(ctx, statement, args...); err != nil {
		return fmt.Errorf("update job_outbox: %w", err)
	}
	return nil
}
