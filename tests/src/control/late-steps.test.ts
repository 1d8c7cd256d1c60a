import { describe, expect, it } from 'vitest';
import type { Step } from '../../../placement/index.ts';
import { stopsRenamed, withCancellation } from '../../../placement/model/index.ts';
import type { HandState } from '../../support/fakes/hand-state.ts';
import { layoutHeader } from '../../support/rows.ts';
import { HandLeader, stepOf } from './hand-leader.ts';

const S0 = 'stream:s/0';
const MODE = { untilMs: 9e9, reason: '' };
const stop = (state: HandState, name: string) =>
  state.write((s) => s.setStops([{ kind: 'paused', scope: 'broker', name, ...MODE }]));

/** Makes a change while a plan with one step is computed. Returns whether that step is proposed. */
async function isWritten(step: Step['step'], change: (state: HandState) => unknown) {
  const l = new HandLeader();
  const [shard] = l.state.shards(1, ['b1', 'b2']);
  const { generation } = l.state.view.assignments.get(shard!)!;
  l.planningMs = 1_000;
  l.plans.push({ writes: [stepOf(S0, { step, expect: generation })] });
  l.term.passes.start();
  await l.advance(500);
  change(l.state);
  await l.advance(600);
  return l.commands('placement').length > 0;
}

describe.each(['stage', 'promote'] as const)('a late step %s', (step) => {
  it.each<[string, (state: HandState) => unknown]>([
    ['its row', (s) => s.shard(S0, ['b2', 'b1'], { generation: 9 })],
    ['its factor', (s) => s.stream('s', 1, { replicationFactor: 3 })],
    [
      'its resource',
      (s) => s.write((c) => c.putResource({ ...c.resources.get('stream:s')!, createdRevision: 8 })),
    ],
    ['one of its brokers', (s) => s.broker('b2', { cordon: MODE })],
    ['the rules of the layout', (s) => s.policy({ balanceTotals: !s.view.policy.balanceTotals })],
  ])('is dropped if %s has changed', async (_, change) => {
    expect(await isWritten(step, change)).toBe(false);
  });

  it.each<[string, (state: HandState) => unknown]>([
    ['new labels of its resource', (s) => s.stream('s', 1, { labels: { team: 'web' } })],
    ['a change of another broker', (s) => s.broker('b3', { cordon: MODE })],
    ['a pause of another broker', (s) => stop(s, 'b3')],
    ['an order that was taken back', (s) => [s.broker('b2', { cordon: MODE }), s.broker('b2')]],
  ])('holds after %s', async (_, change) => {
    expect(await isWritten(step, change)).toBe(true);
  });

  it.each<[string, (state: HandState) => unknown]>([
    ['a pause', (s) => s.policy({ paused: true })],
    ['a pause of its broker', (s) => stop(s, 'b2')],
    ['a discard', (s) => s.write((c) => c.setLayout(layoutHeader({ discarded: true })))],
  ])('holds after %s only if it gives a leader', async (_, change) => {
    expect(await isWritten(step, change)).toBe(step === 'promote');
  });
});

it('a late layout counts the cancellations that it has not seen, but none that was only renamed', async () => {
  const l = new HandLeader();
  const cancel = (name: string) =>
    l.state.write((s) => s.setStops(withCancellation(s.stops, { scope: 'broker', name })));
  l.state.stream('a', 1);
  l.state.write((s) => s.setStops(withCancellation(s.stops, { scope: 'resource', name: 'stream:a' })));
  cancel('b1');
  l.needsLayout = true;
  l.layoutMs = 1_000;
  l.nextLayout = { decided: { header: layoutHeader(), answers: 0 } };
  l.term.passes.start();
  await l.advance(500);
  l.state.write((s) => s.setStops(stopsRenamed(s.stops, { from: 'stream:a', to: 'stream:b' })));
  cancel('b2');
  await l.advance(600);
  expect(l.commands('layout')).toMatchObject([{ laterCancellations: 1 }]);
});

it('passes beside a late layout learn which events it has read', async () => {
  const l = new HandLeader();
  const note = () => l.state.write((s) => s.noteEvent({ event: 'broker_joined', broker: 'b1' }));
  note();
  const { serial } = l.state.view.events.at(-1)!;
  l.needsLayout = true;
  l.layoutMs = 5_000;
  l.term.passes.start();
  await l.advance(500);
  note();
  await l.advance(2_000);
  expect(l.state.view.events.at(-1)!.serial).toBeGreaterThan(serial);
  expect(l.planned.at(-1)!.layouts).toEqual({ last: null, delay: 'late', answers: serial });
});
