//go:build unix

package main

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// build builds the program in a directory, with that directory's module.
func build(t *testing.T, dir string) string {
	program := filepath.Join(t.TempDir(), "program")
	if out, err := exec.Command("go", "-C", dir, "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", dir, err, out)
	}
	return program
}

// shop is an empty database and a new Millrace server.
type shop struct {
	*testing.T
	postgres          *postgres
	example, millrace string // programs

	databaseURL string
	db          *sql.DB
	addr, dir   string
	server      *node.Process
	broker      *millrace.Broker
}

func (s *shop) open() {
	s.databaseURL = s.postgres.createDatabase(s.T)
	s.connect("pgx")
	s.addr, s.dir = ports.Reserve(s), s.TempDir()
	s.startServer()
	s.broker = must.Get(millrace.Open("redis://" + s.addr))(s)
	s.Cleanup(func() { must.OK(s, s.broker.Close()) })
	must.OK(s, s.command("setup").Run())
}

// connect sets s.db.
func (s *shop) connect(driver string) {
	db := must.Get(sql.Open(driver, s.databaseURL+"&sslmode=disable"))(s)
	s.Cleanup(func() { must.OK(s, db.Close()) })
	s.db = db
}

func (s *shop) startServer() {
	s.server = must.Get(node.Serve(s.millrace, s.dir, "--addr", s.addr, "--http-addr", ""))(s)
	s.Cleanup(s.server.Kill)
}

// command returns a command of the example.
func (s *shop) command(args ...string) *exec.Cmd {
	cmd := exec.Command(s.example, args...)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+s.databaseURL, "MILLRACE_URL=redis://"+s.addr, "PGAPPNAME="+args[0])
	cmd.Stderr = s.Output()
	return cmd
}

// start starts a command, and returns a function that ends it with SIGKILL.
func (s *shop) start(cmd *exec.Cmd) (kill func()) {
	must.OK(s, cmd.Start())
	kill = sync.OnceFunc(func() {
		must.OK(s, cmd.Process.Kill())
		_ = cmd.Wait() // it reports the signal
	})
	s.Cleanup(kill)
	return kill
}

func (s *shop) startRelay() (kill func()) { return s.start(s.command("relay")) }

// begin returns an open transaction with a job for each subject, whose key is the recipient.
func (s *shop) begin(to string, subjects ...string) *sql.Tx {
	tx := must.Get(s.db.BeginTx(s.Context(), nil))(s)
	for _, subject := range subjects {
		must.OK(s, Enqueue(s.Context(), tx, Mail, to, Letter{To: to, Subject: subject}))
	}
	return tx
}

// mails holds the subjects of each recipient, in order.
type mails map[string][]string

// commitMails commits several batches of jobs, for a few recipients, and returns them.
func (s *shop) commitMails() mails {
	all := mails{}
	for _, to := range []string{"ann", "bob", "eve"} {
		for i := range batchSize * 3 / 4 {
			all[to] = append(all[to], strconv.Itoa(i))
		}
		must.OK(s, s.begin(to, all[to]...).Commit())
	}
	return all
}

// await waits until a query returns true.
func (s *shop) await(query string) {
	s.Helper()
	waittest.NoError(s, func() error {
		var holds bool
		if err := s.db.QueryRow(query).Scan(&holds); err != nil || !holds {
			return fmt.Errorf("%s: %t, %v", query, holds, err)
		}
		return nil
	})
}

func (s *shop) awaitRows(n int) {
	s.Helper()
	s.await(fmt.Sprintf("SELECT count(*) = %d FROM job_outbox", n))
}

func (s *shop) awaitJobs(n int64) {
	s.Helper()
	waittest.Until(s, fmt.Sprintf("the queue has %d jobs", n), func() bool {
		return s.broker.Client().XLen(s.Context(), queueName).Val() >= n
	})
}

// checkQueue checks that the queue holds exactly these jobs.
func (s *shop) checkQueue(want mails) {
	s.Helper()
	got := mails{}
	for _, entry := range must.Get(s.broker.Client().XRange(s.Context(), queueName, "-", "+").Result())(s) {
		var l Letter
		must.OK(s, json.Unmarshal([]byte(entry.Values["data"].(string)), &l))
		got[l.To] = append(got[l.To], l.Subject)
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		s.Errorf("the queue has\n%v, want\n%v", got, want)
	}
}

// relayedExactly waits until the table is empty, and checks the queue.
func (s *shop) relayedExactly(want mails) {
	s.Helper()
	s.awaitRows(0)
	s.checkQueue(want)
}

// relaySessions selects the database connections of the relays.
const relaySessions = `FROM pg_stat_activity WHERE application_name = 'relay' AND datname = current_database()`

// killRelayBeforeDelete runs a relay, and kills it when its first batch is confirmed but not deleted.
func (s *shop) killRelayBeforeDelete() {
	lock := s.begin("")
	must.Get(lock.Exec("LOCK job_outbox IN SHARE MODE"))(s)
	kill := s.startRelay()
	s.await("SELECT count(*) > 0 " + relaySessions + " AND wait_event_type = 'Lock'")
	kill()
	must.Get(s.db.Exec("SELECT pg_terminate_backend(pid) " + relaySessions))(s) // or it would still delete
	s.await("SELECT count(*) = 0 " + relaySessions)
	must.OK(s, lock.Rollback())
}

// checkRepeated checks that the server has dropped at least n repetitions.
func (s *shop) checkRepeated(n int64) {
	s.Helper()
	info := must.Get(s.broker.Client().XInfoStream(s.Context(), queueName).Result())(s)
	if info.IIDsDuplicates < n {
		s.Errorf("the server has dropped %d repetitions, want at least %d", info.IIDsDuplicates, n)
	}
}
