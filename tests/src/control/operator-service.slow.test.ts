import { beforeEach, describe, expect, it } from 'vitest';
import type { Command } from '../../../src/command/index.ts';
import { BrokerWorld, type WorldBroker } from '../../support/worlds/broker-world.ts';
import type { LocalMember } from '../../support/fakes/local-control-plane.ts';
import { registration, replicated, resource } from '../../support/rows.ts';

describe("operators' requests to the leader", () => {
  let w: BrokerWorld;
  let brokers: Map<string, WorldBroker>;
  const shard = 'stream:orders/0';
  const row = () => w.quorum.machine.view.assignments.get(shard);
  const idle = () => w.quorum.machine.view.assignments.list().every(({ move }) => move === null);

  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    brokers = new Map();
    for (const id of ['b1', 'b2', 'b3']) {
      brokers.set(id, w.broker(id, { seedRecords: 2_000, copyRate: 200 }));
    }
    await w.write({ type: 'createResource', resource: replicated('orders', 3) });
    await w.until('all shards are active', () => {
      const rows = w.quorum.machine.view.assignments.list();
      return rows.length === 3 && rows.every(({ state }) => state === 'active') && idle();
    });
    await w.advance(3_000);
  });

  function node(): LocalMember {
    const found = w.nodes.get('n2')?.node;
    if (found === undefined) throw new Error('no n2');
    return found;
  }

  function ask(method: string, params: object): Promise<unknown> {
    return w.outcome(node().askLeader(method, params));
  }

  const start = (params: object) =>
    ask('move.start', {
      shard,
      role: 'leader',
      from: null,
      expectedGeneration: null,
      dryRun: false,
      request: null,
      ...params,
    });

  /** The broker without a copy of the shard. */
  const stranger = () => ['b1', 'b2', 'b3'].find((id) => !row()?.replicas.includes(id)) ?? '';
  const follower = () => row()?.replicas.find((id) => id !== row()?.leader) ?? '';

  it('placement.status says whether the cluster is level', async () => {
    expect(await ask('placement.status', {})).toEqual({
      paused: false,
      level: true,
      leaderMovesLeft: 0,
      movesInFlight: 0,
    });
    // Once the stream exists, the status must not come from an older plan that calls the cluster level.
    await w.write({ type: 'createResource', resource: replicated('more', 6) });
    while (!((await ask('placement.status', {})) as { level: boolean }).level) await w.advance(10);
    expect(w.quorum.machine.view.assignments.size).toBe(9);
    await w.until('no move is in flight', idle);
    await start({ to: stranger() });
    expect(await ask('placement.status', {})).toMatchObject({ level: false, movesInFlight: 1 });
  });

  it('placement.plan returns the full plan and writes nothing', async () => {
    const entries = w.quorum.log.length;
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    await w.write({ type: 'createResource', resource: resource('more', 2, { replicationFactor: 1 }) });
    const answer = await ask('placement.plan', {});
    expect(answer).toMatchObject({ minimumLeaderMoves: 0, levels: { copySpreadTotal: expect.any(Number) } });
    expect(w.quorum.log.length - entries).toBeLessThanOrEqual(3);
  });

  it('a dry run returns the step and writes nothing', async () => {
    const entries = w.quorum.log.length;
    const generation = row()?.generation;
    expect(await start({ to: stranger(), dryRun: true })).toMatchObject({
      written: false,
      step: 'stage',
      shard,
      from: row()?.leader,
      to: stranger(),
      copies: true,
      generation,
      zonesBefore: 2,
      zonesAfter: 2,
    });
    expect(w.quorum.log).toHaveLength(entries);
  });

  it('an operator can move a shard while the planner is paused', async () => {
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    const to = follower();
    const generation = row()?.generation ?? 0;
    expect(await start({ to, expectedGeneration: generation })).toMatchObject({
      written: true,
      generation: generation + 1,
      copies: false,
    });
    await w.until('it leads', () => row()?.leader === to && row()?.state === 'active');
    expect(row()?.decision).toMatchObject({ reason: 'operator' });
  });

  it('move.start gives the reason when it refuses', async () => {
    const cases: [object, string, RegExp][] = [
      [{ to: row()?.leader }, 'refused', /already leads it/],
      [{ to: 'b9' }, 'not_found', /no broker named b9/],
      [{ shard: 'stream:nope/0', to: 'b1' }, 'not_found', /no shard named/],
      [{ to: stranger(), expectedGeneration: 1 }, 'stale', /is at generation/],
    ];
    for (const [params, code, message] of cases) {
      await expect(start(params)).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
    }
    const to = stranger();
    await start({ to });
    await expect(start({ to })).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/in flight/),
    });
  });

  it('move.cancel before the fence drops the destination and leaves the leader serving', async () => {
    const { leader = '', replicas = [], epoch } = row() ?? {};
    const to = stranger();
    await start({ to });
    await w.until('the copy has begun', () => (brokers.get(to)?.broker.offsets(shard)?.end ?? 0) > 100);
    expect(await ask('move.cancel', { shard, expectedGeneration: null, request: null })).toMatchObject({
      step: 'abandon',
      drops: to,
      detail: expect.stringContaining(to),
    });
    expect(row()).toMatchObject({ leader, replicas, epoch, move: null });
    await w.until('the copy is deleted', () => brokers.get(to)?.broker.offsets(shard) === null);
    await expect(
      ask('move.cancel', { shard, expectedGeneration: null, request: null }),
    ).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/nothing to cancel/),
    });
  });

  it('shard.explain says where a shard is, why, and what happens next', async () => {
    expect(await ask('shard.explain', { shard })).toMatchObject({
      shard,
      assignment: { leader: row()?.leader },
      decision: { rule: expect.any(String), detail: expect.any(String) },
      place: [expect.stringMatching(/leads and has confirmed it/), expect.any(String), expect.any(String)],
      next: [],
      waiting: [],
    });
    await expect(ask('shard.explain', { shard: 'stream:orders/7' })).rejects.toMatchObject({
      code: 'not_found',
    });
  });

  it('shard.abandon works only when no broker can serve the shard and no lease can run', async () => {
    const abandon = () => ask('shard.abandon', { shard, expectedGeneration: null, request: null });
    await expect(abandon()).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/has all records/),
    });
    const holders = [...(row()?.replicas ?? [])];
    for (const id of holders) brokers.get(id)?.process.kill();
    await w.until('both are down', () =>
      holders.every((id) => w.quorum.machine.view.brokers.get(id)?.lifecycle === 'down'),
    );
    await w.advance(1_000);
    const before = row()?.generation ?? 0;
    await abandon();
    await w.until('the remaining broker serves the shard', () => row()?.state === 'active');
    expect(row()?.generation).toBeGreaterThan(before);
    expect(holders).not.toContain(row()?.leader);
  });

  describe('requests that lose a race against another write', () => {
    /** Returns the answer to a request whose step is planned before `changes` and written after them. */
    async function raced(changes: readonly Command[], request: () => Promise<unknown>): Promise<unknown> {
      w.quorum.writesHeld = true;
      const written = changes.map((command) => {
        const done = w.quorum.leader?.propose(command, { deadlineMs: 10_000 }) ?? Promise.resolve();
        done.catch(() => undefined);
        return done;
      });
      await w.advance(100);
      const answer = request().then(
        (value) => value,
        (error: unknown) => error,
      );
      await w.advance(1_000);
      w.quorum.release();
      await w.outcome(Promise.all(written));
      return w.outcome(answer);
    }

    const begin = (params: object) => () =>
      node().askLeader('move.start', {
        ...{ shard, role: 'leader', from: null, expectedGeneration: null, dryRun: false, request: null },
        ...params,
      });
    const resource = { kind: 'stream', name: 'orders', expectedRevision: null } as const;
    const drain = (broker: string): Command => ({ type: 'setDrain', broker, drain: true });
    const again = (id: string): Command => ({
      type: 'registerBroker',
      broker: registration(id, { storeId: 'other' }),
    });

    it.each<[string, () => readonly Command[], string, RegExp]>([
      ['the destination is drained', () => [drain(stranger())], 'stale', /b\d is draining/],
      [
        'the destination registers again',
        () => [again(stranger())],
        'stale',
        /b\d is at incarnation 2, decided for 1/,
      ],
      [
        'the leader registers again',
        () => [again(row()?.leader ?? '')],
        'stale',
        /is at generation \d+, the step was decided for \d+/,
      ],
      [
        'the resource is deleted',
        () => [{ type: 'deleteResource', ...resource }],
        'not_found',
        /no resource has a shard/,
      ],
      [
        'the resource is deleted and created again',
        () => [
          { type: 'deleteResource', ...resource },
          { type: 'createResource', resource: replicated('orders', 3) },
        ],
        'stale',
        /its resource was created at \d+, the row was decided for \d+/,
      ],
    ])('move.start: %s', async (_, changes, code, message) => {
      await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
      const to = stranger();
      expect(await raced(changes(), begin({ to }))).toMatchObject({
        code,
        message: expect.stringMatching(message),
        retriable: false,
      });
      expect(row()?.move ?? null).toBeNull();
    });

    it('move.start: the destination is forgotten', async () => {
      await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
      w.broker('b4');
      await w.until('b4 is registered', () => w.quorum.machine.view.brokers.has('b4'));
      const answer = await raced(
        [{ type: 'removeBroker', broker: 'b4', incarnation: null }],
        begin({ to: 'b4' }),
      );
      expect(answer).toMatchObject({ code: 'stale', message: expect.stringMatching(/b4 is not registered/) });
    });

    it('move.cancel: the leader registers again', async () => {
      const to = stranger();
      await start({ to });
      const ref = { shard, expectedGeneration: null, request: null };
      const answer = await raced([again(row()?.leader ?? '')], () => node().askLeader('move.cancel', ref));
      expect(answer).toMatchObject({
        code: 'stale',
        message: expect.stringMatching(/is at generation \d+, the step was decided for \d+/),
      });
    });

    it('move.cancelAll: the destination registers again, and the cancellation is decided again', async () => {
      const to = stranger();
      await start({ to });
      const leader = w.quorum.leader!;
      const propose = leader.propose.bind(leader);
      let tries = 0;
      leader.propose = async (command, options) => {
        if (command.type === 'placement' && options.by === 'ann' && ++tries === 1)
          await propose(again(to), options);
        return propose(command, options);
      };
      const answer = await ask('move.cancelAll', { scope: 'all', name: '', request: null, by: 'ann' });
      expect(answer).toMatchObject({ cancelled: expect.arrayContaining([shard]), refused: [] });
      expect(tries).toBe(2);
    });

    it('shard.abandon: the shard has changed, even if it could still be abandoned', async () => {
      const holders = [...(row()?.replicas ?? [])];
      for (const id of holders) brokers.get(id)?.process.kill();
      const down = () => holders.every((id) => w.quorum.machine.view.brokers.get(id)?.lifecycle === 'down');
      await w.until('both are down', down);
      await w.advance(1_000);
      const { leader = '', generation = 0 } = row() ?? {};
      const back = again(leader);
      const gone: Command = {
        ...{ type: 'setLifecycle', broker: leader, incarnation: 2, lifecycle: 'left', silentSinceMs: 0 },
      };
      const ref = { shard, expectedGeneration: null, request: null };
      const answer = await raced([back, gone], () => node().askLeader('shard.abandon', ref));
      expect(answer).toMatchObject({
        code: 'stale',
        message: expect.stringMatching(`is at generation \\d+, not ${generation}`),
      });
      expect(row()).toBeDefined();
    });
  });
});
