import { describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { surfaceRig } from './surface-rig.ts';

describe('the requests of a broker', () => {
  it('are audited if they register or depart, whatever their result, and otherwise counted', async () => {
    const { leader, audit, guard, usage, connect } = surfaceRig();
    const { ask, register } = connect();
    await register();
    await ask('heartbeat');
    await ask('shutdown', { step: 'stopping' });
    leader.failure = new EvenkeelError('no_leader', 'none');
    await ask('leave');
    await ask('report');
    expect(audit).toEqual([
      ['broker/register', 'ok', 40],
      ['broker/shutdown', 'ok', undefined],
      ['broker/leave', 'no_leader', undefined],
    ]);
    expect([Object.fromEntries(guard.counts.routine), usage.calls]).toEqual([{ heartbeat: 1, report: 1 }, 0]);
  });

  it('count against their principal while they wait, and a departure beyond the limit is audited', async () => {
    const { leader, audit, usage, connect } = surfaceRig();
    const { ask, register } = connect();
    await register();
    leader.block();
    await Promise.all(Array.from({ length: 65 }, () => ask('report')));
    await ask('leave');
    expect([usage.calls, audit.slice(1)]).toEqual([64, [['broker/leave', 'overloaded', undefined]]]);
  });

  const shards = Array.from({ length: 60 }, () => ({ shard: 's/0', generation: 1 }));
  it.each([
    ['heartbeat', 0, {}],
    ['confirm', 3, { shards }],
    ['leave', 20, {}],
    ['watch', 1, {}],
    ['watch', 0, { fromRevision: 1 }],
  ])('slow their principal by their work: %s counts as %d more', async (type, cost, fields) => {
    const { usage, connect } = surfaceRig();
    const { ask, register } = connect();
    await register();
    usage.charged = 0;
    await ask(type, fields);
    expect(usage.charged).toBe(cost);
  });

  it('count towards the limit of registrations unless they resume one', async () => {
    const { usage, connect } = surfaceRig();
    await connect().register('b1');
    await connect().register('b1', 1);
    expect(usage.registrations).toBe(1);
  });

  it.each([
    [true, 0],
    [false, 1],
  ])(
    'on a node that may have missed a revocation (%s) write %d times before it has caught up',
    async (may, times) => {
      const { barrier, asked, usage, connect } = surfaceRig();
      usage.mayBeRevoked = may;
      barrier.block();
      await connect().register();
      expect(asked).toHaveLength(times);
    },
  );
});
