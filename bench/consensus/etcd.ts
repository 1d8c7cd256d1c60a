/**
 * The load of `bench/consensus/raft.ts` on three etcd processes: puts of the same values over one gRPC connection to the leader. Does
 * nothing if etcd is not installed.
 *   npm run bench -- etcd [--in-flight 1,16,64,256,1000] [--seconds 5] [--value-bytes 256]
 */
import { parseArgs } from 'node:util';
import { startEtcd } from '../support/contenders.ts';
import { etcdIsInstalled } from '../support/etcd-group.ts';
import { measure, numbers } from '../support/load.ts';

const { values } = parseArgs({
  options: {
    'in-flight': { type: 'string', default: '1,16,64,256,1000' },
    seconds: { type: 'string', default: '5' },
    'value-bytes': { type: 'string', default: '256' },
  },
});

if (!etcdIsInstalled()) process.exit(0);
const group = await startEtcd();
try {
  const line = await group.writer(await group.leader(), Number(values['value-bytes']));
  await measure(line.call, group.pids, {
    inFlight: numbers(values['in-flight']),
    seconds: Number(values.seconds),
  });
  line.close();
} finally {
  await group.stop();
}
