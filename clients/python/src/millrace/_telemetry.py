"""Spans and metrics for OpenTelemetry, with the names of the Go library. It is imported only on request."""

import contextlib
import importlib
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from ._checks import check_flag
from ._failure import summarize
from ._handler_errors import PermanentError
from ._job import Job

MESSAGE_COUNT = "messaging.batch.message_count"
JOB_TYPE = "messaging.job.type"
# The bucket boundaries of OpenTelemetry's conventions for messaging, in seconds.
BOUNDARIES = (0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10)
LAG_BOUNDARIES = (*BOUNDARIES, 30, 60, 300, 900, 3600, 10_800)


def _api(module: str) -> Any:
    return importlib.import_module(f"opentelemetry.{module}")


def _histogram(name: str, description: str, boundaries: tuple[float, ...] = BOUNDARIES) -> Any:
    create = _api("metrics").get_meter("millrace").create_histogram
    try:
        return create(name, "s", description, explicit_bucket_boundaries_advisory=boundaries)
    except TypeError:  # before opentelemetry-api 1.30
        return create(name, "s", description)


@dataclass
class Operation:
    span: Any
    durations: Any
    attributes: dict[str, str]
    began: float

    def activate(self) -> None:
        """Makes the span current, in a context that ends with the handler."""
        _api("context").attach(_api("trace").set_span_in_context(self.span))

    def end_attempt(self, error: BaseException | None, is_counted: bool) -> None:
        kind = "hopeless" if isinstance(error, PermanentError) else "failed"
        self.end(error, kind if is_counted else "blameless")

    def end(self, error: BaseException | None = None, kind: str = "") -> None:
        attributes = self.attributes
        if error is not None:
            attributes = attributes | {"error.type": kind}
            trace = _api("trace")
            self.span.set_status(trace.Status(trace.StatusCode.ERROR, summarize(error)))
        self.durations.record(time.monotonic() - self.began, attributes)
        self.span.end()


class Telemetry:
    def __init__(self, stream: str, group: str) -> None:
        self._stream = stream
        self._group = group
        self._trace = _api("trace")
        self._tracer = self._trace.get_tracer("millrace")
        self._w3c = _api("trace.propagation.tracecontext").TraceContextTextMapPropagator()
        self._sends = _histogram("messaging.client.operation.duration", "Duration of publish operations.")
        self._handlers = _histogram("messaging.process.duration", "Duration of message handlers.")
        self._lag = _histogram("messaging.process.lag", "Age of a message when its handler started.", LAG_BOUNDARIES)

    @contextlib.contextmanager
    def send(self, count: int, job_type: str | None) -> Iterator[list[bytes]]:
        """Yields the names and values of the fields that carry the trace."""
        attributes = self._attributes("send", job_type)
        span = self._tracer.start_span(
            f"send {self._stream}", kind=self._trace.SpanKind.PRODUCER, attributes={**attributes, MESSAGE_COUNT: count}
        )
        operation = Operation(span, self._sends, attributes, time.monotonic())
        fields: dict[str, str] = {}
        self._w3c.inject(fields, self._trace.set_span_in_context(span))
        try:
            yield [word.encode() for pair in fields.items() for word in pair]
        except BaseException as error:
            operation.end(error, type(error).__name__)
            raise
        operation.end()

    def process(self, job: Job, job_type: str | None) -> Operation:
        attributes = self._attributes("process", job_type) | {"messaging.consumer.group.name": self._group}
        parent = self._w3c.extract(job.fields)
        sender = self._trace.get_current_span(parent).get_span_context()
        span = self._tracer.start_span(
            f"process {self._stream}",
            context=parent,
            kind=self._trace.SpanKind.CONSUMER,
            links=[self._trace.Link(sender)] if sender.is_valid else [],
            attributes={**attributes, "messaging.message.id": job.id, "messaging.message.attempt": job.attempt},
        )
        added = int(job.id.partition("-")[0]) / 1000
        self._lag.record(max(time.time() - added, 0), attributes)
        return Operation(span, self._handlers, attributes, time.monotonic())

    def _attributes(self, operation: str, job_type: str | None) -> dict[str, str]:
        return {
            "messaging.system": "millrace",
            "messaging.destination.name": self._stream,
            "messaging.operation.name": operation,
            "messaging.operation.type": operation,
        } | ({} if job_type is None else {JOB_TYPE: job_type})


def load_telemetry(enabled: bool, stream: str, group: str = "") -> Telemetry | None:
    try:
        return Telemetry(stream, group) if check_flag("telemetry", enabled) else None
    except ImportError as error:
        raise ImportError("the option telemetry needs the package opentelemetry-api") from error


def sending(
    telemetry: Telemetry | None, count: int, job_type: str | None = None
) -> contextlib.AbstractContextManager[list[bytes]]:
    return telemetry.send(count, job_type) if telemetry else contextlib.nullcontext([])


def with_trace(words: list[bytes], trace: list[bytes]) -> list[bytes]:
    """Replaces the trace of a job, which has one if a handler passes its own fields on."""
    if not trace:
        return words
    fields = zip(words[::2], words[1::2], strict=True)
    return [word for pair in fields if pair[0] not in (b"traceparent", b"tracestate") for word in pair] + trace
