import { expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION } from '../../../../placement/model/features.ts';
import { withSentences } from '../../../../src/views/index.ts';
import { decided, layoutHeader, replicated, staged } from '../../../support/rows.ts';
import { Harness } from '../harness.ts';

const S = { kind: 'stream', name: 's', expectedRevision: null } as const;

/** Returns the events of a script. */
function told(script: (h: Harness) => void): string {
  const h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s');
  h.stamp = { wallMs: 1 };
  script(h);
  const lines = h.state.history
    .list()
    .map((row) => withSentences(row))
    .map(({ event, brokers, resource, shards, detail, because }) =>
      [event, brokers.join(), resource, shards.join(), detail, because].filter(Boolean).join(' | '),
    );
  return lines.join('\n');
}

it('the life of a broker is told in these words', () => {
  const text = told((h) => {
    const broker = 'b3';
    h.register(broker, { zone: 'a', labels: { disk: 'ssd' } });
    h.ok({ type: 'overrideBroker', broker, change: { weight: 2, labels: { disk: null, rack: '1' } } });
    h.ok({ type: 'overrideBroker', broker, change: { unset: ['weight', 'labels'] } });
    h.ok({ type: 'setMode', broker, mode: 'maintenance', forMs: 60_000, reason: 'kernel' });
    h.ok({ type: 'setMode', broker, mode: 'cordon', forMs: 90_000, reason: '' });
    h.timeMs = 60_000;
    h.ok({ type: 'endModes' });
    h.ok({ type: 'setMode', broker, mode: 'cordon', forMs: null, reason: '' });
    for (const incarnation of [1, 2]) {
      h.ok({
        type: 'setLifecycle',
        broker,
        incarnation,
        lifecycle: 'down',
        silentSinceMs: 54_000,
        unplanned: true,
      });
      h.register(broker, { storeId: 'new' });
    }
    h.ok({ type: 'setDrain', broker, drain: true });
    h.ok({ type: 'removeBroker', broker, incarnation: null });
  });
  expect(text).toMatchInlineSnapshot(`
    "broker_joined | b3 | zone a, weight 1, labels +disk
    broker_changed | b3 | weight 1 -> 2, labels +rack -disk, overrides weight labels
    broker_changed | b3 | weight 2 -> 1, labels +disk -rack, overrides none
    maintenance_began | b3 | for 1 m | kernel
    cordon_began | b3 | for 1 m 30 s
    maintenance_ended | b3 | its time is over
    cordon_ended | b3
    broker_down | b3 | incarnation 1 | it was silent for 6 s
    broker_registered | b3 | incarnation 2, with no copy in sync
    damping_began | b3 | for 2 m | it went down once
    broker_changed | b3 | zone a -> none, labels -disk
    broker_down | b3 | incarnation 2 | it was silent for 6 s
    broker_registered | b3 | incarnation 3
    damping_began | b3 | for 4 m | it went down 2 times
    broker_drained | b3 | its drain begins
    broker_removed | b3"
  `);
});

it('changes of resources and the policy are told in these words', () => {
  const text = told((h) => {
    const all = { selection: { kind: null, selector: null }, unchangedSince: null };
    h.ok({ type: 'setPause', scope: 'resource', name: 'stream:s', forMs: 1_000, reason: '' });
    h.ok({ type: 'cancelMoves', scope: 'all', name: '' });
    h.ok({ type: 'alterResource', ...S, shards: 2, minInSync: 2, protected: true });
    h.ok({ type: 'renameResource', ...S, to: 't' });
    h.ok({ type: 'applyResources', resources: [replicated('s')], prune: null, unchangedSince: null });
    h.ok({ type: 'alterResources', ...all, patch: { replicationFactor: 3, protected: false } });
    h.ok({ type: 'deleteResources', ...all });
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { paused: true, maxMovesPerBroker: 2 } });
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { evictUnresponsive: false } });
  });
  expect(text).toMatchInlineSnapshot(`
    "pause_began | stream:s | for 1 s
    cancellation_began
    resource_changed | stream:s | shards 1 -> 2, minInSync none -> 2, protected false -> true
    cancellation_ended | resource_changed stream:s
    resource_renamed | stream:s | to t
    resource_renamed | stream:t | from s
    resource_created | stream:s | shards 1, replicationFactor 2
    resource_changed | stream:s | replicationFactor 2 -> 3
    resource_changed | stream:t | replicationFactor 2 -> 3, protected true -> false
    resource_deleted | stream:s
    resource_deleted | stream:t
    pause_ended | stream:t | resource_deleted stream:t
    policy_changed | maxMovesPerBroker none -> 2, paused false -> true
    policy_changed | evictUnresponsive true -> false"
  `);
});

