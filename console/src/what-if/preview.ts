import { measureLoadRatios, ShareTable } from '../../../placement/layout/index.ts';
import { splitShard, type ClusterFile, type Findings } from '../../../placement/model/index.ts';
import {
  DEFAULT_MAX_PASSES,
  outageText,
  simulate,
  type Outage,
  type Phase,
  type WhatIfStep,
} from '../../../placement/what-if/index.ts';
import { parseEvents } from '../../../src/cluster-file/index.ts';
import { durationText } from '../../../src/views/duration.ts';
import { isGone } from '../brokers/state.ts';
import { loadMeasure, sizeMeasure } from '../plan/measures.ts';
import type { Side, Sides } from '../plan/comparison.tsx';
import type { Move } from '../plan/moves.tsx';
import { warningsOf, zoneWarnings } from './warnings.ts';

export interface Question {
  readonly cluster: ClusterFile;
  /** As in an events file. */
  readonly events: readonly object[];
  readonly streams: number;
}

/** What `evenkeel simulate` finds for the same cluster and events, added up over its phases. */
export interface Preview {
  readonly sides: Sides;
  readonly findings: Findings;
  /** What clients notice on the way, each with its sentence. */
  readonly outages: readonly (Outage & { readonly text: string })[];
  /** Why a change does not do what it is meant to. */
  readonly warnings: readonly string[];
  /** Promotions and dropped copies too. */
  readonly moves: readonly Move[];
  readonly leaderMoves: number;
  readonly promotions: number;
  readonly minimumLeaderMoves: number | null;
  /** The load of the busiest broker, divided by its bound. */
  readonly load: { readonly before: number; readonly after: number } | null;
  /** How long the cluster waits for timers, such as the one before re-replication. Moves take no time here. */
  readonly waitMs: number;
  readonly settled: boolean;
}

export function preview({ cluster: file, events, streams }: Question): Preview {
  const simulation = simulate(file, {
    events: parseEvents(JSON.stringify(events), 'the changes'),
    maxPasses: DEFAULT_MAX_PASSES,
    omitZeros: true,
  });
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
    outages: outages.map((outage) => ({ ...outage, text: outageText(outage, durationText) })),
    warnings: [...warningsOf(cluster, last.cluster, waiting), ...zoneWarnings(cluster, last.levels)],
    findings: { waiting, unplaceable, unspread, conflicts },
    moves,
    leaderMoves,
    promotions: steps.filter(({ step }) => step === 'promote').length,
    minimumLeaderMoves: last.minimumLeaderMoves,
    load: before === undefined || after === undefined ? null : { before, after },
    waitMs: last.virtualMs - (placed?.virtualMs ?? 0),
    settled,
  };
}

/** The step that finishes a move does not say whether the move copied data, so that comes from `moves`. */
function movesOf({ steps, moves }: Phase): Move[] {
  const finished = moves.values();
  return steps.flatMap(({ step, pass: _pass, ...move }: WhatIfStep) => {
    if (step === 'promote' || step === 'drop') return [move];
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
    load: loadMeasure(table.brokers, measureLoadRatios(cluster)?.brokers),
    size: sizeMeasure(table.brokers, bytesOf(cluster)),
  };
}

function bytesOf({ assignments }: ClusterFile): Map<string, number> {
  const bytes = new Map<string, number>();
  for (const { replicas, sizeBytes = 0 } of assignments)
    for (const id of replicas) bytes.set(id, (bytes.get(id) ?? 0) + sizeBytes);
  return bytes;
}
