import { measureLoadRatios, ShareTable } from '../../../placement/layout/index.ts';
import { splitShard, type ClusterFile, type Findings } from '../../../placement/model/index.ts';
import {
  outageText,
  simulate,
  type Outage,
  type Phase,
  type Simulation,
  type SimulateOptions,
  type WhatIfStep,
} from '../../../placement/what-if/index.ts';
import { parseEvents } from '../../../src/cluster-file/index.ts';
import { durationText } from '../../../src/views/duration.ts';
import { isGone } from '../brokers/state.ts';
import { loadMeasure, sizeMeasure } from '../plan/measures.ts';
import type { Side, Sides } from '../plan/comparison.tsx';
import type { Move } from '../plan/moves.tsx';
import { warningsOf, type Warnings } from './warnings.ts';

export interface Question {
  readonly cluster: ClusterFile;
  /** As in an events file. */
  readonly events: readonly object[];
  readonly streams: number;
}

/** What `evenkeel simulate` finds for the same cluster and events, added up over its phases. */
export interface Preview extends Warnings {
  readonly sides: Sides;
  readonly findings: Findings;
  /** What clients notice on the way. */
  readonly outages: readonly Outage[];
  /** The same without the shards that suffer that harm already, each with its sentence. */
  readonly caused: readonly (Outage & { readonly text: string })[];
  /** How many shards are unserved or refuse appends before the change. */
  readonly harmedBefore: number;
  /** Promotions and dropped copies too. */
  readonly moves: readonly Move[];
  readonly leaderMoves: number;
  /** The moves of followers' copies. The move of a leadership may need a new copy too. */
  readonly copyMoves: number;
  readonly promotions: number;
  readonly minimumLeaderMoves: number | null;
  /** The load of the busiest broker, divided by its bound. */
  readonly load: { readonly before: number; readonly after: number } | null;
  /** How long the cluster waits for timers, such as the one before re-replication. Moves take no time here. */
  readonly waitMs: number;
  readonly settled: boolean;
}

function run(
  file: ClusterFile,
  events: readonly object[],
  options: Omit<SimulateOptions, 'events'> = {},
): Simulation {
  const parsed = parseEvents(JSON.stringify(events), 'the changes');
  return simulate(file, { events: parsed, omitZeros: true, ...options });
}

/** @param onStep - called for each change that the simulation makes. */
export function preview({ cluster: file, events, streams }: Question, onStep?: () => void): Preview {
  const simulation = run(file, events, { observer: onStep });
  const { settled, outages = [] } = simulation;
  // The changes to a file without assignments are compared with its first placement.
  const placed =
    file.assignments.length === 0 && simulation.phases.length > 1 ? simulation.phases[0] : undefined;
  const cluster = placed?.cluster ?? file;
  const phases = simulation.phases.filter((phase) => phase !== placed);
  const last = phases.at(-1)!;
  const { waiting, unplaceable, unspread, conflicts } = last;
  const finished = phases.flatMap(({ moves }) => moves);
  const steps = phases.flatMap((phase) => phase.steps);
  const sizes = new Map(cluster.assignments.map(({ shard, sizeBytes }) => [shard, sizeBytes]));
  const moves = phases.flatMap(movesOf).map((move): Move => {
    const sizeBytes = sizes.get(move.shard);
    return sizeBytes === undefined ? move : { ...move, sizeBytes };
  });
  const before = measureLoadRatios(cluster)?.busiest.ratio;
  const after = measureLoadRatios(last.cluster)?.busiest.ratio;
  const leaderMoves = finished.filter(({ role }) => role === 'leader').length;
  return {
    sides: sidesOf(
      cluster,
      last.cluster,
      [...outages.flatMap(({ shards }) => shards), ...moves.map(({ shard }) => shard)],
      streams,
    ),
    outages,
    ...harmOfChange(cluster, outages),
    ...warningsOf({
      before: cluster,
      last,
      drained: new Set(events.flatMap((event) => ('drain' in event ? [String(event.drain)] : []))),
      withoutCordons: (ids) =>
        run(
          last.cluster,
          ids.map((uncordon) => ({ uncordon })),
        ).phases.at(-1)!.cluster,
    }),
    findings: { waiting, unplaceable, unspread, conflicts },
    moves,
    leaderMoves,
    copyMoves: finished.length - leaderMoves,
    promotions: steps.filter(({ step }) => step === 'promote').length,
    minimumLeaderMoves: last.minimumLeaderMoves,
    load: before === undefined || after === undefined ? null : { before, after },
    waitMs: last.virtualMs - (placed?.virtualMs ?? 0),
    settled,
  };
}

