import {
  resourceKey,
  DEFAULT_POLICY,
  type Assignment,
  type Broker,
  type Resource,
} from '../../../../placement/model/index.ts';
import type { ClusterState } from '../../../state/index.ts';
import { OLD_LIMITS, type OldCommands, type OldImportPart } from '../commands.ts';
import { resourceOf } from './placement.ts';
import { fitLabels } from './resource.ts';
import { hasRepeats, isWellFormed, SERVED } from './row.ts';

const SEGMENT = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

interface Rows {
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly Assignment[];
}

export function importPart(state: ClusterState, part: OldImportPart): void {
  const staged = state.stagedImports.reduce((sum, { rows }) => sum + rows, 0);
  const added = part.brokers.length + part.resources.length + part.assignments.length;
  if (staged + added <= OLD_LIMITS.brokers + OLD_LIMITS.resources + OLD_LIMITS.shards)
    stagePart(state, part, state.appliedIndex);
}

/** Stages an import part of 0.0.0. Such a part has no time, so its import expires soon after the upgrade. */
export function stagePart(state: ClusterState, old: OldImportPart, index: number): void {
  const { importId, part, brokers, resources } = old;
  const assignments = old.assignments.map(({ moved: _moved, ...row }) => row);
  state.imports.stage({ importId, part, brokers, resources, assignments }, { index, timeMs: 0 });
}

export function importCommit(state: ClusterState, command: OldCommands['importCommit']): void {
  const parts = state.imports.collect(command.importId, command.parts);
  if (parts === null || (state.brokers.size + state.resources.size > 0 && !command.overwrite)) return;
  const rows = {
    brokers: parts.flatMap((part) => part.brokers),
    resources: parts.flatMap((part) => part.resources),
    assignments: parts.flatMap((part) => part.assignments),
  };
  if (!isValid(rows)) return;
  state.imports.drop(command.importId);
  for (const { shard } of state.assignments.list()) state.deleteAssignment(shard);
  for (const key of [...state.resources.keys()]) state.deleteResource(key);
  for (const id of [...state.brokers.keys()]) state.deleteBroker(id);
  write(state, rows);
  state.setPolicy({ ...DEFAULT_POLICY, ...command.policy });
}

function write(state: ClusterState, { brokers, resources, assignments }: Rows): void {
  const { maxGeneration, incarnationFloor } = state.header;
  let { timeMs } = state;
  for (const broker of brokers) {
    const incarnation =
      incarnationFloor === 0 ? broker.incarnation : incarnationFloor + Math.max(1, broker.incarnation);
    state.putBroker({
      ...broker,
      incarnation,
      addresses: {},
      labels: {},
      storeId: null,
      starts: null,
      imported: true,
    });
    timeMs = Math.max(timeMs, broker.registeredAtMs, broker.downSinceMs ?? 0);
  }
  if (brokers.length > 0) state.noteRegistration(Math.min(...brokers.map((row) => row.registeredAtMs)));
  for (const resource of resources) state.putResource({ ...resource, createdRevision: state.appliedIndex });
  for (const row of assignments) {
    state.putAssignment({
      ...row,
      generation: row.generation + maxGeneration,
      epoch: row.epoch + maxGeneration,
      drained: false,
      stagedIncarnation: row.move === null ? null : (state.brokers.get(row.move.to)?.incarnation ?? null),
      served: SERVED,
      decision: null,
    });
    timeMs = Math.max(timeMs, row.move?.startedAtMs ?? 0, row.move?.progressAtMs ?? 0);
  }
  state.loadHeader({ ...state.header, timeMs });
}

function isValid({ brokers, resources, assignments }: Rows): boolean {
  const ids = new Set(brokers.map(({ id }) => id));
  const byKey = new Map(resources.map((row) => [resourceKey(row), row]));
  const fitsTheRest = (row: Assignment): boolean =>
    resourceOf(byKey, row.shard) !== undefined && row.replicas.every((id) => ids.has(id));
  return (
    ids.size === brokers.length &&
    byKey.size === resources.length &&
    !hasRepeats(assignments.map(({ shard }) => shard)) &&
    brokers.length <= OLD_LIMITS.brokers &&
    resources.length <= OLD_LIMITS.resources &&
    resources.reduce((sum, { shards }) => sum + shards, 0) <= OLD_LIMITS.shards &&
    brokers.every(isValidBroker) &&
    resources.every(isValidResource) &&
    assignments.every((row) => fitsTheRest(row) && isValidAssignment(row))
  );
}

function isValidBroker(row: Broker): boolean {
  return (
    SEGMENT.test(row.id) &&
    (row.zone === null || SEGMENT.test(row.zone)) &&
    isWithin(row.maxShards ?? 0, 0, 1_000_000) &&
    isWithin(row.weight, 1, 1_000) &&
    row.lifecycle !== (row.drain ? 'live' : 'draining') &&
    Math.max(row.incarnation, row.registeredAtMs, row.downSinceMs ?? 0) <= OLD_LIMITS.counter
  );
}

function isValidResource({ name, shards, replicationFactor, labels }: Resource): boolean {
  const segments = name.split('/');
  return (
    segments.length <= 3 &&
    segments.every((segment) => SEGMENT.test(segment)) &&
    isWithin(shards, 1, 100_000) &&
    isWithin(replicationFactor, 1, 16) &&
    fitLabels(labels)
  );
}

function isValidAssignment(row: Assignment): boolean {
  const { epoch, generation, failedMoves, move } = row;
  const highest = Math.max(generation, failedMoves, move?.startedAtMs ?? 0, move?.progressAtMs ?? 0);
  return isWellFormed(row) && isWithin(epoch, 1, generation) && highest <= OLD_LIMITS.counter;
}

function isWithin(value: number, min: number, max: number): boolean {
  return value >= min && value <= max;
}
