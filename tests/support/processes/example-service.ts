import { connect, createServer, type AddressInfo } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { Cluster, freePorts, Process, until } from './cluster.ts';

/** The tests allow no lost lease, so the lease must outlast the pauses of a process on a busy machine. */
const FLAGS = ['--heartbeat-ms', '500', '--lease-ms', '12000', '--expiry-ms', '12500', '--margin-ms', '300'];

export const EXAMPLES = join(import.meta.dirname, '../../../examples');

/** Runs an example until the test ends. */
export function runExample(file: string, args: readonly unknown[], env = {}): Process {
  const program = new Process(args.map(String), env, join(EXAMPLES, file));
  onTestFinished(() => void program.child.kill('SIGKILL'));
  return program;
}

/** One node, and processes of an example behind a balancer that gives each connection to the next of `backends`. */
export async function startExampleService(file: string, moreEnv = {}) {
  const cluster = await Cluster.start({ nodes: 1, flags: FLAGS });
  const admin = new AdminClient({ endpoints: cluster.endpoints });
  const env = {
    EVENKEEL_ENDPOINTS: cluster.endpoints,
    JOURNAL_DIR: join(cluster.directory, 'journals'),
    ...moreEnv,
  };
  const [ports, backends] = [await freePorts(5), new Map<number, Process>()];
  let turn = 0;
  const balancer = createServer((caller) => {
    const backend = connect([...backends.keys()][turn++ % backends.size]!, '127.0.0.1');
    caller.on('error', () => backend.destroy()).pipe(backend);
    backend.on('error', () => caller.destroy()).pipe(caller);
  }).listen(0, '127.0.0.1');
  onTestFinished(async () => {
    balancer.close();
    admin.close();
    await cluster.stop();
  });
  await once(balancer, 'listening');
  const unused = [...ports];
  const ownsShards = async (port: number) =>
    (await admin.call('shard.list', {})).items.some(
      ({ leader, state }) => leader.endsWith(`-${port}`) && state === 'active',
    );
  const remove = (port: number): Process => {
    const program = backends.get(port)!;
    backends.delete(port);
    return program;
  };
  const service = {
    admin,
    ports,
    backends,
    host: `127.0.0.1:${(balancer.address() as AddressInfo).port}`,
    async join() {
      const port = unused.shift()!;
      const program = runExample(file, [port], env);
      await until(`a shard on ${port}`, () => ownsShards(port));
      backends.set(port, program);
    },
    /** Replaces the two oldest workers, one after the other. Each must end by itself. */
    async deploy() {
      for (const port of [...backends.keys()].slice(0, 2)) {
        await service.join();
        const program = remove(port);
        program.child.kill('SIGTERM');
        const { code } = await program.exited;
        if (code !== 0 || program.stderr !== '')
          throw new Error(`${port} ended with ${code}: ${program.stderr}`);
      }
    },
    async kill(port = [...backends.keys()][0]!) {
      remove(port).child.kill('SIGKILL');
      await until('the failover', async () => !(await ownsShards(port)));
    },
  };
  await Promise.all([service.join(), service.join()]);
  return service;
}
