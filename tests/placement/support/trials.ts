import * as fc from 'fast-check';
import { Planner } from '../../../placement/index.ts';
import { isOptional, type ClusterFile } from '../../../placement/model/index.ts';
import {
  type WhatIfAction,
  EventRefused,
  simulate,
  type Phase,
  WhatIfCluster,
} from '../../../placement/what-if/index.ts';
import { admit } from '../../../placement/layout/rules/admission.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import { measureObjective } from '../../../placement/layout/rules/objective.ts';
import { computeTargets } from '../../../placement/layout/rules/targets.ts';
import { objectiveList } from '../../../placement/model/index.ts';
import { applyAction } from '../../../placement/what-if/events.ts';
import { dice, randomCluster } from './random-cluster.ts';
import { randomEvents } from './random-events.ts';

/** More passes than any of these clusters needs. */
export const MAX_PASSES = 4_000;

/** Simulates a cluster until it is at rest, or for some passes. */
export function runToRest(file: ClusterFile, maxPasses = MAX_PASSES): Phase {
  return simulate(file, { events: [], maxPasses }).phases[0]!;
}

/** One cluster in four has an operator who approves its layouts. */
export function needsApproval(seed: number): boolean {
  return seed % 4 === 3;
}

/**
 * Like `runToRest` under `approval: rebalance`. The operator approves a layout once nothing else moves.
 *
 * @throws {Error} If an optional move starts before that, unless a drain or restore needs it.
 */
export function runApproving(file: ClusterFile, Planning = Planner): Phase {
  const asking = { ...file, policy: { ...file.policy, approval: 'rebalance' as const } };
  const [phase] = simulate(asking, { events: [], maxPasses: MAX_PASSES }, (rows) => {
    const planner = new Planning(rows);
    let approves = false;
    const pass: Planner['pass'] = (nowMs, reports) => {
      if (approves) rows.facts = { ...rows.facts, layout: { ...rows.facts.layout!, approved: true } };
      const result = planner.pass(nowMs, reports);
      const waits = (result.decided?.header ?? rows.facts.layout)?.approved === false;
      for (const { step, shard, reason, why } of waits ? result.steps : []) {
        const isNeeded = !isOptional(reason) || ['frees_capacity', 'detour'].includes(why.rule);
        if (['stage', 'join'].includes(step) && !isNeeded) throw new Error(`${shard} moves without approval`);
      }
      approves = waits && result.left.optional > 0 && result.steps.length + rows.moving.length === 0;
      return approves ? { ...result, nextDeadlineMs: nowMs + 1 } : result;
    };
    return { pass };
  }).phases;
  return { ...phase!, cluster: { ...phase!.cluster, policy: file.policy } };
}

/** Such a copy is dropped for safety, even where the next layout will want one. */
export function hasStaleSurplus(file: ClusterFile): boolean {
  return new LayoutInput(new WhatIfCluster(file).snapshot()).stale.size > 0;
}

/** `objectiveAt` in the order that counts: under `zone` and `majority` a zone comes before the balance of a resource. */
export function rankAt(start: ClusterFile, end: ClusterFile): readonly number[] {
  const parts = objectiveAt(start, end);
  const isStrict = start.resources.every(
    ({ zonePolicy }) => (zonePolicy ?? start.policy.zonePolicy) !== 'broker',
  );
  return isStrict ? parts.toSpliced(4, 2, parts[5]!, parts[4]!) : parts;
}

/** The cluster without its layout, as if a planner saw it for the first time. */
export function rowsAlone({ layout: _layout, ...file }: ClusterFile): ClusterFile {
  return { ...file, assignments: file.assignments.map(({ aim: _aim, ...row }) => row) };
}

export function isByHand({ assignments }: ClusterFile): boolean {
  return assignments.some(({ move }) => move?.reason === 'operator');
}

export function hasCaps({ brokers }: ClusterFile): boolean {
  return brokers.some(({ maxShards }) => maxShards !== null);
}

/**
 * Takes one random cluster through up to three events. Some come while moves are in flight, and some are moves
 * by hand. One cluster in twenty has up to 30 brokers.
 *
 * @param run Gets the rows at the start and after each event, and returns them at rest.
 * @param given Takes the place of the drawn cluster, which can change with the version of fast-check.
 */
