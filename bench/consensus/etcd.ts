/**
 * The load of `bench/consensus/raft.ts` on three etcd processes: puts of the same values over one gRPC connection to the leader. Does
 * nothing if etcd is not installed.
 *   npm run bench -- etcd [--in-flight 1,16,64,256,1000] [--seconds 5] [--value-bytes 256]
 */
import { parseArgs } from 'node:util';
import { etcdIsInstalled, EtcdGroup, put } from '../support/etcd-group.ts';
import { measure, numbers } from '../support/load.ts';

const DEADLINE_MS = 10_000;

const { values } = parseArgs({
  options: {
    'in-flight': { type: 'string', default: '1,16,64,256,1000' },
    seconds: { type: 'string', default: '5' },
    'value-bytes': { type: 'string', default: '256' },
  },
});

if (!etcdIsInstalled()) process.exit(0);
const group = await EtcdGroup.start();
try {
  const session = group.connect(await group.leader());
  const value = Buffer.alloc(Number(values['value-bytes']), 'x');
  const write = (n: number): Promise<void> => put(session, `bench-${n % 64}`, value, DEADLINE_MS);
  const pids = group.children.map((child) => child.pid ?? 0);
  console.log('etcd');
  await measure(write, pids, { inFlight: numbers(values['in-flight']), seconds: Number(values.seconds) });
  session.destroy();
} finally {
  group.stop();
}
