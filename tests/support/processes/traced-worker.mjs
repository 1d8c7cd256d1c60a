// A worker under the instrumentation of OpenTelemetry. It answers with the trace of its route or handler, and prints each span.
import { createRequire } from 'node:module';
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { registerInstrumentations } from '@opentelemetry/instrumentation';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { TracerProvider } from '@opentelemetry/sdk-trace';

const printer = {
  onStart() {},
  onEnd: (span) => console.log(`span ${span.kind === 1 ? 'server' : 'client'} ${span.spanContext().traceId}`),
  forceFlush: async () => {},
  shutdown: async () => {},
};
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [printer] }));
registerInstrumentations({ instrumentations: [new HttpInstrumentation()] });
// The instrumentation patches `node:http` when it is required, which must come before the first import of it.
const http = createRequire(import.meta.url)('node:http');
const { joinCluster } = await import('../../../dist/src/client/index.js');

const traceId = () => trace.getActiveSpan()?.spanContext().traceId;
const [endpoints, port] = process.argv.slice(2);
const worker = await joinCluster({
  ...{ id: `w${port}`, endpoints, address: `http://127.0.0.1:${port}`, timeoutMs: 60_000 },
  resources: { traced: { shards: 1 } },
  onShard: () => console.log('owns'),
  onCall: { traced: traceId },
});
const server = http.createServer(({ url }, response) => {
  if (url === '/call') worker.call('traced', 'key', null).then((id) => response.end(id), console.error);
  else response.end(traceId());
});
worker.serve(server, { resource: 'traced', key: ({ url }) => (url === '/call' ? null : 'key') });
server.listen(Number(port), '127.0.0.1', () => console.log('listens'));
