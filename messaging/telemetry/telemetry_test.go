package telemetry_test

import (
	"context"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/telemetry"
)

func TestTraceOfAPlainEntryContinuesOnRequest(t *testing.T) {
	const id = "0123456789abcdef0123456789abcdef"
	m := messaging.Message{Origin: "1-1/jobs", Value: []byte(`{"traceparent":"00-` + id + `-0123456789abcdef-01"}`)}
	for _, continues := range []bool{false, true} {
		handler := telemetry.Telemetry{ContinueTrace: continues}.Process()(func(ctx context.Context, _ messaging.Message) error {
			if got := trace.SpanContextFromContext(ctx).TraceID().String(); (got == id) != continues {
				t.Errorf("ContinueTrace %v: the trace is %s", continues, got)
			}
			return nil
		})
		if err := handler(t.Context(), m); err != nil {
			t.Error(err)
		}
	}
}
