//go:build unix

package main

import (
	"bufio"
	"context"
	"errors"
	"log/slog"
	"math/big"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	_ "github.com/lib/pq" // the driver "postgres"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/jobs"
)

// The relay, PostgreSQL and Millrace are processes of their own.
func TestSQLOutbox(t *testing.T) {
	common := shop{postgres: startPostgres(t), example: build(t, "."), millrace: build(t, "../../cmd/millrace")}
	for _, row := range []struct {
		name string
		run  func(s *shop)
	}{
		{"the session of the manual", sessionOfTheManual},
		{"rollbacks", rollbacks},
		{"commits out of order", commitsOutOfOrder},
		{"relay killed after reading", relayKilledAfterReading},
		{"relay killed within a batch", relayKilledWithinABatch},
		{"relay killed before deleting", relayKilledBeforeDeleting},
		{"relay stopped within a batch", relayStoppedWithinABatch},
		{"relay and server killed", relayAndServerKilled},
		{"server killed", serverKilled},
		{"database killed", databaseKilled},
		{"rejected job", rejectedJob},
		{"many rejected jobs", manyRejectedJobs},
		{"seq issued again", seqIssuedAgain},
		{"driver lib/pq", driverPQ},
		{"encoding", encoding},
		{"two relays under kills", twoRelaysUnderKills},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := common
			s.T = t
			s.open()
			row.run(&s)
		})
	}
}

func sessionOfTheManual(s *shop) {
	must.OK(s, s.command("signup", "eve@example.com").Run())
	if s.command("signup", "eve@example.com").Run() == nil {
		s.Error("the same user signed up twice")
	}
	s.startRelay()
	s.relayedExactly(mails{"eve@example.com": {"Welcome"}})

	work := s.command("work")
	out := must.Get(work.StdoutPipe())(s)
	s.start(work)
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "mail to eve@example.com: Welcome\n" {
		s.Errorf("the worker printed %q, %v", line, err)
	}
	info := must.Get(s.broker.Client().XInfoStream(s.Context(), queueName).Result())(s)
	if info.IDMPDuration != 86400 || info.IDMPMaxSize != 1_000_000 {
		s.Errorf("the queue remembers %d IDs for %d s, want 1000000 for 86400 s", info.IDMPMaxSize, info.IDMPDuration)
	}
}

func rollbacks(s *shop) {
	s.startRelay()
	open := s.begin("ann", "rolled back")
	partly := s.begin("bob", "kept")
	must.Get(partly.Exec("SAVEPOINT before"))(s)
	must.OK(s, Enqueue(s.Context(), partly, Mail, "bob", Letter{To: "bob", Subject: "rolled back"}))
	must.Get(partly.Exec("ROLLBACK TO before"))(s)
	must.OK(s, partly.Commit())
	s.relayedExactly(mails{"bob": {"kept"}})

	must.OK(s, open.Rollback())
	must.OK(s, s.begin("eve", "later").Commit())
	s.relayedExactly(mails{"bob": {"kept"}, "eve": {"later"}})
}

// A relay with a cursor would skip the job of the slow transaction.
func commitsOutOfOrder(s *shop) {
	s.startRelay()
	slow := s.begin("ann", "inserted first")
	must.OK(s, s.begin("bob", "committed first").Commit())
	s.relayedExactly(mails{"bob": {"committed first"}})
	must.OK(s, slow.Commit())
	s.relayedExactly(mails{"ann": {"inserted first"}, "bob": {"committed first"}})
}

func relayKilledAfterReading(s *shop) {
	want := s.commitMails()
	must.OK(s, s.server.Freeze())
	kill := s.startRelay()
	s.await("SELECT count(*) > 0 " + relaySessions + " AND state = 'idle' AND query LIKE '%ORDER BY seq%'")
	kill()
	must.OK(s, s.server.Thaw())
	s.startRelay()
	s.relayedExactly(want)
}

