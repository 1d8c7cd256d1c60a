import { describe, expect, it } from 'vitest';
import { resourceKey, splitShard, type ClusterFile } from '../../placement/model/index.ts';
import { type WhatIfAction, simulate, type Phase } from '../../placement/what-if/index.ts';
import { compareObjectives } from '../../placement/layout/rules/objective.ts';
import { scaled } from '../support/scale.ts';
import { judgeAllowed, judgeLeaders, judgeStated, misplacedIn } from './support/judge-rules.ts';
import { judgeCalm } from './support/judge.ts';
import { judgeCopies } from './support/least.ts';
import { dice } from './support/random-cluster.ts';
import { withRules } from './support/random-rules.ts';
import { SEED } from './support/seed.ts';
import {
  copiesOf,
  hasCaps,
  hasStaleSurplus,
  isByHand,
  leaderMovesOf,
  MAX_PASSES,
  rowsAlone,
  runToRest,
  sameFromHalfWay,
  trial,
} from './support/trials.ts';

const MODES = [[], ['cordon'], ['maintenance'], ['cordon', 'maintenance', 'damping']];

/** Judges every phase of random clusters. Some of their rules change with each event. A broker is lost at once: its loss is an event of its own. */
function holds(name: string, clusters: number, judge: (start: ClusterFile, phase: Phase) => void): void {
  it(`${name} (${scaled(clusters)} clusters, seed ${SEED})`, { timeout: 0 }, async () => {
    const faults: string[] = [];
    for (let seed = SEED; seed < SEED + scaled(clusters) && faults.length < 20; seed++) {
      const roll = dice(Math.imul(seed, 0xc2b2ae35));
      let phases = 0;
      try {
        await trial(seed, (file) => {
          const start = withRules({ ...file, policy: { ...file.policy, restoreAfterMs: 0 } }, roll, {
            oneIn: phases++ === 0 ? 1 : 5,
            modes: MODES[seed % MODES.length]!,
          });
          const phase = runToRest(start);
          judge(start, phase);
          return phase.cluster;
        });
      } catch (error) {
        faults.push(`seed ${seed}, phase ${phases}: ${String(error)}`);
      }
    }
    if (faults.length > 0) throw new Error(faults.join('\n'));
  });
}

/** No move is in flight, and every copy on a live broker is in sync. */
function isSound({ brokers, assignments }: ClusterFile): boolean {
  const live = brokers.filter(({ lifecycle }) => lifecycle === 'live').map(({ id }) => id);
  return assignments.every(
    ({ replicas, inSync, move }) =>
      move === null && replicas.every((id) => inSync.includes(id) || !live.includes(id)),
  );
}

/** A lower factor may take copies from closed brokers, which changes the shares of the others. */
function isCutBack({ brokers, resources, assignments }: ClusterFile): boolean {
  const factors = new Map(resources.map((row) => [resourceKey(row), row.replicationFactor]));
  const hasSurplus = assignments.some(
    ({ shard, replicas }) => replicas.length > factors.get(splitShard(shard).resource)!,
  );
  return hasSurplus && brokers.some(({ cordon, maintenance }) => cordon ?? maintenance);
}

function rests({ layouts }: Phase): boolean {
  return layouts.at(-1)?.sparesCopies !== undefined;
}

/** Under caps the search is not exhaustive. A further layout may move something, but only for a better end. */
function judgeGain({ steps, layouts }: Phase): void {
  if (steps.length === 0) return;
  expect(
    compareObjectives(layouts.at(-1)!.objective.after, layouts[0]!.objective.before),
    'gain',
  ).toBeLessThan(0);
}

function through(file: ClusterFile, ...actions: WhatIfAction[]): readonly Phase[] {
  const events = actions.map((action) => ({ action, afterMs: null, source: null }));
  return simulate(file, { events, maxPasses: MAX_PASSES }).phases;
}

function places({ cluster }: Phase): unknown {
  return cluster.assignments.map(({ leader, replicas }) => [leader, replicas.toSorted()]);
}

