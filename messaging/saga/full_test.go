package saga_test

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

func TestNewSagasLeaveSpaceForRunningOnes(t *testing.T) {
	t.Parallel()
	b, service := open(t, millracetest.Run(t).URL()), newService(acts{})
	must.OK(t, b.Client().Do(t.Context(), "XQ.SET", "trips", "MAXLEN", 0, "ACKED", "REFUSE", 6).Err())
	g := trips(b, "trips", service.steps("a", "b"))
	const admitted = 3
	for i := range admitted {
		start(t, g, strconv.Itoa(i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := g.Start(ctx, "excess", trip{}); !errors.Is(err, messaging.ErrUnconfirmed) {
		t.Fatalf("a saga beyond half of the limit: %v", err)
	}
	startWorker(t.Context(), t, g)
	for i := range 3 * admitted {
		start(t, g, strconv.Itoa(i))
	}
	for i := range 3 * admitted {
		waitUntilDone(t, g, strconv.Itoa(i))
	}
	if got := len(service.called()); got != 2*3*admitted {
		t.Errorf("the steps ran %d times: %v", got, service.called())
	}
}

func waitUntilDone(t *testing.T, g *saga.Saga[trip], id string) {
	waittest.Until(t, "the saga is done", func() bool {
		status, _, _ := g.Status(t.Context(), id)
		return status == saga.Done
	})
}
