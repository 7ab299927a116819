import type * as OpenTelemetry from '@opentelemetry/api'
import { retryOf, textOf, toError } from './errors.js'
import type { Job } from './job.js'
import { checkFlag } from './options.js'
import { ForeignJob } from './policy.js'
import { now } from './time.js'

const SCOPE = 'millrace'
const TYPE_ATTRIBUTE = 'messaging.job.type'
const TRACEPARENT = /^(?!ff)[\da-f]{2}-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})(?:-|$)/
const METRICS = {
  'messaging.client.operation.duration': 'Duration of publish operations.',
  'messaging.process.duration': 'Duration of message handlers.',
  'messaging.process.lag': 'Age of a message when its handler started.',
}

/** The bucket boundaries of OpenTelemetry's conventions for messaging, in seconds. */
const BOUNDARIES = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10]
const LAG_BOUNDARIES = [...BOUNDARIES, 30, 60, 300, 900, 3600, 10_800]

type Metric = keyof typeof METRICS

/** Spans and metrics with the names of the Go library, for the program's global providers. */
export class Telemetry {
  readonly #api = loadApi()
  readonly #tracer = this.#api.trace.getTracer(SCOPE)
  readonly #histograms: Partial<Record<Metric, OpenTelemetry.Histogram>> = {}
  readonly #stream: string
  readonly #group: string | undefined

  static ifEnabled(option: boolean | undefined, stream: string, group?: string): Telemetry | undefined {
    return checkFlag('telemetry', option) ? new Telemetry(stream, group) : undefined
  }

  constructor(stream: string, group?: string) {
    this.#stream = stream
    this.#group = group
  }

  /** Runs `add` in a span, and passes it the fields that identify the span. */
  async send<T>(add: (trace?: object) => Promise<T>, count: () => number, type?: string): Promise<T> {
    const began = now()
    const attributes = this.#attributes('send', type)
    const span = this.#tracer.startSpan(`send ${this.#stream}`, { kind: this.#api.SpanKind.PRODUCER, attributes })
    try {
      return await add(this.#inject(span.spanContext()))
    } catch (error) {
      attributes['error.type'] = toError(error).name
      span.setStatus({ code: this.#api.SpanStatusCode.ERROR, message: textOf(error) })
      throw error
    } finally {
      span.setAttribute('messaging.batch.message_count', count())
      span.end()
      this.#record('messaging.client.operation.duration', now() - began, attributes)
    }
  }

  /** Runs an attempt in a span, which is a child of the span that added the job. */
  async process(job: Job, type: string | undefined, attempt: () => unknown): Promise<unknown> {
    const { context, trace, ROOT_CONTEXT, SpanKind, SpanStatusCode } = this.#api
    const began = now()
    const attributes = this.#attributes('process', type)
    attributes['messaging.consumer.group.name'] = this.#group
    const sender = this.#extract(job.fields)
    const parent = sender ? trace.setSpanContext(ROOT_CONTEXT, sender) : ROOT_CONTEXT
    const span = this.#tracer.startSpan(`process ${this.#stream}`, {
      kind: SpanKind.CONSUMER,
      links: sender ? [{ context: sender }] : [],
      attributes: { ...attributes, 'messaging.message.id': job.id, 'messaging.message.attempt': job.attempt },
    }, parent)
    this.#record('messaging.process.lag', Math.max(Date.now() - parseInt(job.id), 0), { ...attributes })
    try {
      return await context.with(trace.setSpan(parent, span), attempt)
    } catch (error) {
      attributes['error.type'] = classOf(error)
      span.setStatus({ code: SpanStatusCode.ERROR, message: textOf(error) })
      throw error
    } finally {
      span.end()
      this.#record('messaging.process.duration', now() - began, attributes)
    }
  }

  #attributes(operation: string, type?: string): OpenTelemetry.Attributes {
    return {
      'messaging.system': 'millrace',
      'messaging.destination.name': this.#stream,
      'messaging.operation.name': operation,
      'messaging.operation.type': operation,
      ...type === undefined ? {} : { [TYPE_ATTRIBUTE]: type },
    }
  }

  #record(name: Metric, milliseconds: number, attributes: OpenTelemetry.Attributes): void {
    this.#histograms[name] ??= this.#api.metrics.getMeter(SCOPE).createHistogram(name, {
      unit: 's',
      description: METRICS[name],
      advice: { explicitBucketBoundaries: name === 'messaging.process.lag' ? LAG_BOUNDARIES : BOUNDARIES },
    })
    this.#histograms[name].record(milliseconds / 1000, attributes)
  }

  /** The format is W3C's, whichever propagator the program uses, so that every worker can read it. */
  #inject(span: OpenTelemetry.SpanContext): object | undefined {
    if (!this.#api.isSpanContextValid(span)) {
      return undefined
    }
    return {
      traceparent: `00-${span.traceId}-${span.spanId}-${span.traceFlags.toString(16).padStart(2, '0')}`,
      tracestate: span.traceState?.serialize() || undefined,
    }
  }

  #extract({ traceparent = '', tracestate }: Job['fields']): OpenTelemetry.SpanContext | undefined {
    const [, traceId = '', spanId = '', flags = ''] = TRACEPARENT.exec(traceparent) ?? []
    const traceState = tracestate ? this.#api.createTraceState(tracestate) : undefined
    const span = { traceId, spanId, traceFlags: parseInt(flags, 16), traceState, isRemote: true }
    return this.#api.isSpanContextValid(span) ? span : undefined
  }
}

function classOf(error: unknown): string {
  const retry = retryOf(error)
  if (retry === 'never') {
    return 'hopeless'
  }
  return retry !== undefined && error instanceof ForeignJob ? 'blameless' : 'failed'
}

function loadApi(): typeof OpenTelemetry {
  try {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- the dependency is optional
    return require('@opentelemetry/api') as typeof OpenTelemetry
  } catch (cause) {
    throw new Error('the option telemetry needs a package: run npm install @opentelemetry/api', { cause })
  }
}
