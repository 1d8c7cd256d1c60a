// Keeps a call in its caller's trace of OpenTelemetry.
//
// Every version 1 of its API registers the program's tracer under one global symbol, so that copies of the API find each other.
// We read that symbol, because a bundled copy would ignore a program whose API is older than ours.
import type {
  ContextManager,
  SpanKind,
  SpanStatusCode,
  TextMapGetter,
  TextMapPropagator,
  TextMapSetter,
  TracerProvider,
} from '@opentelemetry/api';
import { textOf } from '../../platform/thrown.ts';

const REGISTRY = Symbol.for('opentelemetry.js.api.1');
/* oxlint-disable typescript/no-unsafe-enum-assignment -- The enums themselves would bring the API into the bundle. */
const KINDS: Record<'server' | 'client', SpanKind> = { server: 1, client: 2 };
const FAILED: SpanStatusCode = 2;
/* oxlint-enable typescript/no-unsafe-enum-assignment */

export type TraceHeaders = Record<string, string>;

interface Registry {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator<TraceHeaders>;
}

const HEADERS: TextMapGetter<TraceHeaders> & TextMapSetter<TraceHeaders> = {
  keys: (headers) => Object.keys(headers),
  get: (headers, name) => headers[name],
  set: (headers, name, value) => void (headers[name] = value),
};

function registry(): Registry {
  return (Reflect.get(globalThis, REGISTRY) as Registry | undefined) ?? {};
}

/** Returns the headers that name the present span, or `undefined` if the program has no tracer. */
export function traceHeaders(): TraceHeaders | undefined {
  const { context, propagation } = registry();
  if (context === undefined || propagation === undefined) return undefined;
  const headers = {};
  propagation.inject(context.active(), headers, HEADERS);
  return headers;
}

/**
 * Runs one end of a call in a span, if the program has a tracer.
 *
 * @param caller The caller's `traceHeaders`, on the owner.
 */
export function inSpan<T>(
  {
    kind,
    resource,
    caller,
  }: { kind: keyof typeof KINDS; resource: string; caller?: TraceHeaders | undefined },
  work: () => Promise<T>,
): Promise<T> {
  const { trace, context, propagation } = registry();
  if (trace === undefined || context === undefined) return work();
  const parent = (caller && propagation?.extract(context.active(), caller, HEADERS)) ?? context.active();
  const options = { kind: KINDS[kind], attributes: { 'evenkeel.resource': resource } };
  return trace.getTracer('evenkeel').startActiveSpan(`call ${resource}`, options, parent, async (span) => {
    try {
      return await work();
    } catch (thrown) {
      span.setStatus({ code: FAILED, message: textOf(thrown) });
      throw thrown;
    } finally {
      span.end();
    }
  });
}
