package main

import (
	"context"
	"database/sql"
	_ "embed" // for the schema
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millrace"
)

//go:embed schema.sql
var schema string

const queueName = "jobs"

var errUsage = errors.New("usage: sqloutbox setup | signup EMAIL | relay | work, with DATABASE_URL and MILLRACE_URL set")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	databaseURL, millraceURL := os.Getenv("DATABASE_URL"), os.Getenv("MILLRACE_URL")
	if len(args) == 0 || databaseURL == "" || millraceURL == "" {
		return errUsage
	}
	db, err := sql.Open("pgx", databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()
	broker, err := millrace.Open(millraceURL)
	if err != nil {
		return err
	}
	defer broker.Close()
	broker.Remember = window
	queue := jobs.NewQueue(broker, queueName)

	switch {
	case args[0] == "setup":
		_, err := db.ExecContext(ctx, schema+usersTable)
		return err
	case args[0] == "signup" && len(args) == 2:
		return signUp(ctx, db, args[1])
	case args[0] == "relay":
		relay := Relay{DB: db, Queue: queue, Logger: slog.Default()}
		relay.Run(ctx)
		return nil
	case args[0] == "work":
		return jobs.Worker(queue, Mail.Handle(send)).Run(ctx)
	}
	return errUsage
}
