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

// outcome is a job that the server has confirmed, or has rejected with an Error.
type outcome struct {
	Seq   int64  `json:"seq"`
	ID    string `json:"id"`
	Error string `json:"error,omitempty"`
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
	outcomes := make([][]outcome, len(lanes))
	errs := make([]error, len(lanes))
	var wg sync.WaitGroup
	for i, lane := range lanes { // concurrent adds share round trips
		wg.Go(func() { outcomes[i], errs[i] = r.addInOrder(ctx, lane) })
	}
	wg.Wait()
	return len(rows), errors.Join(cmp.Or(errs...), r.record(ctx, slices.Concat(outcomes...)))
}

// oldestRows has no cursor such as "seq > last": a transaction can commit after one that has a
// higher seq, and its rows would be skipped. Rejected rows have a batch of their own, so that their
// retries cannot displace the others. They hold back the rows with their keys.
const oldestRows = `
	(SELECT seq, id, type, key, data FROM job_outbox job
	WHERE retry_at IS NULL AND (key = '' OR NOT EXISTS (
		SELECT FROM job_outbox rejected WHERE rejected.key = job.key AND rejected.retry_at IS NOT NULL))
	ORDER BY seq LIMIT $1)
	UNION ALL
	(SELECT seq, id, type, key, data FROM job_outbox WHERE retry_at <= now() ORDER BY retry_at LIMIT $1)
	ORDER BY seq`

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

// addInOrder adds jobs up to the first error.
func (r *Relay) addInOrder(ctx context.Context, lane []row) (outcomes []outcome, err error) {
	for _, job := range lane {
		t := jobs.Type[json.RawMessage, jobs.None]{Name: job.jobType}
		_, err := t.Add(ctx, r.Queue, job.data, jobs.Options{ID: job.id, Key: job.key})
		if err != nil && messaging.Classify(err) == messaging.Hopeless { // it needs an operator
			r.Logger.Error("job was rejected", "id", job.id, "err", err)
			return append(outcomes, outcome{job.seq, job.id, err.Error()}), nil
		}
		if err != nil {
			return outcomes, err
		}
		outcomes = append(outcomes, outcome{Seq: job.seq, ID: job.id})
	}
	return outcomes, nil
}

// recordOutcomes deletes the confirmed rows, and postpones the rejected ones. It compares their IDs,
// because after a failover PostgreSQL can issue a seq again. Its argument is JSON, because not every
// driver accepts a slice.
const recordOutcomes = `
	WITH outcome AS (
		SELECT * FROM json_to_recordset($1::json) AS o (seq bigint, id uuid, error text)
	), confirmed AS (
		DELETE FROM job_outbox job USING outcome o
		WHERE job.seq = o.seq AND job.id = o.id AND o.error IS NULL
	)
	UPDATE job_outbox job SET error = o.error, retry_at = now() + '1 minute' FROM outcome o
	WHERE job.seq = o.seq AND job.id = o.id AND o.error IS NOT NULL`

// record also runs during a shutdown: the next relay may start after the window has ended.
func (r *Relay) record(ctx context.Context, outcomes []outcome) error {
	if len(outcomes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sqlTimeout)
	defer cancel()
	encoded, _ := json.Marshal(outcomes) // never fails
	if _, err := r.DB.ExecContext(ctx, recordOutcomes, string(encoded)); err != nil {
		return fmt.Errorf("update job_outbox: %w", err)
	}
	return nil
}
