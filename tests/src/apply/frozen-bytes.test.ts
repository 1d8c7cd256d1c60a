import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { exportCluster } from '../../../src/cluster-file/index.ts';
import { encodeCommand, type Command } from '../../../src/command/index.ts';
import { decodeSnapshot } from '../../../src/state/snapshot/snapshot.ts';
import { Harness, importOf } from './harness.ts';
import { assignment, decided, importedBroker, layoutHeader, replicated, staged } from '../../support/rows.ts';

const digest = (bytes: Uint8Array | string): string =>
  createHash('sha256').update(bytes).digest('hex').slice(0, 16);

const AIM = { leader: 'b2', replicas: ['b2', 'b1'], reason: 'balance' } as const;
const header = layoutHeader({ because: [{ event: 'broker_down', broker: 'b3' }] });
const LAYOUT = {
  type: 'layout',
  part: 0,
  aims: [{ shard: 'stream:s/1', ...AIM }],
  last: { header, answers: 99 },
} as const;

/** Makes rows with every field: settings, labels, a failure, a move in flight, an aim. */
function script(h: Harness): void {
  h.timeMs = 1_000;
  h.register('b1', { zone: 'a', maxShards: 9, weight: 2, labels: { rack: '1', disk: 'ssd' }, starts: 3 });
  h.register('b2', { addresses: { client: 'b2:1', data: 'b2:2' } });
  h.register('b3', { zone: 'c' });
  h.create('s', { shards: 4, labels: { team: 'é', app: 'x' }, zonePolicy: 'zone' });
  h.ok({ type: 'setPolicy', expectedRevision: null, patch: { maxConcurrentMoves: 3, maxMovesPerBroker: 7 } });
  for (const shard of ['stream:s/0', 'stream:s/1', 'stream:s/2']) {
    h.place({ shard, next: decided(['b1', 'b2']) });
    h.confirm('b1', shard);
  }
  const handOver = { ...decided(['b1', 'b2']), state: 'active', move: staged() } as const;
  h.place({ next: handOver });
  h.place({ step: 'fence', opensEpoch: true, next: decidedAt('fenced') });
  h.report('b1', [{ drained: true }]);
  h.place({ step: 'cutOver', opensEpoch: true, next: decided(['b2', 'b1']) });
  h.timeMs = 5_000;
  h.place({ shard: 'stream:s/1', next: { ...handOver, failures: [{ to: 'b3', times: 2, atMs: 4_000 }] } });
  h.report('b1', [{ shard: 'stream:s/2', inSync: ['b1'] }]);
  h.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 1, lifecycle: 'down', silentSinceMs: 3_000 });
  h.ok(LAYOUT);
  h.report('b1', [{ shard: 'stream:s/2', inSync: ['b1', 'b2'] }]);
  h.ok({ ...LAYOUT, last: null });
}

const decidedAt = (step: 'fenced') =>
  ({ ...decided(['b1', 'b2']), state: 'draining', move: staged({ step }) }) as const;

const COMMANDS: readonly Command[] = [
  { type: 'createResource', resource: replicated('a/b', 1, { zonePolicy: 'majority', labels: { é: '😀' } }) },
  { type: 'setPolicy', expectedRevision: 3, patch: { ...DEFAULT_POLICY, maxMovesPerBroker: 4 } },
  LAYOUT,
  ...importOf({
    brokers: [importedBroker('b1', { zone: 'a', maxShards: 3 })],
    resources: [replicated('s')],
    assignments: [
      assignment('stream:s/0', ['b1', 'b2'], {
        failures: [{ to: 'b3', times: 1, atMs: 9 }],
        move: staged({ copied: true, drops: 'b1' }),
        aim: AIM,
      }),
    ],
  }),
];

/** Members of other versions and old files use these bytes. To change them, raise the version of the format. */
describe('bytes that other versions read do not change', () => {
  it('in the state hash, the snapshot and the cluster file', () => {
    const h = new Harness();
    script(h);
    const steps = exportCluster(h.state, 6_000);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    const rows = [...h.state.assignments.list()];
    const optional = ['failures', 'aim'] as const;
    expect(optional.map((key) => rows.filter((row) => key in row).length)).toEqual([1, 1]);
    expect({
      stateHash: h.state.stateHash,
      snapshot: digest(h.machine.snapshot()),
      clusterFile: digest(JSON.stringify(step.value)),
    }).toEqual({
      stateHash: '03de69019f430c56',
      snapshot: '78c1624b508145f1',
      clusterFile: '45ca35f10587b549',
    });
  });

  it('in a snapshot of format 2, which still loads', () => {
    const old = decodeSnapshot(readFileSync(new URL('snapshot-format-2.msgpack', import.meta.url)));
    expect(old.stateHash).toBe('03de69019f430c56');
  });

  it('in log entries', () => {
    const found = COMMANDS.map((command) => {
      const bytes = encodeCommand({ version: 1, timeMs: 7, request: null, inTerm: 2, command });
      return `${command.type} ${digest(bytes)}`;
    });
    expect(found).toEqual([
      'createResource 3e1a283317e2bc03',
      'setPolicy 2dbd941b0c492c3c',
      'layout 093ac3328594d374',
      'importPart 6b933714ee05d0a4',
      'importCommit eee9515819a5db9b',
    ]);
  });
});
