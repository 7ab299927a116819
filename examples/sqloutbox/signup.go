package main

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/millrace-io/millrace/messaging/jobs"
)

const usersTable = `CREATE TABLE IF NOT EXISTS users (email text PRIMARY KEY)`

// Letter is the data of a Mail job.
type Letter struct {
	To      string `json:"to"`
	Subject string `json:"subject"`
}

// Mail sends a letter.
var Mail = jobs.Type[Letter, jobs.None]{Name: "mail"}

// signUp creates a user and the job for the welcome mail, or neither.
func signUp(ctx context.Context, db *sql.DB, email string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // does nothing after Commit
	if _, err := tx.ExecContext(ctx, `INSERT INTO users (email) VALUES ($1)`, email); err != nil {
		return err
	}
	if err := Enqueue(ctx, tx, Mail, email, Letter{To: email, Subject: "Welcome"}); err != nil {
		return err
	}
	return tx.Commit()
}

func send(_ context.Context, l Letter) (jobs.None, error) {
	_, err := fmt.Printf("mail to %s: %s\n", l.To, l.Subject)
	return jobs.None{}, err
}
