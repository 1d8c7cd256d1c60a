import { expect, it } from 'vitest';
import { assignmentRow, type Assignment, type Step } from '../../../../placement/model/index.ts';
import { byRule, placeStep } from '../../../../placement/walk/index.ts';
import {
  packAssignments,
  packSteps,
  unpackAssignments,
  unpackSteps,
} from '../../../../src/control/planner/packed.ts';

const replicas = ['b1', 'b2'];
const plain: Assignment = {
  shard: 'stream:a/0',
  leader: 'b1',
  replicas,
  inSync: replicas,
  generation: 7,
  epoch: 5,
  state: 'active',
  failedMoves: 0,
  move: null,
};

it('carries every field of an assignment, and nothing else of the row', () => {
  const full: Required<Assignment> = {
    ...plain,
    inSync: ['b1'],
    failedMoves: 2,
    failures: [{ to: 'b3', times: 2, atMs: 2 ** 40 }],
    move: {
      role: 'leader',
      from: 'b1',
      to: 'b2',
      step: 'staged',
      reason: 'drain',
      copied: false,
      drops: null,
      startedAtMs: 1,
      progressAtMs: 2,
    },
    aim: { leader: 'b2', replicas, reason: 'drain' },
    home: 'b2',
    load: 0.1,
    sizeBytes: 0,
  };
  const rows = [plain, full, { ...plain, inSync: [], revision: 3 }];
  expect(unpackAssignments(packAssignments(rows), (id) => id)).toStrictEqual(rows.map(assignmentRow));
});

const why = byRule('rule', 'detail');
const needs = (ids: string[]) => ids.map((broker) => ({ broker, incarnation: 4, allowDraining: false }));
const placed = (shard: string, ids: string[]): Step => placeStep(shard, ids, needs(ids), why);
const first = placed('stream:a/0', replicas);

it.each<[string, Step[]]>([
  ['no steps', []],
  ['new shards', [first, placed('stream:a/1', ['b3', 'b1']), placed('cache:b/0', ['b2'])]],
  ['a new shard with an aim', [first, { ...first, aim: { leader: 'b2', replicas, reason: 'level' } }]],
  ['new shards with different reasons', [first, { ...first, why: byRule('other', '') }]],
  ['other steps', [first, { ...first, step: 'promote', from: 'b2', expect: 3 }]],
])('carries %s', (_name, steps) => {
  expect(unpackSteps(structuredClone(packSteps(steps)))).toStrictEqual(steps);
});
