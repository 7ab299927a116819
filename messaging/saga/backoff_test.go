package saga_test

import (
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

// A backoff of a second waits in the server. The step is undone after its last attempt all the same.
func TestAttemptsCountAcrossRetriesInTheServer(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	service := newService(acts{"do a": failUntil(9)})
	g := trips(b, "trips", service.steps("a"))
	g.Worker.Retry = messaging.Retry{Attempts: 3, Min: time.Second, Max: time.Second}
	startWorker(t.Context(), t, g)
	start(t, g, "7")
	await(t, g, "7", saga.Undone)
	if got, want := service.called(), []string{"do a", "do a", "do a", "undo a"}; !slices.Equal(got, want) {
		t.Errorf("calls %q, want %q", got, want)
	}
	info := must.Get(b.Client().Do(t.Context(), "XQ.INFO", "trips", saga.Group).Result())(t).(map[any]any)
	group := info["groups"].([]any)[0].(map[any]any)
	if got := group["redeliveries"]; got != int64(2) {
		t.Errorf("the server has redelivered %v times, want 2", got)
	}
}
