package jobs_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	os.Exit(m.Run())
}

var (
	echo    = jobs.Type[string, string]{Name: "echo"}
	errBoom = errors.New("boom")
)

func echoes(_ context.Context, text string) (string, error) { return text, nil }
func fails(context.Context, string) (string, error)         { return "", errBoom }

// fixture is a test server with the queue "jobs".
type fixture struct {
	*jobs.Queue
	t      *testing.T
	server *millracetest.Server

	mu  sync.Mutex
	log strings.Builder
}

// newFixture runs commands, whose words are separated by spaces, on a new server.
func newFixture(t *testing.T, commands ...string) *fixture {
	s := &fixture{t: t, server: millracetest.Run(t)}
	s.Queue = s.open(s.server.URL())
	for _, command := range commands {
		s.do(command)
	}
	return s
}

func (s *fixture) open(url string) *jobs.Queue {
	q := must.Get(jobs.Open(url, "jobs"))(s.t)
	s.t.Cleanup(func() { q.Close() })
	return q
}

func (s *fixture) do(command string) string {
	s.t.Helper()
	var args []any
	for _, word := range strings.Fields(command) {
		args = append(args, word)
	}
	return fmt.Sprint(must.Get(s.Broker().Client().Do(s.t.Context(), args...).Result())(s.t))
}

func (s *fixture) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

func (s *fixture) awaitLog(text string) {
	s.t.Helper()
	waittest.NoError(s.t, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !strings.Contains(s.log.String(), text) {
			return fmt.Errorf("the log lacks %q: %s", text, &s.log)
		}
		return nil
	})
}

// start runs a worker until stop is called or the test ends.
func (s *fixture) start(w *jobs.Runner) (stop func()) {
	w.Logger = slog.New(slog.NewTextHandler(s, nil))
	return s.run(w.Run)
}

func (s *fixture) run(worker func(context.Context) error) (stop func()) {
	m := messaging.Managed{Run: worker}
	must.OK(s.t, m.Start(s.t.Context()))
	stop = func() { must.OK(s.t, m.Stop(context.Background())) }
	s.t.Cleanup(stop)
	return stop
}

func (s *fixture) work(handlers ...jobs.Handler) (stop func()) {
	return s.start(jobs.Worker(s.Queue, handlers...))
}

func (s *fixture) add(kind jobs.Type[string, string], text string, options ...jobs.Options) string {
	s.t.Helper()
	return must.Get(kind.Add(s.t.Context(), s.Queue, text, options...))(s.t)
}

// result waits for a job of any type.
func (s *fixture) result(id string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), waittest.Patience)
	defer cancel()

	result, err := echo.Result(ctx, s.Queue, id)
	if job, _ := s.Job(ctx, id); job.Type != "" && job.Type != echo.Name {
		return jobs.Type[string, string]{Name: job.Type}.Result(ctx, s.Queue, id)
	}
	return result, err
}

func (s *fixture) wantResult(id, want string) {
	s.t.Helper()
	got, err := s.result(id)
	if err != nil {
		got = err.Error()
	}
	if got != want {
		s.t.Errorf("the result of %s is %q, want %q", id, got, want)
	}
}

func (s *fixture) await(id string, state messaging.JobState, attempts int) (job messaging.Job) {
	s.t.Helper()
	waittest.NoError(s.t, func() (err error) {
		job, err = s.Job(s.t.Context(), id)
		if job.State != state || job.Attempts != attempts {
			return fmt.Errorf("want %s after %d attempts: %+v, %v", state, attempts, job, err)
		}
		return nil
	})
	return job
}

// settings returns those of the stream, and of the workers' group.
func (s *fixture) settings() (stream, group string) {
	info := xqreply.InfoOf(must.Get(s.Broker().Client().Do(s.t.Context(), "XQ.INFO", "jobs").Result())(s.t))
	g, _ := info.Group(jobs.Group)
	return strings.Join(info.Settings, " "), strings.Join(g.Settings, " ")
}

// useGroup makes the workers' group one that has delivered a job.
func (s *fixture) useGroup() {
	id := s.do("XADD jobs * f v")
	s.do("XREADGROUP GROUP workers earlier STREAMS jobs >")
	s.do("XACK jobs workers " + id)
}

// awaitResult waits until a name finds a job with a result.
func (s *fixture) awaitResult(name, want string) {
	s.t.Helper()
	waittest.NoError(s.t, func() error {
		if job, err := s.Job(s.t.Context(), name); string(job.Result) != want {
			return fmt.Errorf("want the result %s: %+v, %v", want, job, err)
		}
		return nil
	})
}
