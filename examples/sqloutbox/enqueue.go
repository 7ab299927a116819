package main

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

// Enqueue adds a job if tx commits. Jobs with the same key run in order; the key may be empty.
func Enqueue[In, Out any](ctx context.Context, tx *sql.Tx, t jobs.Type[In, Out], key string, data In) error {
	encoded, err := messaging.EncodeJSONStrict(data)
	if err != nil {
		return fmt.Errorf("encode %s job: %w", t.Name, err)
	}
	const insert = `INSERT INTO job_outbox (type, key, data) VALUES ($1, $2, $3)`
	if _, err := tx.ExecContext(ctx, insert, t.Name, key, string(encoded)); err != nil {
		return fmt.Errorf("insert %s job: %w", t.Name, err)
	}
	return nil
}