describe('a random cluster with constraints, leader zones, maintenance, cordons and damping', () => {
  holds(
    'keeps the rules, is level within them with the fewest moves, and states what it cannot meet',
    120,
    (start, phase) => {
      const isFree = !hasCaps(start) && !isByHand(start);
      if (!isCutBack(start)) judgeCalm(start, phase);
      judgeAllowed(start, phase);
      judgeStated(phase, isFree);
      for (const { copies, copiesLowerBound } of phase.layouts)
        expect(copiesLowerBound).toBeLessThanOrEqual(copies);
      if (phase.minimumLeaderMoves !== null)
        expect(leaderMovesOf(phase), 'the minimum').toBe(phase.minimumLeaderMoves);
      // A ring of full brokers may keep the walk from its end.
      if (phase.cluster.assignments.some(({ aim }) => aim)) return;
      judgeLeaders(start, phase);
      if (isCutBack(start)) return;
      if (!hasCaps(start) && !hasStaleSurplus(start))
        expect(copiesOf(start, phase).inVain, 'copies in vain').toBe(0);
      // A move by hand stands until the next layout.
      const end = isByHand(start) ? runToRest(rowsAlone(phase.cluster)) : phase;
      const again = runToRest(rowsAlone(end.cluster));
      if (hasCaps(start)) return judgeGain(again);
      expect(again.steps.length, 'simulated again').toBe(0);
      const hasClosed = start.brokers.some(({ cordon, maintenance }) => cordon ?? maintenance);
      if (!rests(end) && !(hasClosed && end.unspread.length > 0)) judgeCopies(end);
    },
  );

  holds('keeps its constraints without approval, and ends the same with it', 40, (start, phase) => {
    if (phase.layouts.length !== 1 || hasCaps(start) || isByHand(start)) return;
    const [waiting, approved] = through(
      { ...start, policy: { ...start.policy, approval: 'rebalance' } },
      { type: 'placement', verb: 'approve' },
    );
    expect(misplacedIn(waiting!.cluster)).toBe(misplacedIn(phase.cluster));
    expect(places(approved!)).toEqual(places(phase));
  });

  holds('moves as many leaderships if its layout is made again half-way', 40, (start, phase) => {
    if (!hasCaps(start) && !isByHand(start) && !rests(phase))
      expect(sameFromHalfWay(start, phase).leaderMoves).toBe(true);
  });

  holds(
    'moves nothing for a cordon, and copies nothing for a reboot in maintenance',
    100,
    (_, { cluster, layouts }) => {
      const free = cluster.brokers.filter(
        (row) => row.lifecycle === 'live' && !(row.cordon ?? row.maintenance ?? row.damping),
      );
      const isLevel = layouts.at(-1)?.objective.after.every((part, i) => part === 0 || i === 5);
      if (
        !isLevel ||
        free.length < 2 ||
        !isSound(cluster) ||
        cluster.resources.some(({ durable }) => !durable)
      )
        return;
      const broker = free[cluster.assignments.length % free.length]!.id;
      const set = (mode: 'cordon' | 'maintenance', forMs: number | null): WhatIfAction => ({
        type: 'setMode',
        broker,
        mode,
        forMs,
        reason: '',
      });
      if (cluster.brokers.every(({ cordon }) => !cordon))
        expect(through(cluster, set('cordon', 60_000))[1]!.steps, `cordon ${broker}`).toEqual([]);
      // A broker without a copy is not awaited, so that a spare one can be switched off. The others then take its share.
      if (!cluster.assignments.some(({ replicas }) => replicas.includes(broker))) return;
      const phases = through(
        cluster,
        set('maintenance', 3_600_000),
        { type: 'down', broker },
        { type: 'up', broker },
        set('maintenance', null),
      );
      expect(
        phases.map(({ steps }) => steps.filter(({ copies, drops }) => copies || drops).length),
        broker,
      ).toEqual([0, 0, 0, 0, 0]);
      expect(phases.at(-1)!.layouts.at(-1)!.objective.after.slice(1, 3), 'level leaders').toEqual([0, 0]);
      const end = phases.at(-1)!.cluster.assignments;
      const away = cluster.assignments.filter(
        ({ leader, home }, s) => leader === broker && !home && end[s]!.leader !== broker,
      );
      expect(
        away.map(({ shard }) => shard),
        `not back on ${broker}`,
      ).toEqual([]);
    },
  );
});
