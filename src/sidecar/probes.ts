import { createServer, type Server } from 'node:http';
import type { Worker } from '../client/index.ts';
import { metricsText } from '../platform/text/prometheus.ts';

type Probed = Pick<Worker, 'ready' | 'metrics'>;

/** Returns the server for `/livez`, `/readyz` and `/metrics`. `workerNow` returns `null` until the sidecar serves. */
export function createProbeServer(workerNow: () => Probed | null): Server {
  return createServer(({ url = '' }, response) => {
    const [status, text] = answerTo(url.split('?', 1)[0]!, workerNow());
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
  });
}

function answerTo(path: string, worker: Probed | null): [status: number, text: string] {
  if (path === '/livez') return [200, 'ok'];
  if (path === '/readyz') return worker?.ready === true ? [200, 'ok'] : [503, 'not ready'];
  if (path !== '/metrics') return [404, 'this port serves only /livez, /readyz and /metrics'];
  return [200, metricsText(worker?.metrics() ?? [])];
}
