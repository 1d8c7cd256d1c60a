import { expect, it, onTestFinished } from 'vitest';
import { Guard, OPEN_ACCESS, type Authorization } from '../../../src/access/index.ts';
import { noQuota, PROPOSAL_WINDOW, PrincipalQuota, QUOTAS } from '../../../src/access/quota.ts';
import {
  BYTES_PER_REQUEST,
  REQUEST_BURST,
  REQUESTS_PER_TURN,
  Throttle,
} from '../../../src/access/throttle.ts';
import { createSystemClock, createSystemRandom } from '../../../src/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import type { Connection } from '../../../src/platform/net/net.ts';
import { inSeries } from '../../../src/platform/semaphore.ts';
import { Permit } from '../../../src/wire/rpc/limits/permit.ts';
import { AnswerMemory } from '../../../src/wire/rpc/limits/answer-memory.ts';
import {
  CallSlots,
  MAX_CALLS,
  MAX_CALLS_PER_CLIENT,
  RESERVE_FOR_QUIET,
  type Client,
} from '../../../src/wire/rpc/limits/call-slots.ts';
import { findMethod } from '../../../src/wire/index.ts';
import { GuardedConnection } from '../../../src/wire/guarded-connection.ts';
import { Caller } from '../../../src/wire/rpc/call.ts';
import { HarnessNode } from '../../support/fakes/admin-node.ts';
import { until } from '../../support/processes/cluster.ts';

const clock = { ...createSystemClock(), now: () => 0 };
const quotaOf = (): PrincipalQuota => new PrincipalQuota('ann', { clock, perSecond: 1_000, onLimit() {} });
const clientOf = (quota = noQuota()): Client => ({
  authorization: { quota } as Authorization,
  subscriber: null,
});

/** Returns how often the action succeeds before it is refused as `overloaded`. */
function untilOverloaded(action: () => unknown): number {
  let count = 0;
  expect(() => {
    for (; count < 10_000; count++) action();
  }).toThrow(expect.objectContaining({ code: 'overloaded' }));
  return count;
}

it('a flood of calls leaves slots for other principals, other connections, quiet clients and health', () => {
  const [slots, quota, first, second] = [new CallSlots(), quotaOf(), clientOf(), clientOf()];
  const taken = [() => clientOf(quota), () => first, () => second, () => clientOf()].map((client) =>
    untilOverloaded(() => slots.take(client(), 'resource.alter')),
  );
  const { limit } = QUOTAS.calls;
  expect(taken).toEqual([
    limit,
    MAX_CALLS_PER_CLIENT,
    MAX_CALLS - MAX_CALLS_PER_CLIENT - limit,
    RESERVE_FOR_QUIET,
  ]);
  expect(untilOverloaded(() => slots.take(first, 'cluster.health'))).toBe(0);
  expect(untilOverloaded(() => slots.take(clientOf(), 'cluster.health'))).toBe(64);
});

it("a principal's large answers do not queue ahead of another's", async () => {
  const [answers, greedy, order] = [new AnswerMemory(clock), quotaOf(), [] as number[]];
  await Promise.all(
    [greedy, greedy, greedy, greedy, quotaOf()].map(async ({ turns }, n) => {
      const leave = await new Permit().enter(inSeries(turns, answers.large));
      order.push(n);
      leave();
    }),
  );
  expect(order).toEqual([0, 4, 1, 2, 3]);
});

it('a principal that leaves long answers unread gets only short ones', async () => {
  const [answers, quota, long] = [new AnswerMemory(clock), quotaOf(), 'x'.repeat(20_000)];
  quota.take('unread', QUOTAS.unread.limit - 1);
  const last = await answers.write(long, undefined, quota);
  await expect(answers.write(long, undefined, quota)).rejects.toMatchObject({ code: 'overloaded' });
  await answers.write('short', undefined, quota);
  last.release();
  await answers.write(long, undefined, quota);
});

it("a principal with too much unread on all its connections loses the fullest, and no other's", async () => {
  const guard = new Guard({
    config: { ...OPEN_ACCESS, mode: 'require' },
    node: new HarnessNode(),
    clock,
    random: createSystemRandom(),
    logger: SILENT_LOGGER,
  });
  const dropped: number[] = [];
  for (const [name, mib] of [
    ['eve', 63],
    ['eve', 0],
    ['eve', 50],
    ['eve', 51],
    ['eve', 52],
    ['eve', 60],
    ['ann', 200],
    ['ann', 1],
  ] as const) {
    const certificate = { uris: [`evenkeel://test/view/${name}`], expiresAtMs: Infinity };
    const connection = {
      handshake: { host: 'a', headers: {}, certificate },
      terminate: () => dropped.push(mib),
    } as unknown as Connection;
    const guarded = new GuardedConnection(
      connection,
      { guard, clock },
      { unreadBytes: () => mib * 2 ** 20, async onMessage() {}, onEnd() {} },
    );
    onTestFinished(() => guarded.drop());
  }
  guard.start();
  onTestFinished(() => guard.stop());
  await until('a check', async () => dropped.length > 0);
  expect(dropped).toEqual([60, 63]);
});

it('a throttle lets a few messages through in each turn, and a long one uses up the pace by its size', () => {
  const [turns, delays] = [[] as (() => void)[], [] as number[]];
  const manual = {
    ...clock,
    defer: (run: () => void) => void turns.push(run),
    setTimeout: (_: unknown, ms: number) => ({ n: delays.push(ms) }),
  };
  const throttle = new Throttle(manual, 1_000, () => {});
  let passed = 0;
  for (let n = 0; n < 30; n++) {
    if (throttle.admit(n === 20 ? REQUEST_BURST * BYTES_PER_REQUEST : 0, () => (passed += 1))) passed += 1;
  }
  const byTurn = [passed];
  for (const turn of turns) {
    turn();
    byTurn.push(passed);
  }
  expect([byTurn, delays, throttle.isIdle]).toEqual([
    [REQUESTS_PER_TURN, 2 * REQUESTS_PER_TURN, 21],
    [22],
    false,
  ]);
});

it('a principal has few proposals under way, and one that waits past its deadline or its credentials is never made', async () => {
  const node = new HarnessNode();
  const guard = new Guard({
    config: OPEN_ACCESS,
    node,
    clock,
    random: createSystemRandom(),
    logger: SILENT_LOGGER,
  });
  const certified = { name: 'cert:admin/ann', role: 'admin' as const, expiresAtMs: Infinity, tokenId: null };
  const client = {
    authorization: await guard.login({ address: 'a', token: null, certified }, () => {}),
    subscriber: null,
  };
  const caller = new Caller({ node, clock, guard, onFault() {} });
  const write = (deadlineMs = 60_000): Promise<unknown> =>
    caller.call(findMethod('session.open')!, { deadlineMs }, { client });
  const commits: (() => void)[] = [];
  node.onPropose = () => new Promise((resolve) => void commits.push(resolve));
  const [first, late, waiting] = [Array.from({ length: PROPOSAL_WINDOW }, () => write()), write(1), write()];
  await expect(late).rejects.toMatchObject({ code: 'deadline_exceeded' });
  certified.expiresAtMs = 0;
  for (const commit of commits) commit();
  await expect(waiting).rejects.toMatchObject({ code: 'unauthenticated' });
  await Promise.all(first);
  expect(node.proposed).toHaveLength(PROPOSAL_WINDOW);
});
