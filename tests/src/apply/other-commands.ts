import { DISK_HEALTHS, MODES } from '../../../placement/model/index.ts';
import type { Command } from '../../../src/command/index.ts';
import { aimAt } from '../../placement/support/scene.ts';
import { layoutHeader, replicated } from '../../support/rows.ts';
import type { Harness } from './harness.ts';

/**
 * Returns one command of each type that `script.ts` does not draw, for the present state. They are kept apart because
 * other tests compare the results of its scripts with recorded ones.
 *
 * @param n chooses the targets and values
 */
export function otherCommands({ state }: Harness, n: number): (Command | Command[])[] {
  const pick = <T>(items: readonly T[], by = n): T => items[by % items.length] as T;
  const broker = pick(['b1', 'b2', 'b3', 'b4']);
  const name = pick(['s', 't', 'a/b'], n >> 2);
  const forMs = pick([null, 500, 3_600_000], n >> 3);
  const isOn = (n >> 4) % 2 === 0;
  const selection = { kind: null, selector: pick([null, 'x', 'n']) };
  const stop = isOn
    ? ({ scope: 'broker', name: broker } as const)
    : ({ scope: 'resource', name: `stream:${name}` } as const);
  const aims = state.assignments
    .list()
    .slice(0, 2)
    .map(({ shard, replicas }) => ({ shard, ...aimAt(isOn ? [...replicas].reverse() : ['b3', 'b1']) }));
  const layout = state.layout?.id ?? 0;
  const last = { header: layoutHeader({ id: layout + 1 }), answers: state.appliedIndex };
  const token = { id: broker, name: broker, role: 'view', verifier: 'v', bootstrap: isOn, createdBy: 'ann' };
  return [
    {
      type: 'setCondition',
      broker,
      incarnation: state.brokers.get(broker)?.incarnation ?? 0,
      stopping: isOn,
      disk: pick(DISK_HEALTHS),
    },
    { type: 'evictBroker', broker, unresponsive: null, force: isOn, unheard: [] },
    { type: 'readmitBroker', broker },
    adoption(state, broker),
    { type: 'setMode', broker, mode: pick(MODES, n >> 5), forMs, reason: 'a "test"' },
    { type: 'endModes' },
    {
      type: 'overrideBroker',
      broker,
      change: isOn ? { weight: 1 + n, labels: { k: 'v' } } : { unset: ['weight'] },
    },
    { type: 'renameResource', kind: 'stream', name, expectedRevision: null, to: pick(['s', 't', 'u']) },
    { type: 'alterResources', selection, patch: { labels: { x: String(n) } }, unchangedSince: null },
    { type: 'deleteResources', selection: { kind: null, selector: 'x' }, unchangedSince: null },
    {
      type: 'applyResources',
      resources: [replicated(name, 5)],
      prune: isOn ? null : selection,
      unchangedSince: null,
    },
    { type: 'layout', part: 0, aims, last: n % 5 === 0 ? null : last },
    { type: 'approveLayout', id: layout },
    // Few layouts would last until a discard is drawn.
    [
      { type: 'layout', part: 0, aims, last },
      { type: 'discardLayout', id: null },
    ],
    { type: 'rebalance' },
    {
      type: 'setMeasures',
      shards: aims.map(({ shard }) => ({ shard, load: n / 7, sizeBytes: n })),
      last: isOn,
    },
    { type: 'setPause', ...stop, forMs, reason: 'a test' },
    { type: 'cancelMoves', ...stop },
    { type: 'noteGroup', event: 'leader_elected', member: 'n1', term: n },
    { type: 'raiseVersion', to: isOn ? 2 : 3 },
    { type: 'abortImport', importId: state.stagedImports[0]?.importId ?? 'none' },
    { type: 'createToken', token: { ...token, createdAtMs: n, expiresAtMs: forMs } },
    { type: 'revokeToken', name: broker },
    { type: 'useTokens', ids: [broker], atMs: n },
  ];
}

/** Returns commands that end the other brokers of a shard, and let this broker's copy lead it. */
function adoption(state: Harness['state'], broker: string): Command[] {
  const incarnationOf = (id: string): number => state.brokers.get(id)?.incarnation ?? 0;
  const row = state.assignments.list().find(({ inSync }) => inSync.length <= 1 && !inSync.includes(broker));
  const downs = (row?.inSync ?? []).map(
    (id) =>
      ({
        type: 'setLifecycle',
        broker: id,
        incarnation: incarnationOf(id),
        lifecycle: 'down',
        silentSinceMs: 0,
      }) as const,
  );
  const shard = row?.shard ?? 'stream:s/0';
  const expectedGeneration = row?.generation ?? 0;
  return [
    ...downs,
    {
      type: 'adoptShard',
      shard,
      broker,
      incarnation: incarnationOf(broker),
      expectedGeneration,
      loss: 'some',
    },
  ];
}
