package telemetry_test

import (
	"context"
	"fmt"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/trace"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/memory"
	"github.com/millrace-io/millrace/messaging/millracetest"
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

// recorder is a provider whose histograms keep what the conventions define.
type recorder struct {
	noop.MeterProvider
	meter
}

type meter struct {
	noop.Meter
	histograms map[string]*histogram
}

type histogram struct {
	noop.Float64Histogram
	boundaries []float64
	attributes attribute.Set
}

func (r recorder) Meter(string, ...metric.MeterOption) metric.Meter { return r.meter }

func (m meter) Float64Histogram(name string, options ...metric.Float64HistogramOption) (metric.Float64Histogram, error) {
	m.histograms[name] = &histogram{boundaries: metric.NewFloat64HistogramConfig(options...).ExplicitBucketBoundaries()}
	return m.histograms[name], nil
}

func (h *histogram) Record(_ context.Context, _ float64, options ...metric.RecordOption) {
	h.attributes = metric.NewRecordConfig(options).Attributes()
}

func TestMetricsFollowTheConventions(t *testing.T) {
	all := map[string]*histogram{}
	measured := telemetry.Telemetry{Meter: recorder{meter: meter{histograms: all}}}
	m := messaging.Message{Topic: "jobs"}
	must.OK(t, measured.Publish(new(memory.Broker)).Publish(t.Context(), m))
	must.OK(t, measured.Process()(func(context.Context, messaging.Message) error { return nil })(t.Context(), m))
	for name, operation := range map[string]string{"messaging.client.operation.duration": "send", "messaging.process.duration": "process"} {
		if got := fmt.Sprint(all[name].boundaries); got != "[0.005 0.01 0.025 0.05 0.075 0.1 0.25 0.5 0.75 1 2.5 5 7.5 10]" {
			t.Errorf("%s has the boundaries %s", name, got)
		}
		for key, want := range map[attribute.Key]string{"messaging.system": "millrace", "messaging.operation.name": operation} {
			if got, _ := all[name].attributes.Value(key); got.AsString() != want {
				t.Errorf("%s has %s %q, want %q", name, key, got.AsString(), want)
			}
		}
	}
}

func TestMetricsNameTheConsumerGroup(t *testing.T) {
	all := map[string]*histogram{}
	measured := telemetry.Telemetry{Meter: recorder{meter: meter{histograms: all}}}
	b := new(memory.Broker)
	must.OK(t, b.Publish(t.Context(), messaging.Message{ID: "1", Topic: "jobs"}))
	ctx, stop := context.WithCancel(t.Context())
	handler := measured.Process()(func(context.Context, messaging.Message) error {
		stop()
		return nil
	})
	must.OK(t, (&messaging.Consumer{Broker: b, Topics: []string{"jobs"}, Group: "crew", Handler: handler}).Run(ctx))
	for _, name := range []string{"messaging.process.duration", "messaging.process.lag"} {
		if got, _ := all[name].attributes.Value("messaging.consumer.group.name"); got.AsString() != "crew" {
			t.Errorf("%s names the group %q", name, got.AsString())
		}
	}
}

func TestTypedJobHasItsTypeAndContinuesTheTraceOfItsAdd(t *testing.T) {
	all := map[string]*histogram{}
	measured := telemetry.Telemetry{Meter: recorder{meter: meter{histograms: all}}, ContinueTrace: true}
	queue := must.Get(jobs.Open(millracetest.Run(t).URL(), "jobs"))(t)
	defer queue.Close()
	queue.SetMiddleware(measured.Add())
	mail := jobs.Type[string, jobs.None]{Name: "mail"}
	request := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{7}, SpanID: trace.SpanID{7}})
	must.Get(mail.Add(trace.ContextWithSpanContext(t.Context(), request), queue, "eve"))(t)

	ctx, stop := context.WithCancel(t.Context())
	worker := jobs.Worker(queue, mail.Handle(func(ctx context.Context, _ string) (jobs.None, error) {
		if got := trace.SpanContextFromContext(ctx).TraceID(); got != request.TraceID() {
			t.Errorf("the handler's trace is %s", got)
		}
		stop()
		return jobs.None{}, nil
	}))
	worker.Middleware = []messaging.Middleware{measured.Process()}
	must.OK(t, worker.Run(ctx))
	for _, name := range []string{"messaging.client.operation.duration", "messaging.process.duration", "messaging.process.lag"} {
		if got, _ := all[name].attributes.Value("messaging.job.type"); got.AsString() != "mail" {
			t.Errorf("%s has the type %q", name, got.AsString())
		}
	}
}
