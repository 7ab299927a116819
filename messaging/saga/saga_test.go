package saga_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

func refuse(context.Context, int) error { return messaging.Permanent(errors.New("refused")) }

// failUntil returns an action that fails until its n-th call.
func failUntil(n int) func(context.Context, int) error {
	return func(_ context.Context, now int) error {
		if now < n {
			return errors.New("busy")
		}
		return nil
	}
}

func untilLate(ctx context.Context, _ int) error {
	<-ctx.Done()
	return ctx.Err()
}

// limitByPolicy would make a dead letter of the first failure, and leave the saga unfinished.
func limitByPolicy(g *saga.Saga[trip]) {
	g.Worker.Policy = func(messaging.Message) messaging.Policy {
		return messaging.Policy{Retry: messaging.Retry{Attempts: 1}}
	}
}

// The outcomes of a saga with the steps a, b and c, and the calls that lead to them.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	t.Run("Millrace", func(t *testing.T) { outcomes(t, millracetest.Run(t).URL()) })
	t.Run("Redis", func(t *testing.T) { outcomes(t, redistest.StartURL(t)) })
}

func outcomes(t *testing.T, url string) {
	t.Parallel()
	b := open(t, url)
	for name, row := range map[string]struct {
		acts   acts
		change func(g *saga.Saga[trip])
		calls  string
		status saga.Status
		why    string
	}{
		"all is done":             {nil, nil, "do a, do b, do c", saga.Done, ""},
		"a step fails for good":   {acts{"do b": refuse}, nil, "do a, do b, undo b, undo a", saga.Undone, "refused"},
		"the first step fails":    {acts{"do a": refuse}, nil, "do a, undo a", saga.Undone, "refused"},
		"a step fails at first":   {acts{"do b": failUntil(3)}, nil, "do a, do b, do b, do b, do c", saga.Done, ""},
		"a step fails each time":  {acts{"do b": failUntil(9)}, nil, "do a, do b, do b, do b, undo b, undo a", saga.Undone, "busy"},
		"a Policy is ignored":     {acts{"do b": failUntil(3)}, limitByPolicy, "do a, do b, do b, do b, do c", saga.Done, ""},
		"an undo fails at first":  {acts{"do b": refuse, "undo b": failUntil(3)}, nil, "do a, do b, undo b, undo b, undo b, undo a", saga.Undone, "refused"},
		"an undo fails each time": {acts{"do b": refuse, "undo b": failUntil(9)}, nil, "do a, do b, undo b, undo b, undo b", saga.Stuck, "refused"},
		"an undo is refused":      {acts{"do b": refuse, "undo b": refuse}, nil, "do a, do b, undo b", saga.Stuck, "refused"},
		"a service is down at first": {acts{"do b": func(_ context.Context, n int) error {
			if n < 9 {
				return messaging.Unavailable(errors.New("down"))
			}
			return nil
		}}, nil, "do a" + strings.Repeat(", do b", 9) + ", do c", saga.Done, ""},
		"a step is late": {acts{"do b": untilLate}, func(g *saga.Saga[trip]) { g.Steps[1].Timeout = time.Second },
			"do a, do b, undo b, undo a", saga.Undone, "context deadline exceeded"},
		"all steps are late": {nil, func(g *saga.Saga[trip]) { g.Timeout = time.Nanosecond }, "undo a", saga.Undone, ""},
		"a step panics": {acts{"do b": func(context.Context, int) error { panic("no") }}, func(g *saga.Saga[trip]) { g.Worker.Retry.Attempts = 1 },
			"do a, do b, undo b, undo a", saga.Undone, ""},
		"nothing to undo": {acts{"do c": refuse}, func(g *saga.Saga[trip]) { g.Steps[0].Undo, g.Steps[2].Undo = nil, nil },
			"do a, do b, do c, undo b", saga.Undone, "refused"},
		"no step has an Undo": {acts{"do c": refuse}, func(g *saga.Saga[trip]) { g.Steps[0].Undo, g.Steps[1].Undo, g.Steps[2].Undo = nil, nil, nil },
			"do a, do b, do c", saga.Undone, "refused"},
		"a step without a Do": {nil, func(g *saga.Saga[trip]) { g.Steps[1].Do = nil }, "do a, do c", saga.Done, ""},
		"only empty steps":    {nil, func(g *saga.Saga[trip]) { g.Steps = []saga.Step[trip]{{Name: "a"}, {Name: "b"}} }, "", saga.Done, ""},
		"errors by their class": {acts{"do b": failUntil(2)}, func(g *saga.Saga[trip]) {
			g.Worker.Classify = func(error) messaging.Class { return messaging.Hopeless }
		}, "do a, do b, undo b, undo a", saga.Undone, "busy"},
	} {
		s := newService(row.acts)
		g := trips(b, strings.ReplaceAll(name, " ", "-"), s.steps("a", "b", "c"))
		if row.change != nil {
			row.change(g)
		}
		start(t, g, "ann")
		startWorker(t.Context(), t, g)
		await(t, g, "ann", saga.Done, saga.Undone, saga.Stuck)
		status, state, err := g.Status(t.Context(), "ann")
		if calls := strings.Join(s.called(), ", "); calls != row.calls || status != row.status || state.Why != row.why || err != nil {
			t.Errorf("%s: %s after %s, %+v, %v", name, status, calls, state, err)
		}
		if status == saga.Undone && row.change == nil && len(s.books())+len(state.Done) > 0 {
			t.Errorf("%s: undone, but %v is booked, and the state is %+v", name, s.books(), state)
		}
	}
}