// The queue's REFUSE stops the relay within its first batch.
func relayKilledWithinABatch(s *shop) {
	const accepted = batchSize / 2
	want := s.commitMails()
	must.OK(s, s.broker.Client().Do(s.Context(), "XQ.SET", queueName, "REFUSE", accepted).Err())
	kill := s.startRelay()
	s.awaitJobs(accepted)
	kill()
	must.OK(s, s.broker.Client().Do(s.Context(), "XQ.SET", queueName).Err())
	s.startRelay()
	s.relayedExactly(want)
	s.checkRepeated(accepted)
}

func relayKilledBeforeDeleting(s *shop) {
	want := s.commitMails()
	s.killRelayBeforeDelete()
	s.startRelay()
	s.relayedExactly(want)
	s.checkRepeated(batchSize)
}

// After SIGTERM, the relay deletes the confirmed rows and keeps the others.
func relayStoppedWithinABatch(s *shop) {
	must.OK(s, s.begin("ann", "confirmed", "refused").Commit())
	must.OK(s, s.broker.Client().Do(s.Context(), "XQ.SET", queueName, "REFUSE", 1).Err())
	relay := s.command("relay")
	must.OK(s, relay.Start())
	s.Cleanup(func() { _ = relay.Process.Kill() }) // it has exited, unless the test has failed
	waittest.Until(s, "the second job is refused", func() bool {
		return strings.Contains(s.broker.Client().Info(s.Context(), "errorstats").Val(), "errorstat_FULL")
	})
	must.OK(s, relay.Process.Signal(syscall.SIGTERM))
	must.OK(s, relay.Wait())
	s.await("SELECT array_agg(data->>'subject') = '{refused}' FROM job_outbox")
}

// The server recognizes the IDs after a crash, even those of jobs that were deleted meanwhile.
func relayAndServerKilled(s *shop) {
	must.OK(s, s.begin("ann", "finished", "waiting").Commit())
	s.killRelayBeforeDelete()
	must.OK(s, s.broker.Client().XTrimMaxLen(s.Context(), queueName, 1).Err())
	s.server.Kill()
	s.startServer()
	s.startRelay()
	s.relayedExactly(mails{"ann": {"waiting"}})
	s.checkRepeated(2)
}

// The application commits during the outage, and the relay continues after it.
func serverKilled(s *shop) {
	s.startRelay()
	must.OK(s, s.begin("joe", "before").Commit())
	s.awaitRows(0)
	s.server.Kill()
	want := s.commitMails()
	want["joe"] = []string{"before"}
	s.startServer()
	s.relayedExactly(want)
}

// PostgreSQL crashes while the relay deletes, and while a transaction with a job is open.
func databaseKilled(s *shop) {
	want := s.commitMails()
	open := s.begin("joe", "never committed")
	must.Get(open.Exec("LOCK job_outbox IN SHARE MODE"))(s)
	s.startRelay()
	s.await("SELECT count(*) > 0 " + relaySessions + " AND wait_event_type = 'Lock'")
	s.postgres.abort()
	s.postgres.start()
	s.relayedExactly(want)
	s.checkRepeated(batchSize)
}

// Rejected jobs, even more than a batch, hold back only the jobs with their key.
func rejectedJob(s *shop) {
	invalid := jobs.Type[Letter, jobs.None]{Name: "no spaces allowed"}
	tx := s.begin("")
	must.OK(s, Enqueue(s.Context(), tx, invalid, "ann", Letter{To: "ann", Subject: "first"}))
	for range batchSize {
		must.OK(s, Enqueue(s.Context(), tx, invalid, "", Letter{}))
	}
	must.OK(s, tx.Commit())
	must.OK(s, s.begin("ann", "second").Commit())
	must.OK(s, s.begin("", "no key").Commit())
	s.startRelay()
	s.awaitRows(batchSize + 2)
	s.await("SELECT count(error) = count(*) - 1 FROM job_outbox")
	s.checkQueue(mails{"": {"no key"}})

	must.Get(s.db.Exec("DELETE FROM job_outbox WHERE key = ''"))(s)
	must.Get(s.db.Exec("UPDATE job_outbox SET type = 'mail', retry_at = NULL"))(s)
	s.relayedExactly(mails{"": {"no key"}, "ann": {"first", "second"}})
}

