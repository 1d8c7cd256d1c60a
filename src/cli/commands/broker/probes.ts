import type { Broker } from '../../../client/index.ts';
import type { ListenOptions } from '../../../platform/net/net.ts';
import { metricsText } from '../../../platform/text/prometheus.ts';

const PROBES = ['/livez', '/readyz', '/metrics'];

/** Returns a listener's options for the probes of `broker run`. */
export function probeListenOptions(broker: Pick<Broker, 'whyNotReady' | 'metrics'>): ListenOptions {
  return {
    routes: {},
    probes: PROBES,
    http({ url = '' }, response) {
      const [path = ''] = url.split('?', 1);
      const answer = (status: number, text: string): void =>
        void response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
      if (!PROBES.includes(path)) return answer(404, 'this port serves only /livez, /readyz and /metrics');
      if (path === '/metrics') return answer(200, metricsText(broker.metrics()));
      const reason = path === '/readyz' ? broker.whyNotReady() : null;
      return reason === null ? answer(200, 'ok') : answer(503, `not ok: ${reason}`);
    },
  };
}
