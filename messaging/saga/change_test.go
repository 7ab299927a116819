package saga_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

// A saga has done a and b when another version of the program takes over, with other steps.
func TestStepsChangeUnderWay(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	rows := map[string]struct {
		acts   acts
		steps  string // steps of the new version; "-a" has only an Undo
		calls  string // calls that the new version makes
		status saga.Status
	}{
		"a step to come is removed":       {nil, "a b d", "do d", saga.Done},
		"all steps to come are removed":   {nil, "a b", "", saga.Done},
		"a step is added before":          {nil, "n a b c d", "do c, do d", saga.Done},
		"a step is added behind":          {nil, "a b n c d", "do n, do c, do d", saga.Done},
		"steps have another order":        {nil, "b a d c", "do d, do c", saga.Done},
		"a step that is done is left out": {acts{"do d": refuse}, "a -b c d", "do c, do d, undo d, undo c, undo b, undo a", saga.Undone},
		"a step that is done is missing":  {acts{"do d": refuse}, "b c d", "do c, do d, undo d, undo c, undo b", saga.Stuck},
		"the last step is missing":        {nil, "a c d", "", saga.Stuck},
		"the last step has another name":  {nil, "a b2 c d", "", saga.Stuck},
	}
	ctx, stop := context.WithCancel(t.Context())
	reached := make(chan bool)
	var ended []func()
	for topic := range rows {
		g := trips(b, topic, newService(acts{"do c": func(_ context.Context, n int) error {
			if n == 1 {
				reached <- true
			}
			return messaging.Unavailable(errors.New("wait"))
		}}).steps("a", "b", "c", "d"))
		start(t, g, "ann")
		ended = append(ended, startWorker(ctx, t, g))
		<-reached
	}
	stop()
	for _, wait := range ended {
		wait()
	}

	for topic, row := range rows {
		s := newService(row.acts)
		var steps []saga.Step[trip]
		for _, name := range strings.Fields(row.steps) {
			step := s.step(strings.TrimPrefix(name, "-"))
			if name[0] == '-' {
				step.Do = nil
			}
			steps = append(steps, step)
		}
		g := trips(b, topic, steps)
		startWorker(t.Context(), t, g)
		await(t, g, "ann", saga.Done, saga.Undone, saga.Stuck)
		status, _, err := g.Status(t.Context(), "ann")
		if calls := strings.Join(s.called(), ", "); calls != row.calls || status != row.status || err != nil {
			t.Errorf("%s: %s after %s, %v", topic, status, calls, err)
		}
	}
}

// The new version has a different state type, and can't decode the old state. No step is called, and nothing is undone.
func TestStateChangesUnderWay(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	g := trips(b, "trips", nil)
	start(t, g, "ann")
	s := newService(nil)
	other := saga.Saga[int]{Store: g.Store, Worker: g.Worker, Steps: []saga.Step[int]{{Name: "a", Do: func(ctx context.Context, _ string, _ *int) error { return s.act(ctx, "do ", "a", "") }}}}
	w := messaging.Managed{Run: other.Run}
	if err := w.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, g, "ann", saga.Stuck)
	if err := w.Stop(t.Context()); err != nil || len(s.called()) > 0 {
		t.Errorf("%v after %v", err, s.called())
	}
}