/** Tells the harm that the change does from the harm that it meets. */
function harmOfChange(
  cluster: ClusterFile,
  outages: readonly Outage[],
): Pick<Preview, 'caused' | 'harmedBefore'> {
  const known = outages.length === 0 ? [] : (run(cluster, [], { maxPasses: 0 }).outages ?? []);
  const before = new Map(known.flatMap(({ harm, shards }) => shards.map((shard) => [shard, harm])));
  const endless = new Set(
    (before.size === 0 ? [] : (run(cluster, []).outages ?? [])).flatMap(({ untilMs, shards }) =>
      untilMs === null ? shards : [],
    ),
  );
  // A change that keeps an outage from ending is to blame for that.
  const isCaused = ({ harm, untilMs }: Outage, shard: string): boolean =>
    before.get(shard) !== harm || (untilMs === null && !endless.has(shard));
  const caused = outages
    .map((outage) => ({
      ...outage,
      shards: outage.shards.filter((shard) => isCaused(outage, shard)),
    }))
    .filter(({ shards }) => shards.length > 0)
    .map((outage) => ({ ...outage, text: outageText(outage, durationText) }));
  return { caused, harmedBefore: before.size };
}

/** The step that finishes a move does not say whether the move copied data, so that comes from `moves`. */
function movesOf({ steps, moves }: Phase): Move[] {
  const finished = moves.values();
  return steps.flatMap(({ step, pass: _pass, ...move }: WhatIfStep): Move[] => {
    if (step === 'promote') return [{ ...move, isPromotion: true }];
    if (step === 'drop') return [move];
    if (step !== 'cutOver' && step !== 'seat') return [];
    return [{ ...move, copies: finished.next().value?.copied ?? false }];
  });
}

/** @param shards - those that suffer or move. The resources with the most are shown, and first those that stay unserved. */
function sidesOf(before: ClusterFile, after: ClusterFile, shards: readonly string[], streams: number): Sides {
  const counts = new Map<string, number>();
  for (const shard of shards) {
    const { resource } = splitShard(shard);
    counts.set(resource, (counts.get(resource) ?? 0) + 1);
  }
  const gone = new Set(after.brokers.filter(isGone).map(({ id }) => id));
  const lost = new Set(
    after.assignments.filter(({ leader }) => gone.has(leader)).map(({ shard }) => splitShard(shard).resource),
  );
  const shown = [...counts]
    .sort(([a, ofA], [b, ofB]) => Number(lost.has(b)) - Number(lost.has(a)) || ofB - ofA || (a < b ? -1 : 1))
    .slice(0, streams)
    .map(([resource]) => resource);
  return { before: sideOf(before, shown), after: sideOf(after, shown), more: counts.size - shown.length };
}

function sideOf(cluster: ClusterFile, resources: readonly string[]): Side {
  const table = ShareTable.of(cluster);
  return {
    brokers: table.brokers,
    leaders: table.row('leaders', null),
    copies: table.row('copies', null),
    streams: resources.map((resource) => ({ resource, ...table.row('leaders', resource) })),
    load: loadMeasure(
      table.brokers,
      measureLoadRatios(cluster)?.brokers,
      cluster.policy.loadTolerance ?? null,
    ),
    size: sizeMeasure(table.brokers, bytesOf(cluster), cluster.policy.sizeTolerance ?? null),
  };
}

function bytesOf({ assignments }: ClusterFile): Map<string, number> {
  const bytes = new Map<string, number>();
  for (const { replicas, sizeBytes = 0 } of assignments)
    for (const id of replicas) bytes.set(id, (bytes.get(id) ?? 0) + sizeBytes);
  return bytes;
}
