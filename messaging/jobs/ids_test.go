package jobs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

var mail = jobs.Type[string, string]{Name: "mail"}

func wantPermanent(t *testing.T, err error, text string) {
	t.Helper()
	if messaging.Classify(err) != messaging.Hopeless || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got %v, want a permanent error with %q", err, text)
	}
}

func TestEachTypeHasItsOwnIDs(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		order := jobs.Options{ID: "order-7"}
		first, second := s.add(echo, "echoed", order), s.add(mail, "mailed", order)
		if first == second {
			t.Fatalf("both types have the job %s", first)
		}
		if again := s.add(mail, "", order); again != second {
			t.Errorf("the repeat of job %s has added %s", second, again)
		}

		s.work(echo.Handle(echoes), mail.Handle(echoes))
		s.wantResult(first, "echoed")
		s.wantResult(second, "mailed")

		_, err := mail.Result(t.Context(), s.Queue, first)
		wantPermanent(t, err, `it has the type "echo"`)
	})
}

func TestNameOfAScheduleBelongsToOneType(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		for _, o := range []jobs.Options{
			{ID: "delayed", Delay: time.Hour},
			{ID: "passed", Delay: -time.Hour},
			{ID: "cron", Cron: "@yearly"},
			{ID: "every", Every: time.Hour},
		} {
			s.add(echo, "", o)
			s.add(echo, "", o)

			_, err := mail.Add(t.Context(), s.Queue, "", o)
			wantPermanent(t, err, "belongs to a job of type 'echo'")
		}
	})
}

func TestSuccessorNeedsTheContextOfItsHandler(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		round := jobs.Options{ID: "round", Delay: -1}
		s.work(echo.Handle(echoes), mail.Handle(func(ctx context.Context, _ string) (string, error) {
			if _, err := mail.Add(context.Background(), s.Queue, "duplicate", round); err != nil {
				return "", err
			}
			return echo.Add(ctx, s.Queue, "of another type", round)
		}))
		s.wantResult(s.add(echo, "ready"), "ready")

		s.add(mail, "first", round)
		s.awaitResult("round", `"of another type"`)
		s.wantDeliveries(3)
	})
}

func TestJobOfAnotherQueueIsNoPredecessor(t *testing.T) {
	t.Parallel()
	const id = "9000000000000-1" // of the delayed job, and of the job in queue a
	s := newFixture(t, "XADD jobs 9000000000000-0 type echo data \"\"", "XADD a "+id+" type mail data \"\"")
	round := jobs.Options{ID: "round", Delay: -1}
	s.add(echo, "once", round)

	added := make(chan error)
	s.start(jobs.Worker(jobs.NewQueue(s.Broker(), "a"), mail.Handle(func(ctx context.Context, _ string) (string, error) {
		_, err := echo.Add(ctx, s.Queue, "once", round)
		added <- err
		return "", nil
	})))
	if err, length := <-added, s.do("XLEN jobs"); err != nil || length != "2" {
		t.Errorf("the queue has %s entries, want 2: %v", length, err)
	}
}
