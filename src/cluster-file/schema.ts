import * as z from 'zod';
import {
  assignmentFields,
  brokerFields,
  DEFAULT_POLICY,
  layoutFields,
  MAX_COUNTER,
  moveFields,
  policyFields,
  resourceFields,
  stopFields,
  withMeasures,
  type Assignment,
  type Broker,
  type FieldTable,
  type Policy,
  type Resource,
  type ValueOf,
} from '../../placement/model/index.ts';
import { MAX_BROKERS, MAX_RESOURCES, MAX_SHARDS } from '../command/index.ts';
import { fieldSchema, rowSchema, type ValueSchemas } from './table-schema.ts';

/**
 * The schemas of single values in a cluster file. They check types only. `clusterProblem` checks names, limits and
 * how rows fit together, since its messages can name the row.
 */
export const FILE_VALUES: ValueSchemas = {
  id: z.string(),
  resourceName: z.string(),
  shard: z.string(),
  map: z.record(z.string(), z.string()),
  integer: ({ min }) => (min === 0 ? z.int().min(0) : z.int()),
  record: (table) => z.strictObject(fileFields(table)),
};

/** The schema of each field. Fields that the file may leave out are optional or have a default. */
type FileFields<T> = {
  readonly [K in keyof T]: T[K] extends { optional: true }
    ? z.ZodExactOptional<z.ZodType<ValueOf<T[K]>>>
    : T[K] extends { derived: string }
      ? z.ZodOptional<z.ZodType<ValueOf<T[K]>>>
      : z.ZodType<ValueOf<T[K]>>;
};

function fileFields<T extends FieldTable>(table: T): FileFields<T> {
  const fields = Object.entries(table).map(([key, field]) => {
    const schema = fieldSchema(field, FILE_VALUES);
    if (field.default !== undefined) return [key, schema.default(field.default)];
    return [key, field.optional === true || field.derived !== undefined ? schema.optional() : schema];
  });
  return Object.fromEntries(fields) as FileFields<T>;
}

const { unreachable: _notInFiles, ...brokerFileFields } = brokerFields;

export const brokerSchema = z
  .strictObject(fileFields(brokerFileFields))
  .transform(({ lifecycle, drain, ...broker }): Broker => ({
    ...broker,
    lifecycle: lifecycle ?? (drain === true ? 'draining' : 'live'),
    drain: drain ?? lifecycle === 'draining',
  }));

export const resourceSchema: z.ZodType<Resource> = z.strictObject(fileFields(resourceFields));

/** Keys that old exports have, from before there were layouts. They are ignored. */
export const IGNORED_KEYS: readonly string[] = ['moved', 'phase', 'phaseOf'];
const ignored = z.unknown().optional();

// A wait for running work is no part of the format, since only a running worker has any.
const { awaitsWork: _awaitsWork, ...movesInFiles } = moveFields;
const moveSchema = z.strictObject(fileFields(movesInFiles)).nullable().default(null);

export const assignmentSchema = z
  .strictObject({ ...fileFields(assignmentFields), move: moveSchema, moved: ignored })
  .transform((row): Assignment => {
    const { move, aim, home, failures, failed, parked, copyAddresses, failedCopies } = row;
    const inSync = row.inSync ?? row.replicas;
    const assignment: Assignment = {
      shard: row.shard,
      leader: row.leader,
      replicas: row.replicas,
      inSync,
      generation: row.generation,
      epoch: row.epoch ?? row.generation,
      state: row.state ?? (move?.step === 'fenced' ? 'draining' : 'active'),
      failedMoves: row.failedMoves,
      move:
        move === null
          ? null
          : {
              ...move,
              from: move.from ?? (move.role === 'leader' ? row.leader : null),
              // If the file does not say whether the move copies data, it does if its destination is still
              // out of sync.
              copied: move.copied ?? !inSync.includes(move.to),
            },
      ...(aim === undefined ? {} : { aim }),
      ...(home === undefined ? {} : { home }),
      ...(failures === undefined ? {} : { failures }),
      ...(failed === undefined ? {} : { failed }),
      ...(parked === undefined ? {} : { parked }),
      ...(copyAddresses === undefined ? {} : { copyAddresses }),
      ...(failedCopies === undefined ? {} : { failedCopies }),
    };
    return withMeasures(assignment, row);
  });

const { shape: policyShape } = rowSchema(policyFields, FILE_VALUES);

/** The schema for a subset of the policy's settings. */
export const policyPatchSchema = z
  .strictObject(policyShape)
  .partial()
  .transform((patch): Partial<Policy> => present(patch));

const counter = z.int().min(0).max(MAX_COUNTER);

/** The newest format of the file (docs/internals/formats.md). */
export const FILE_VERSION = 2;
const NO_VERSION = 'is missing (1). An export in YAML ends with it, so the file may be cut off';

export const clusterFileSchema = z.strictObject({
  version: z.literal([1, FILE_VERSION], {
    error: ({ input }) => (input === undefined ? NO_VERSION : undefined),
  }),
  timeMs: counter.optional(),
  brokers: z.array(brokerSchema).max(MAX_BROKERS),
  resources: z.array(resourceSchema).max(MAX_RESOURCES),
  assignments: z.array(assignmentSchema).max(MAX_SHARDS).default([]),
  policy: policyPatchSchema.default({}).transform((patch): Policy => ({ ...DEFAULT_POLICY, ...patch })),
  layout: z.strictObject(fileFields(layoutFields)).optional(),
  stops: z.array(z.strictObject(fileFields(stopFields))).optional(),
  phase: ignored,
  phaseOf: ignored,
});

export type Present<T> = { [K in keyof T]?: Exclude<T[K], undefined> };

/** Returns the object without keys whose value is `undefined`. */
export function present<T extends object>(value: T): Present<T> {
  return Object.fromEntries(Object.entries(value).filter(([, item]) => item !== undefined)) as Present<T>;
}
