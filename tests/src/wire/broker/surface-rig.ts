import type { Authorization } from '../../../../src/access/index.ts';
import { noQuota, type Quota } from '../../../../src/access/quota.ts';
import { JSON_SUBPROTOCOL } from '../../../../src/protocol/index.ts';
import { createBrokerSurface } from '../../../../src/wire/index.ts';
import { HarnessNode } from '../../../support/fakes/admin-node.ts';
import { openGuard } from '../../../support/fakes/open-guard.ts';
import { Latch, ScriptedConnection, type Message } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const GATHER_MS = 250;

/** The surface for brokers of one node, with a leader that accepts everything and a principal that may do all. */
export function surfaceRig() {
  const [node, clock] = [new HarnessNode(), new VirtualClock({ thorough: true })];
  const [leader, barrier] = [new Latch(), new Latch()];
  const asked: Message[] = [];
  node.onBarrier = () => barrier.pass();
  for (const name of ['register', 'heartbeat', 'report', 'confirm', 'leave', 'shutdown', 'disconnected']) {
    node.serve(`broker.${name}`, async (params: Message) => {
      asked.push({ name, ...params });
      const id = (params['broker'] as { id: string }).id;
      const registered = name === 'register' && { ...node.harness.register(id), session: 77, revision: 40 };
      await leader.pass();
      return { ...registered };
    });
  }

  node.serve('broker.heartbeats', async ({ sessions }: { sessions: Message[] }) => {
    for (const params of sessions) asked.push({ name: 'heartbeat', ...params });
    await leader.pass();
    return sessions.map(() => ({}));
  });

  const usage = { calls: 0, watches: 0, charged: 0, registrations: 0, mayBeRevoked: false };
  const audit: unknown[][] = [];
  const quota: Quota = {
    ...noQuota(),
    take(what) {
      const counted = what === 'calls' ? 'calls' : 'watches';
      let amount = 1;
      usage[counted]++;
      return () => {
        usage[counted] -= amount;
        amount = 0;
      };
    },
    register: () => void usage.registrations++,
    throttle: {
      admit: () => true,
      charge: (requests: number) => (usage.charged += requests),
      chargeReplay: (revisions: number) => (usage.charged += revisions),
    } as unknown as Quota['throttle'],
  };
  const guard = openGuard(node, clock);
  const waive = guard.waive.bind(guard);
  guard.waive = (credentials): Authorization => ({
    ...waive(credentials),
    quota,
    mayBeRevoked: () => usage.mayBeRevoked,
    record: ({ method }, result, revision) => void audit.push([method, result, revision]),
  });
  const surface = createBrokerSurface({ node, clock, guard });

  const connect = () => {
    const socket = new ScriptedConnection(JSON_SUBPROTOCOL);
    surface.route.onConnection(socket);
    let lastId = 0;
    /** Returns the answer, if it comes without any time passing, apart from that in which heartbeats are gathered. */
    const ask = async (type: string, fields: object = {}): Promise<Message | undefined> => {
      const id = ++lastId;
      socket.say({ id, type, incarnation: 1, shards: [], ...fields });
      await (type === 'heartbeat' ? clock.advance(GATHER_MS) : clock.settle());
      return socket.sent.find((message) => message['id'] === id);
    };
    const register = (id = 'b1', incarnation: number | null = null) =>
      ask('register', { clusterId: 'test', incarnation, broker: { id, addresses: {} } });
    return { socket, ask, register };
  };
  return { node, clock, leader, barrier, asked, usage, audit, guard, surface, connect };
}
