// A worker under the instrumentation of OpenTelemetry. It answers with the trace of its route, and prints each span.
import { createRequire } from 'node:module';
import { trace } from '@opentelemetry/api';
import { registerInstrumentations } from '@opentelemetry/instrumentation';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';

const printer = {
  onStart() {},
  onEnd: (span) => console.log(`span ${span.kind === 1 ? 'server' : 'client'} ${span.spanContext().traceId}`),
  forceFlush: async () => {},
  shutdown: async () => {},
};
new NodeTracerProvider({ spanProcessors: [printer] }).register();
registerInstrumentations({ instrumentations: [new HttpInstrumentation()] });
// The instrumentation patches `node:http` when it is required, which must come before the first import of it.
const http = createRequire(import.meta.url)('node:http');
const { joinCluster } = await import('../../../dist/src/client/index.js');

const [endpoints, port] = process.argv.slice(2);
const worker = await joinCluster({
  ...{ id: `w${port}`, endpoints, address: `http://127.0.0.1:${port}`, timeoutMs: 60_000 },
  resources: { traced: { shards: 1 } },
  onShard: () => console.log('owns'),
});
const server = http.createServer((_, response) => response.end(trace.getActiveSpan()?.spanContext().traceId));
worker.serve(server, { resource: 'traced', key: () => 'key' });
server.listen(Number(port), '127.0.0.1', () => console.log('listens'));
