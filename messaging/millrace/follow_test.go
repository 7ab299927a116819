package millrace_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// afterFirst is a hook that calls then after the first command with a name.
type afterFirst struct {
	command string
	then    func()
}

func (afterFirst) DialHook(next redis.DialHook) redis.DialHook { return next }

func (afterFirst) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (a afterFirst) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	then := sync.OnceFunc(a.then)
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if cmd.Name() == a.command {
			then()
		}
		return err
	}
}

func TestMemberWithDefaultsFollowsItsGroup(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	b, other := mustOpen(t, url), newJobs(t, mustOpen(t, url), "jobs")
	// A member that starts at the same time has not seen this one's limit.
	b.Client().AddHook(afterFirst{"xq.alter", func() { other.do("XQ.ALTER", "jobs", "GROUP", "g", "DEADLETTER", 3, "{jobs}.dead") }})
	s := messaging.Subscription{Topics: []string{"jobs"}, Group: "g", Attempts: 9, Defaults: &messaging.GroupDefaults{}}
	source := subscribe(t, b, s).(messaging.GroupSource)
	if got, want := source.Settings(), (messaging.GroupSettings{Lease: 30 * time.Second}); got != want {
		t.Errorf("a new group has %+v, want %+v", got, want)
	}
	waittest.Until(t, "the limit is raised", func() bool { return strings.Contains(other.do("XQ.INFO", "jobs"), "DEADLETTER 9") })
	other.do("XQ.ALTER", "jobs", "GROUP", "g", "ACKWAIT", 500, "BATCH", 4)
	waittest.Until(t, "the member follows", func() bool {
		return source.Settings() == messaging.GroupSettings{Lease: 500 * time.Millisecond, Batch: 4}
	})
}
