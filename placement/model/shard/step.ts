import { assignmentFields, MOVE_ROLES, reasonShape } from './assignment.ts';
import { versionOf } from '../features.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';

/** The steps that a row may name as its decision. Old clients read those from backups, so the list cannot grow. */
export const DECISION_STEPS = [
  'place',
  'promote',
  'stage',
  'fence',
  'cutOver',
  'join',
  'seat',
  'drop',
  'abandon',
] as const;
/** Every kind of write that a pass may decide. */
export const STEPS = [...DECISION_STEPS, 'wait'] as const;
/** The kind of one write. */
export type StepName = (typeof STEPS)[number];

const stepShape = { type: 'oneOf', of: STEPS, added: { wait: versionOf('waitingMoves') } } as const;

/** The value of `Why.rule` for steps that an operator requests. */
export const BY_HAND = 'operator';
/** The value of `Why.rule` for steps that could not wait for a layout, and so ask for one. */
export const WITHOUT_LAYOUT = 'without_layout';

const broker = { type: 'id' } as const;
const { leader, replicas, inSync, state, failedMoves, failures, move } = assignmentFields;

/**
 * The fields of the row that a step writes. `generation` and `epoch` are missing, because applying the step
 * computes them.
 */
export const decidedFields = {
  leader,
  replicas,
  inSync,
  state,
  failedMoves,
  failures,
  move,
} as const satisfies FieldTable;

export interface DecidedAssignment extends RowOf<typeof decidedFields> {}

/** A planned write as the log carries it. */
export const stepFields = {
  step: { ...stepShape, meaning: 'the kind of write' },
  shard: { type: 'shard', meaning: '`stream:orders/3`' },
  role: { type: 'oneOf', of: MOVE_ROLES, meaning: 'what moves: the leadership or a copy' },
  from: { ...broker, nullable: true, meaning: 'the broker that gives it up, if any' },
  to: { ...broker, nullable: true, meaning: 'the broker that takes it, if any' },
  drops: { ...broker, nullable: true, meaning: 'the copy that this write removes' },
  reason: { ...reasonShape, meaning: 'why it moves' },
  copies: { type: 'boolean', meaning: 'whether this write starts a copy of the data' },
  expect: {
    type: 'counter',
    meaning: 'the generation that the shard must still have; 0: it must not be placed yet',
  },
  requires: {
    type: 'list',
    of: {
      type: 'record',
      of: {
        broker: { ...broker, meaning: 'its id' },
        incarnation: { type: 'counter', meaning: 'the incarnation that it must still have' },
        allowDraining: { type: 'boolean', meaning: 'whether it may be draining; else it must be live' },
      },
    },
    meaning: 'brokers that this write newly names or depends on',
  },
  opensEpoch: { type: 'boolean', meaning: 'whether the leader, or its right to serve, changes' },
  next: {
    type: 'record',
    of: decidedFields,
    meaning: 'the row that every member writes, without `generation` and `epoch`',
  },
  aim: { ...assignmentFields.aim, meaning: 'the aim of a new shard that caps keep from its place for now' },
} as const satisfies FieldTable;

/** A planned write and the reasons for it. */
export interface Step extends RowOf<typeof stepFields> {
  readonly why: Why;
}

/** The part of a step that is needed to write it. */
export type DecidedStep = Pick<
  Step,
  'step' | 'shard' | 'expect' | 'requires' | 'opensEpoch' | 'next' | 'aim'
>;

/** Why the planner chose this broker. */
export interface Why {
  /** The tier or rule that decided; a stable code. */
  readonly rule: string;
  /** The reason for people, with ids and numbers. */
  readonly detail: string;
  readonly rejected: readonly { readonly broker: string; readonly by: string }[];
  readonly runnerUp: string | null;
}