export async function trial(
  seed: number,
  run: (start: ClusterFile) => ClusterFile,
  given?: ClusterFile,
): Promise<void> {
  const roll = dice(Math.imul(seed, 0x85ebca6b));
  const oneIn = (n: number): boolean => roll(1_009) % n === 0;
  const size = oneIn(20)
    ? { brokers: 30, resources: 5, shards: 30 }
    : { brokers: 10, resources: 4, shards: 12 };
  const has = {
    weights: oneIn(2),
    caps: oneIn(3),
    troubles: oneIn(2),
    outOfSync: oneIn(4),
    ephemeral: oneIn(6),
  };
  const shape = { ...size, ...has, zones: true, fresh: true, skewed: oneIn(2) };
  let start = given ?? (await fc.sample(randomCluster(shape), { seed, numRuns: 1, unbiased: true }))[0]!;
  const actions = randomEvents(start, { seed: roll(2 ** 30), most: 2, caps: has.caps }).map(
    ({ action }) => action,
  );
  const row = start.assignments[roll(start.assignments.length + 1)];
  if (row !== undefined && oneIn(5))
    actions.push({
      type: 'move',
      role: 'leader',
      from: null,
      shard: row.shard,
      to: `b${roll(start.brokers.length)}`,
    });
  let rest = run(start);
  for (const action of actions) {
    const next = after(oneIn(5) ? runToRest(start, 1 + roll(6)).cluster : rest, action);
    if (next !== null) rest = run((start = next));
  }
}

function after(file: ClusterFile, action: WhatIfAction): ClusterFile | null {
  const cluster = new WhatIfCluster(rowsAlone(file));
  try {
    applyAction(cluster, action);
    // The end of damping would be a second event in the phase.
    if (action.type === 'up')
      applyAction(cluster, {
        type: 'setMode',
        broker: action.broker,
        mode: 'damping',
        forMs: null,
        reason: '',
      });
  } catch (error) {
    if (error instanceof EventRefused) return null;
    throw error;
  }
  // The copies of a broker that is back catch up. A cluster file cannot say that they are about to.
  while (action.type === 'up' && cluster.awaitsCopies) cluster.beginPass();
  return rowsAlone(cluster.file());
}

/** The objective of the rows at the end. `zonesLost` compares with the zones at the start. */
export function objectiveAt(start: ClusterFile, end: ClusterFile): number[] {
  const [first, last] = [start, end].map((file) => new LayoutInput(new WhatIfCluster(file).snapshot())) as [
    LayoutInput,
    LayoutInput,
  ];
  const { mayDouble } = computeTargets(admit(first).admitted);
  return objectiveList(measureObjective(last, { ...computeTargets(last), mayDouble }, last));
}

/** The copies of data that a phase started, and those of them that do not lie between its first and last rows. */
export function copiesOf(start: ClusterFile, { steps, cluster }: Phase): { made: number; inVain: number } {
  const [first, last] = [start, cluster].map(
    ({ assignments }) =>
      new Set(
        assignments.flatMap(({ shard, replicas, move }) =>
          replicas
            .filter((id) => id !== move?.drops && !(id === move?.to && move.copied))
            .map((id) => `${shard} ${id}`),
        ),
      ),
  );
  const made = steps
    .filter(({ step, copies }) => copies && (step === 'stage' || step === 'join'))
    .map(({ shard, to }) => `${shard} ${to}`);
  const kept = new Set(made.filter((copy) => last!.has(copy) && !first!.has(copy)));
  return { made: made.length, inVain: made.length - kept.size };
}

/** How often a shard goes round a ring of full brokers by way of another. */
export function detoursOf(start: ClusterFile, approving: boolean): number {
  let detours = 0;
  class Counting extends Planner {
    override pass(...args: Parameters<Planner['pass']>): ReturnType<Planner['pass']> {
      const result = super.pass(...args);
      detours += result.steps.filter(({ why }) => why.rule === 'detour').length;
      return result;
    }
  }
  if (approving) runApproving(start, Counting);
  else simulate(start, { events: [], maxPasses: MAX_PASSES }, (rows) => new Counting(rows));
  return detours;
}

export function leaderMovesOf({ moves }: Phase): number {
  return moves.filter(({ role }) => role === 'leader').length;
}

/** Whether a layout made half-way through a phase, from the rows alone, ends with the same leaders and copies. */
export function sameFromHalfWay(
  start: ClusterFile,
  phase: Phase,
): Record<'leaderMoves' | 'leaders' | 'copies', boolean> {
  const first = runToRest(start, Math.ceil(phase.passes / 2));
  const second = runToRest(rowsAlone(first.cluster));
  const again = new Map(second.cluster.assignments.map((row) => [row.shard, row]));
  const rows = phase.cluster.assignments;
  return {
    leaderMoves: leaderMovesOf(first) + leaderMovesOf(second) === leaderMovesOf(phase),
    leaders: rows.every(({ shard, leader }) => again.get(shard)?.leader === leader),
    copies: rows.every(({ shard, replicas }) =>
      replicas.every((id) => again.get(shard)?.replicas.includes(id)),
    ),
  };
}
