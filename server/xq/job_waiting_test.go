package xq_test

import (
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/storage/vfs"
)

const queue = "XGROUP CREATE q g 0 MKSTREAM\nXQ.SET q GROUP g ACKWAIT 900000 HISTORY 900000\n"

// startWorkflow runs some commands, and then adds the job a, b after a, and c always after b.
func startWorkflow(t *testing.T, first string) (*servertest.Client, xq.Client) {
	n := nodetest.Start(t, vfs.NewMem())
	c, conn := nodetest.Dial(t, n), goredis.New(t, goredis.Options{Addr: n.Addr})
	c.Expect(t, first+`XQ.SCHEDULE q a AFTER g 0 * type mail
		XQ.SCHEDULE q b AFTER g 1 a * type mail
		XQ.SCHEDULE q c AFTER g 1 b ALWAYS * type mail`)
	waittest.Until(t, "a is added", func() bool { return c.Must(t, "XLEN q") == int64(1) })
	return c, xq.Client{Do: func(args ...any) *redis.Cmd { return conn.Do(t.Context(), args...) }}
}

func TestFilteredCancellationCountsWaitingJobsAndReleasesNone(t *testing.T) {
	c, client := startWorkflow(t, queue)
	only := must.Get(filter.New([]filter.Term{{Field: "type", Pattern: "mail"}}))(t)
	plan := must.Get(client.PlanCancellation(xq.Queue{Stream: "q", Group: "g"}, only))(t)
	c.Must(t, "XQ.SCHEDULE q later AFTER g 1 c ALWAYS * type mail")
	if canceled, err := client.CancelPlanned(plan); canceled != 3 || plan.Len() != 3 || err != nil {
		t.Errorf("canceled %d of %d jobs, %v; want 3 of 3", canceled, plan.Len(), err)
	}
	c.Expect(t, "XQ.JOB q g NAME c => id <nil> state cancelled\nXQ.JOB q g NAME later => scheduled|waiting")
}

func TestCancellingAJobWithItsDependentsReportsAll(t *testing.T) {
	c, client := startWorkflow(t, queue)
	if others, err := client.CancelJobs("q", "a", "b", "c"); len(others) > 0 || err != nil {
		t.Errorf("did not cancel %q: %v", others, err)
	}
	c.Expect(t, "XQ.JOB q g NAME c => id <nil> state cancelled")
}

func TestCancellationBeforeTheFirstWorkerReachesDependents(t *testing.T) {
	for name, first := range map[string]string{"no group": "", "plain group": "XGROUP CREATE q audit 0 MKSTREAM\n"} {
		t.Run(name, func(t *testing.T) {
			_, client := startWorkflow(t, first)
			if !must.Get(client.CancelJob("q", "a"))(t) {
				t.Fatal("a was not canceled")
			}
			waittest.Until(t, "b is canceled", func() bool { return must.Get(client.NamedJob("q", "g", "b"))(t).State == "cancelled" })
		})
	}
}

type reply string

func (r reply) Error() string { return string(r) }
func (reply) RedisError()     {}

func TestWaitByNameReportsWhenItMustPoll(t *testing.T) {
	for text, want := range map[reply]bool{
		"ERR syntax error: NAME needs one name, and cannot block":                    true,
		"ERR XQ.JOB cannot block with NAME on a topic: poll it, or use the job's ID": true,
		"NOGROUP No such key 'q' or consumer group 'g'":                              false,
	} {
		client := xq.Client{Do: func(...any) *redis.Cmd { return redis.NewCmdResult(nil, text) }}
		if _, err := client.AwaitNamedJob("q", "g", "a", "", time.Second); errors.Is(err, xq.ErrMustPoll) != want {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
