package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/memory"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func onlyKinds(patterns ...string) map[string][]string { return map[string][]string{"kind": patterns} }

func (j *jobs) addKind(kind string) string {
	m := messaging.Message{Key: kind, Value: []byte(kind), Headers: map[string]string{"kind": kind}}
	return must.Get(j.Add(j.t.Context(), m))(j.t)
}

func TestFilterOfAGroupInUseChangesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	type rules = messaging.Rules
	const mailAndSMS = "FILTER kind sms FILTER kind mail"

	for _, row := range []struct {
		has      string
		rules    rules
		rejected bool
	}{
		{has: mailAndSMS, rules: rules{Filter: onlyKinds("report")}, rejected: true},
		{has: mailAndSMS, rules: rules{Unset: []string{"filter"}}, rejected: true},
		{rules: rules{Filter: onlyKinds("report")}, rejected: true},
		{rules: rules{Unset: []string{"FILTER"}}},
		{has: mailAndSMS, rules: rules{Filter: onlyKinds("mail", "sms")}},
		{has: mailAndSMS, rules: rules{KeepFilter: true}},
		{has: mailAndSMS, rules: rules{Filter: onlyKinds("report"), ReplaceFilter: true}},
		{has: mailAndSMS, rules: rules{Unset: []string{"FILTER"}, ReplaceFilter: true}},
	} {
		j.do("DEL", "jobs")
		j.createGroup("ACKWAIT 9000 " + row.has)
		j.do("XGROUP", "CREATECONSUMER", "jobs", "g", "other")
		before := j.groupSettings()

		source, err := j.broker.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"jobs"}, Group: "g", Rules: row.rules})
		if err == nil {
			must.OK(t, source.Close())
		}

		rejected := strings.Contains(fmt.Sprint(err), "use a Group of its own") && j.groupSettings() == before
		if rejected != row.rejected || (err != nil) != row.rejected {
			t.Errorf("%q with %+v: got %v, want a rejection: %v", row.has, row.rules, err, row.rejected)
		}
	}
}

func TestConsumerReturnsWhatAnotherFilterAdmits(t *testing.T) {
	t.Parallel()
	// With the last two settings, a returned message waits in the consumer.
	for _, settings := range []string{"ORDERBY key", "ORDERBY key BATCH 4", "FAIRBY key", "ORDERBY key DEADLETTER 2 {jobs}.dead EXPIRE 3600000"} {
		t.Run(settings, func(t *testing.T) {
			t.Parallel()
			j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
			j.createGroup("ACKWAIT 3600000 " + settings)
			var log logBuffer
			j.worker.Logger = log.logger()
			j.worker.Rules.Filter = onlyKinds("mail")
			j.run(echo)
			j.wantResult(j.addKind("mail"), "mail")

			j.do("XQ.ALTER", "jobs", "GROUP", "g", "FILTER", "kind", "*")
			j.addKind("report")
			second := j.addKind("report")
			j.wantResult(j.addKind("mail"), "mail")
			waittest.Until(t, "a message is returned", func() bool { return log.has("returning a message") })

			other := newJobs(t, j.broker, "jobs")
			other.worker.Rules.KeepFilter = true
			other.run(func(ctx context.Context, m messaging.Message) error {
				messaging.SetResult(ctx, fmt.Append(nil, "attempt ", m.Attempt))
				return nil
			})
			j.wantResult(second, "attempt 1")
		})
	}
}

func TestConsumerRunsWhatWasPendingBeforeItsFilter(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	id := j.addKind("report")
	earlier := j.subscribe()
	must.OK(t, earlier.Release(t.Context(), j.receive(earlier)...))
	must.OK(t, earlier.Close())

	j.worker.Rules = messaging.Rules{Filter: onlyKinds("mail"), ReplaceFilter: true}
	j.run(echo)
	j.wantResult(id, "report")
}

func TestTypesNeedMillraceAndAGroup(t *testing.T) {
	t.Parallel()
	for group, b := range map[string]messaging.Broker{"": mustOpen(t, millracetest.Run(t).URL()), "g": new(memory.Broker)} {
		c := messaging.Consumer{Broker: b, Topics: []string{"jobs"}, Group: group, Types: []string{"mail"}, Handler: echo}
		if err := c.Run(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%T: got %v, want ErrUnsupported", b, err)
		}
	}
}
