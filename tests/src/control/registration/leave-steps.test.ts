import { beforeEach, describe, expect, it } from 'vitest';
import { leave } from '../../../../src/control/registration/leave.ts';
import type { LeaveParams } from '../../../../src/node/index.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { staged } from '../../../support/rows.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { HandLeader, sessionOf } from '../hand-leader.ts';

const S0 = 'stream:s/0';
let l: HandLeader;
let warnings: string[];
const log = { ...SILENT_LOGGER, warn: (_fields, message) => warnings.push(message) };

beforeEach(() => {
  l = new HandLeader();
  warnings = [];
  l.state.shards(1, ['b1', 'b2']);
});

async function leaves(broker: string, params: Partial<LeaveParams> = {}) {
  const outcome = outcomeOf(
    leave(l.term, l.state.view, { ...sessionOf(broker), drain: false, ...params }, log),
  );
  await l.advance();
  return outcome;
}

const written = (): string[] => l.commands().map(({ type }) => type);

describe('a request to leave', () => {
  it('succeeds without an entry if that incarnation has left, but not for an older one', async () => {
    l.state.broker('b1', { lifecycle: 'left', incarnation: 2 });
    expect(await leaves('b1', { incarnation: 2 })).toEqual({ value: { lifecycle: 'left' } });
    expect((await leaves('b1')).error).toMatchObject({ code: 'stale_incarnation' });
    expect(written()).toEqual([]);
  });

  it('with drain writes the drain once, and returns how far the broker is', async () => {
    l.onPropose = () => l.state.broker('b1', { lifecycle: 'draining', drain: true });
    expect([await leaves('b1', { drain: true }), await leaves('b1', { drain: true })]).toEqual(
      Array.from({ length: 2 }, () => ({ value: { lifecycle: 'draining' } })),
    );
    expect([written(), [...l.term.registrations.leaving]]).toEqual([['setDrain'], [['b1', 1]]]);
  });

  it('with drain is remembered if an operator has drained the broker already', async () => {
    l.state.broker('b1', { lifecycle: 'draining', drain: true });
    await leaves('b1', { drain: true });
    expect([...l.term.registrations.leaving]).toEqual([['b1', 1]]);
  });

  it.each([true, false])('of a broker without copies takes one entry (drain: %s)', async (drain) => {
    await leaves('b3', { drain });
    expect(l.commands()).toMatchObject([{ type: 'setLifecycle', lifecycle: 'left' }]);
  });

  it('of a broker that has ended its lease waits for no hand-over', async () => {
    await leaves('b1', { leaseEnded: true });
    expect(l.commands()).toMatchObject([{ lifecycle: 'left', leaseEnded: true }]);
  });

  it.each<[string, () => unknown]>([
    ['the hand-over ends', () => l.state.shard(S0, ['b2', 'b1'])],
    ['the shard is removed', () => l.state.write((state) => state.deleteAssignment(S0))],
    ['the broker registers again', () => l.state.broker('b1', { incarnation: 2 })],
  ])('stops waiting within 50 ms when %s', async (_, event) => {
    await leaves('b1');
    await l.advance(500);
    expect(written()).toEqual(['setCondition']);
    event();
    await l.advance(50);
    expect(written()).toEqual(['setCondition', 'setLifecycle']);
  });

  it('waits exactly five seconds for a hand-over to the broker itself', async () => {
    l.state.shard(S0, ['b1', 'b2'], { move: staged() });
    await leaves('b2');
    await l.advance(4_999);
    expect(written()).toEqual(['setCondition']);
    await l.advance(1);
    expect(written()).toEqual(['setCondition', 'setLifecycle']);
    expect(warnings).toEqual([expect.stringContaining('b2 is still needed by stream:s/0 after 5s')]);
  });

  it('fails if the term ends while it waits', async () => {
    const outcome = await leaves('b1');
    l.leadership.term++;
    await l.advance(50);
    expect(outcome.error).toMatchObject({ code: 'no_leader' });
  });
});
