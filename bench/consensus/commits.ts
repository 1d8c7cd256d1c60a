/**
 * Writes a second through the whole stack.
 *
 * Commits a second, latency and server CPU of three nodes on this machine, through the whole stack: `resource.alter` of a label
 * over one WebSocket to the leader.
 *   npm run bench -- commits [--in-flight 1,16,64,256,1000] [--seconds 5] [--value-bytes 256]
 */
import { parseArgs } from 'node:util';
import { startEvenkeel } from '../support/contenders.ts';
import { measure, numbers } from '../support/load.ts';

const { values } = parseArgs({
  options: {
    'in-flight': { type: 'string', default: '1,16,64,256,1000' },
    seconds: { type: 'string', default: '5' },
    'value-bytes': { type: 'string', default: '256' },
  },
});

const cluster = await startEvenkeel();
try {
  const line = await cluster.writer(await cluster.leader(), Number(values['value-bytes']));
  await measure(line.call, cluster.pids, {
    inFlight: numbers(values['in-flight']),
    seconds: Number(values.seconds),
  });
  line.close();
} finally {
  await cluster.stop();
}