// A saga is stuck until the cause is fixed, and then resumes where it stopped.
func TestStuckSagaGoesOnAfterRedrive(t *testing.T) {
	t.Parallel()
	t.Run("Millrace", func(t *testing.T) { redrive(t, millracetest.Run(t).URL()) })
	t.Run("Redis", func(t *testing.T) { redrive(t, redistest.StartURL(t)) })
}

func redrive(t *testing.T, url string) {
	t.Parallel()
	b := open(t, url)
	s := newService(acts{"do c": refuse, "undo b": func(ctx context.Context, n int) error {
		if n == 1 {
			return refuse(ctx, n)
		}
		return nil
	}})
	g := trips(b, "trips", s.steps("a", "b", "c"))
	start(t, g, "ann")
	startWorker(t.Context(), t, g)
	if cause := next(t, b, "{trips}.dead", "0")[0].Values["dead-error"]; cause != "the saga ann is stuck: refused" {
		t.Errorf("the dead letter says %v", cause)
	}
	if status, _, err := g.Status(t.Context(), "ann"); status != saga.Stuck || err != nil {
		t.Errorf("%s, %v", status, err)
	}
	if advanced, err := messaging.Redrive(t.Context(), b, "trips", saga.Group); advanced != 1 || err != nil {
		t.Errorf("moved %d, %v", advanced, err)
	}
	await(t, g, "ann", saga.Undone)
	if want := []string{"do a", "do b", "do c", "undo c", "undo b", "undo b", "undo a"}; !slices.Equal(s.called(), want) {
		t.Errorf("calls %v", s.called())
	}
}

// A worker that has lost its message can still store that the saga is stuck, but makes no dead letter.
func TestSagaSurvivesAStaleWorkerThatGivesUp(t *testing.T) {
	t.Parallel()
	var g *saga.Saga[trip]
	s := newService(acts{"do a": refuse, "undo a": func(ctx context.Context, n int) (err error) {
		if n == 1 {
			stuck := messaging.Event{Type: "saga.stuck", Data: []byte("{}"), Extensions: map[string]string{"steps": "[]", "begun": "2026-01-01T00:00:00Z"}}
			_, err = g.Store.Append(ctx, "ann", 2, stuck)
		}
		return err
	}})
	g = trips(open(t, millracetest.Run(t).URL()), "trips", s.steps("a"))
	start(t, g, "ann")
	startWorker(t.Context(), t, g)
	await(t, g, "ann", saga.Undone)
}

// An ID identifies one saga, however often it is started.
func TestStartAgain(t *testing.T) {
	t.Parallel()
	g := trips(open(t, millracetest.Run(t).URL()), "trips", newService(nil).steps("a"))
	if status, state, err := g.Status(t.Context(), "ann"); status != "" || !reflect.DeepEqual(state, trip{}) || err != nil {
		t.Errorf("before the start: %s, %v, %v", status, state, err)
	}
	for _, why := range []string{"first", "second"} {
		if err := g.Start(t.Context(), "ann", trip{Why: why}); err != nil {
			t.Error(err)
		}
	}
	if status, state, err := g.Status(t.Context(), "ann"); status != saga.Running || state.Why != "first" || err != nil {
		t.Errorf("%s, %v, %v", status, state, err)
	}
	startWorker(t.Context(), t, g)
	await(t, g, "ann", saga.Done)
	start(t, g, "ann")
	if status, _, err := g.Status(t.Context(), "ann"); status != saga.Done || err != nil {
		t.Errorf("started after its end: %s, %v", status, err)
	}
	if _, err := g.Store.Append(t.Context(), "bob", 0, messaging.Event{Type: "noted"}); err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context(), "bob", trip{}); messaging.Classify(err) != messaging.Hopeless {
		t.Errorf("an aggregate that is no saga: %v", err)
	}
	odd := saga.Saga[func()]{Store: g.Store}
	if err := odd.Start(t.Context(), "eve", func() {}); messaging.Classify(err) != messaging.Hopeless {
		t.Errorf("a state without JSON: %v", err)
	}
}

// A finished saga is deleted after Keep.
func TestKeep(t *testing.T) {
	t.Parallel()
	server := millracetest.Run(t)
	g := trips(open(t, server.URL()), "trips", newService(nil).steps("a"))
	g.Keep = time.Hour
	start(t, g, "ann")
	startWorker(t.Context(), t, g)
	await(t, g, "ann", saga.Done)
	err := messaging.Try(t.Context(), 0, func(ctx context.Context) error {
		if left := g.Store.Broker.Client().TTL(ctx, "{trips}.events.ann").Val(); left <= 0 {
			return errors.New("the saga is kept for ever")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	server.Advance(50 * time.Minute)
	if status, _, err := g.Status(t.Context(), "ann"); status != saga.Done || err != nil {
		t.Errorf("within its time: %s, %v", status, err)
	}
	server.Advance(20 * time.Minute)
	if status, _, err := g.Status(t.Context(), "ann"); status != "" || err != nil {
		t.Errorf("after its time: %s, %v", status, err)
	}
}

func TestRunRefuses(t *testing.T) {
	t.Parallel()
	store := &eventstore.Store{Broker: new(millrace.Broker)}
	for name, g := range map[string]saga.Saga[trip]{
		"no Store":                    {Steps: []saga.Step[trip]{{Name: "a"}}},
		"a Broker":                    {Store: &eventstore.Store{}, Steps: []saga.Step[trip]{{Name: "a"}}},
		"no Steps":                    {Store: store},
		"no Name":                     {Store: store, Steps: []saga.Step[trip]{{}}},
		`two steps with the name "a"`: {Store: store, Steps: []saga.Step[trip]{{Name: "a"}, {Name: "a"}}},
	} {
		if err := g.Run(t.Context()); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
