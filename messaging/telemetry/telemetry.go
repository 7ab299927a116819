package telemetry

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// Telemetry holds the providers for spans and metrics.
//
// The spans and metrics of a typed job have its type in the attribute messaging.job.type.
type Telemetry struct {
	Tracer trace.TracerProvider // default is the global provider
	Meter  metric.MeterProvider // default is the global provider
	// ContinueTrace makes a handler's span a child of the publish span, as in the Node.js and Python
	// packages. Otherwise the span only links to it.
	ContinueTrace bool
	// System is the attribute messaging.system, such as "kafka". The default is "millrace".
	System string
}

const scope = "github.com/millrace-io/millrace/messaging"

func (t Telemetry) tracer() trace.Tracer {
	if t.Tracer == nil {
		return otel.Tracer(scope)
	}
	return t.Tracer.Tracer(scope)
}

// seconds returns a histogram with the bucket boundaries of the conventions, followed by longer ones.
func (t Telemetry) seconds(name, description string, longer ...float64) metric.Float64Histogram {
	meter := otel.Meter(scope)
	if t.Meter != nil {
		meter = t.Meter.Meter(scope)
	}
	boundaries := append([]float64{0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10}, longer...)
	h, err := meter.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(description), metric.WithExplicitBucketBoundaries(boundaries...))
	if err != nil {
		panic("messaging: " + err.Error()) // the name is invalid
	}
	return h
}

// attributes returns those that the spans and metrics of an operation share. jobType may be empty.
func (t Telemetry) attributes(operation, topic, jobType string) []attribute.KeyValue {
	about := []attribute.KeyValue{
		attribute.String("messaging.system", cmp.Or(t.System, "millrace")),
		attribute.String("messaging.destination.name", topic),
		attribute.String("messaging.operation.name", operation),
		attribute.String("messaging.operation.type", operation),
	}
	if jobType != "" {
		about = append(about, attribute.String("messaging.job.type", jobType))
	}
	return about
}

// w3c writes and reads the header traceparent.
var w3c propagation.TraceContext

// Publish returns a Broker that creates a span for each publish. The spans of the messages' handlers link to it.
func (t Telemetry) Publish(b messaging.Broker) messaging.Broker { return &broker{b, t.sender()} }

// Add returns a Middleware for jobs.Queue.SetMiddleware, which does for each Add what Publish does for a broker.
func (t Telemetry) Add() messaging.Middleware {
	s := t.sender()
	return func(next messaging.Handler) messaging.Handler {
		add := func(ctx context.Context, sent ...messaging.Message) error { return next(ctx, sent[0]) }
		return func(ctx context.Context, m messaging.Message) error {
			return s.send(ctx, []messaging.Message{m}, marks.JobType(ctx), add)
		}
	}
}

type broker struct {
	messaging.Broker
	sender
}

func (t Telemetry) sender() sender {
	return sender{t, t.tracer(), t.seconds("messaging.client.operation.duration", "Duration of publish operations.")}
}

// sender creates the spans and metrics of producers.
type sender struct {
	telemetry Telemetry
	tracer    trace.Tracer
	took      metric.Float64Histogram
}

// Publish implements messaging.Broker.
func (b *broker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	return b.send(ctx, msgs, "", b.Broker.Publish)
}

// send calls publish in a span, with copies of the messages that carry the span's context.
func (s sender) send(ctx context.Context, msgs []messaging.Message, jobType string, publish func(context.Context, ...messaging.Message) error) error {
	began := time.Now()
	about := s.telemetry.attributes("send", msgs[0].Topic, jobType)
	ctx, span := s.tracer.Start(ctx, "send "+msgs[0].Topic, trace.WithSpanKind(trace.SpanKindProducer),
		trace.WithAttributes(append(about, attribute.Int("messaging.batch.message_count", len(msgs)))...))
	defer span.End()
	sent := make([]messaging.Message, len(msgs))
	for i, m := range msgs {
		headers := propagation.MapCarrier{}
		for name, value := range m.Headers {
			headers[name] = value
		}
		w3c.Inject(ctx, headers)
		m.Headers = headers
		sent[i] = m
	}
	err := publish(ctx, sent...)
	if err != nil {
		about = append(about, attribute.String("error.type", fmt.Sprintf("%T", err)))
		span.SetStatus(codes.Error, err.Error())
	}
	s.took.Record(ctx, time.Since(began).Seconds(), metric.WithAttributes(about...))
	return err
}

// Redrive implements messaging.Redriver.
func (b *broker) Redrive(ctx context.Context, topic, group string) (moved int, err error) {
	return messaging.Redrive(ctx, b.Broker, topic, group)
}

// Process returns a Middleware that creates a span for each attempt, linked to the span of the publish. It also measures the duration
// of handlers, and the age of messages when their handlers start.
func (t Telemetry) Process() messaging.Middleware {
	tracer := t.tracer()
	took := t.seconds("messaging.process.duration", "Duration of message handlers.")
	lag := t.seconds("messaging.process.lag", "Age of a message when its handler started.", 30, 60, 300, 900, 3600, 10_800)
	return func(next messaging.Handler) messaging.Handler {
		return func(ctx context.Context, m messaging.Message) error {
			began := time.Now()
			about := t.attributes("process", m.Topic, marks.JobType(ctx))
			if group := messaging.ConsumerGroup(ctx); group != "" {
				about = append(about, attribute.String("messaging.consumer.group.name", group))
			}
			id := cmp.Or(messaging.JobID(ctx), m.ID)
			from := trace.SpanContextFromContext(w3c.Extract(ctx, carrierOf(&m)))
			if t.ContinueTrace && from.IsValid() {
				ctx = trace.ContextWithRemoteSpanContext(ctx, from)
			}
			ctx, span := tracer.Start(ctx, "process "+m.Topic, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithLinks(trace.Link{SpanContext: from}),
				trace.WithAttributes(append(about, attribute.String("messaging.message.id", id), attribute.Int("messaging.message.attempt", m.Attempt))...))
			defer span.End()
			lag.Record(ctx, began.Sub(m.Time).Seconds(), metric.WithAttributes(about...))
			err := next(ctx, m)
			if err != nil {
				about = append(about, attribute.String("error.type", [...]string{"failed", "hopeless", "blameless"}[messaging.Classify(err)]))
				span.SetStatus(codes.Error, err.Error())
			}
			took.Record(ctx, time.Since(began).Seconds(), metric.WithAttributes(about...))
			return err
		}
	}
}

// carrierOf returns the trace context of a message. The fields of a plain stream entry, such as a job
// from Node.js or Python, are in its value.
func carrierOf(m *messaging.Message) propagation.MapCarrier {
	if len(m.Headers) > 0 || m.Origin == "" || !bytes.Contains(m.Value, []byte(`"traceparent"`)) {
		return m.Headers
	}
	var fields struct{ Traceparent, Tracestate string }
	_ = json.Unmarshal(m.Value, &fields) // any other value has no trace context
	return propagation.MapCarrier{"traceparent": fields.Traceparent, "tracestate": fields.Tracestate}
}