// The retries of 20,000 rejected jobs are always due, and 20,000 more jobs wait for them.
func manyRejectedJobs(s *shop) {
	must.Get(s.db.Exec(`
		INSERT INTO job_outbox (type, key, data, retry_at) SELECT 'no spaces allowed', n, '{}', now() FROM generate_series(1, 20000) n;
		INSERT INTO job_outbox (type, key, data) SELECT 'mail', n, '{}' FROM generate_series(1, 20000) n;
		CREATE FUNCTION due() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.retry_at = now(); RETURN NEW; END';
		CREATE TRIGGER due BEFORE UPDATE ON job_outbox FOR EACH ROW EXECUTE FUNCTION due()`))(s)
	want := s.commitMails()
	relay := s.command("relay")
	relay.Stderr = nil // a line for each rejection
	s.start(relay)
	s.awaitRows(40_000)
	s.checkQueue(want)
}

// Between the relay's read and its delete, a standby takes over that lacks the row, and issues its seq again.
func seqIssuedAgain(s *shop) {
	must.OK(s, s.begin("ann", "before").Commit())
	failover := s.begin("")
	must.Get(failover.Exec("LOCK job_outbox IN SHARE MODE"))(s)
	s.startRelay()
	s.await("SELECT count(*) > 0 " + relaySessions + " AND wait_event_type = 'Lock'")
	must.Get(failover.Exec(`DELETE FROM job_outbox;
		INSERT INTO job_outbox (seq, type, data) OVERRIDING SYSTEM VALUE VALUES (1, 'mail', '{"to": "bob", "subject": "after"}')`))(s)
	must.OK(s, failover.Commit())
	s.relayedExactly(mails{"ann": {"before"}, "bob": {"after"}})
}

func driverPQ(s *shop) {
	s.connect("postgres")
	want := s.commitMails()
	ctx, stop := context.WithCancel(s.Context())
	relay := Relay{DB: s.db, Queue: jobs.NewQueue(s.broker, queueName), Logger: slog.New(slog.NewTextHandler(s.Output(), nil))}
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { relay.Run(ctx) })
	s.relayedExactly(want)
}

func encoding(s *shop) {
	type payment struct {
		Cents big.Int
		Note  string
	}
	tx := s.begin("")
	must.OK(s, Enqueue(s.Context(), tx, jobs.Type[payment, jobs.None]{Name: "pay"}, "", payment{*big.NewInt(7), "<b>"}))
	must.OK(s, tx.Commit())
	s.await(`SELECT data::text = '{"Cents":7,"Note":"<b>"}' FROM job_outbox`)
}

// Writers commit and roll back, while the relays and the server are killed in turn.
func twoRelaysUnderKills(s *shop) {
	const rounds, jobsPerRound = 9, 150
	writing, stop := context.WithCancel(s.Context())
	recipients := []string{"ann", "bob", "eve", "joe"}
	committed := make([][]string, len(recipients))
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i, to := range recipients {
		writers.Go(func() { committed[i] = s.write(writing, to) })
	}
	kills := []func(){s.startRelay(), s.startRelay()}
	for round := range rounds {
		s.awaitJobs(s.broker.Client().XLen(s.Context(), queueName).Val() + jobsPerRound)
		if victim := round % 3; victim < len(kills) {
			kills[victim]()
			kills[victim] = s.startRelay()
		} else {
			s.server.Kill()
			s.startServer()
		}
	}
	stop()
	writers.Wait()
	want := mails{}
	for i, to := range recipients {
		want[to] = committed[i]
	}
	s.relayedExactly(want)
	s.checkRepeated(1)
}

// write runs transactions until ctx is done, rolls back every third, and returns the committed subjects.
func (s *shop) write(ctx context.Context, to string) (committed []string) {
	for i := 0; ctx.Err() == nil; i++ {
		subject := strconv.Itoa(i)
		tx, err := s.db.Begin()
		if err != nil {
			s.Error(err)
			break
		}
		end := tx.Rollback
		if i%3 != 2 {
			end = tx.Commit
			committed = append(committed, subject)
		}
		err = Enqueue(s.Context(), tx, Mail, to, Letter{To: to, Subject: subject})
		if err := errors.Join(err, end()); err != nil {
			s.Error(err)
			break
		}
	}
	return committed
}