it('the life of a shard is told in these words', () => {
  const text = told((h) => {
    const rest = decided(['b1', 'b2'], { state: 'active' });
    const way = { from: 'b1', to: 'b2', reason: 'drain' } as const;
    h.place({ next: rest });
    for (const inSync of [['b1'], ['b1', 'b2']]) h.report('b1', [{ inSync }]);
    const header = layoutHeader({ because: [{ event: 'broker_drained', broker: 'b1' }] });
    for (const expiresAtMs of [5, 6])
      h.ok({ type: 'layout', part: 0, aims: [], last: { header: { ...header, expiresAtMs }, answers: 99 } });
    h.place({ ...way, next: { ...rest, move: staged() } });
    h.place({ ...way, step: 'abandon', next: rest });
    h.place({ ...way, rule: 'operator', next: { ...rest, move: staged() } });
    h.place({ ...way, step: 'cutOver', opensEpoch: true, next: decided(['b2', 'b1']) });
    h.place({ step: 'promote', from: 'b2', opensEpoch: true, next: rest });
    h.place({ step: 'drop', reason: 'surplus', to: null, drops: 'b2', next: decided(['b1']) });
  });
  expect(text).toMatchInlineSnapshot(`
    "shards_placed | stream:s | 0
    out_of_sync | b2 | stream:s | 0 | the copy on b2, as b1 reports
    in_sync | b2 | stream:s | 0 | the copy on b2, as b1 reports
    layout_made | b1 | layout 1: leader moves 0, copies 0 | drain began b1
    move_started | b1,b2 | stream:s | 0 | leader b1 -> b2 | drain, layout 1: by the test
    move_abandoned | b1,b2 | stream:s | 0 | leader b1 -> b2 | by the test
    move_started | b1,b2 | stream:s | 0 | leader b1 -> b2
    move_finished | b1,b2 | stream:s | 0 | leader b1 -> b2
    leader_promoted | b2,b1 | stream:s | 0 | leader b2 -> b1 | by the test
    copy_dropped | b2 | stream:s | 0 | b2 drops its copy | surplus, layout 1: by the test"
  `);
});

const atNewest = (script: (h: Harness) => void) =>
  told((h) => {
    h.ok({ type: 'raiseVersion', to: NEWEST_CLUSTER_VERSION });
    script(h);
  })
    .split('\n')
    .filter((line) => /^(broker_drained|drain_finished|policy_changed|resource_deleted)/.test(line));

it('a drain ends when the last copy has gone, or at once if there is none', () => {
  const lines = atNewest((h) => {
    h.place({ next: decided(['b1']) });
    for (const broker of ['b1', 'b2']) h.ok({ type: 'setDrain', broker, drain: true });
    h.ok({ type: 'deleteResource', ...S });
    h.ok({ type: 'overrideBroker', broker: 'b1', change: { weight: 2 } });
  });
  expect(lines).toEqual([
    'broker_drained | b1 | its drain begins',
    'broker_drained | b2 | its drain begins',
    'drain_finished | b2 | it has no copies left',
    'resource_deleted | stream:s',
    'drain_finished | b1 | it has no copies left',
  ]);
});

it('storing the default of dampAfterDowns is no change of the policy', () => {
  const lines = atNewest((h) => {
    for (const dampAfterDowns of [1, 3])
      h.ok({ type: 'setPolicy', expectedRevision: null, patch: { dampAfterDowns } });
  });
  expect(lines).toEqual(['policy_changed | dampAfterDowns 1 -> 3']);
});
