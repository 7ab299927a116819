"""Runs apart from the other tests, because it needs the optional OpenTelemetry SDK."""

from fixtures import Case, db, until, url
from opentelemetry import metrics, trace
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import millrace

spans = InMemorySpanExporter()
measurements = InMemoryMetricReader()
trace.set_tracer_provider(TracerProvider())
trace.get_tracer_provider().add_span_processor(SimpleSpanProcessor(spans))
metrics.set_meter_provider(MeterProvider([measurements]))


class TelemetryTest(Case):
    async def test_handlers_continue_the_trace_of_the_producer(self):
        def plain(job):
            trace.get_current_span().set_attribute("fails", False)

        async def failing(job):
            trace.get_current_span().set_attribute("fails", True)
            raise ValueError("boom")

        spans.clear()
        await self.open(telemetry=True).add({"traceparent": "of an earlier job"})
        for handler in plain, failing:
            self.work(handler, group=handler.__name__, telemetry=True, max_attempts=1)
        await until(lambda: len(spans.get_finished_spans()) == 3)
        send, *attempts = spans.get_finished_spans()
        self.assertEqual((send.name, send.kind), (f"send {self.name}", trace.SpanKind.PRODUCER))
        for span in attempts:
            self.assertEqual({span.parent.span_id, span.links[0].context.span_id}, {send.context.span_id})
            self.assertEqual(span.status.is_ok, not span.attributes["fails"])
        scopes = measurements.get_metrics_data().resource_metrics[0].scope_metrics
        names = {metric.name for scope in scopes if scope.scope.name == "millrace" for metric in scope.metrics}
        self.assertEqual(
            names, {"messaging.client.operation.duration", "messaging.process.duration", "messaging.process.lag"}
        )
        by_name = {metric.name: metric for scope in scopes for metric in scope.metrics}
        point = by_name["messaging.process.duration"].data.data_points[0]
        self.assertEqual((point.explicit_bounds[0], point.explicit_bounds[-1]), (0.005, 10))
        self.assertEqual(point.attributes["messaging.system"], "millrace")
        self.assertEqual(point.attributes["messaging.operation.name"], "process")
        points = by_name["messaging.process.duration"].data.data_points
        self.assertEqual({each.attributes["messaging.consumer.group.name"] for each in points}, {"plain", "failing"})

    async def test_typed_jobs_have_their_type_if_it_is_known(self) -> None:
        mail = millrace.JobType[int, None]("mail")
        spans.clear()
        db.xadd(self.name, {"type": "too long for the server to route" * 10, "data": "1"})
        await mail.add_async(self.open(telemetry=True), 1)
        self.serve(
            millrace.TypedWorker(self.name, [mail.handle(lambda *_: None)], url=url, concurrency=1, telemetry=True)
        )
        await until(lambda: len(spans.get_finished_spans()) >= 3)
        types = [span.attributes.get("messaging.job.type") for span in spans.get_finished_spans()[:3]]
        self.assertCountEqual(types, ["mail", None, "mail"])
        scopes = measurements.get_metrics_data().resource_metrics[0].scope_metrics
        labels = {
            (metric.name, point.attributes.get("messaging.job.type"), point.attributes.get("error.type"))
            for scope in scopes
            for metric in scope.metrics
            for point in metric.data.data_points
            if point.attributes.get("messaging.destination.name") == self.name and "lag" not in metric.name
        }
        want = {
            ("messaging.client.operation.duration", "mail", None),
            ("messaging.process.duration", "mail", None),
            ("messaging.process.duration", None, "blameless"),
        }
        self.assertEqual(labels, want)

    async def test_trace_is_added_only_on_request_and_not_to_recurring_jobs(self):
        await self.queue.add({"n": 1})
        traced = self.open(telemetry=True)
        await traced.add_many([{"n": 1}])
        await traced.add({"n": 1}, id="hourly", every=3600)
        self.assertEqual([list(fields) for _, fields in db.xrange(self.name)], [[b"n"], [b"n", b"traceparent"]])
        self.assertEqual(db.execute_command("XQ.SCHEDULED", self.name, "-", "+")[0][3], [b"n", b"1"])
