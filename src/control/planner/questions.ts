import {
  abandonRefusal,
  operatorCancel,
  operatorCancelAll,
  operatorMove,
  type Cancellations,
  type Cluster,
  type MoveRequest,
  type OperatorAnswer,
} from '../../../placement/walk/index.ts';
import { explainShard, plan, type Explanation } from '../../../placement/plan/index.ts';
import {
  resourceKey,
  splitShard,
  withAim,
  findZoneRisks,
  type Reports,
  type PlacementSnapshot,
  type Scope,
} from '../../../placement/model/index.ts';
import type { Intent, Preview } from '../../node/index.ts';

/** The answers to operators' questions, by kind of question. */
export interface PlannerAnswers {
  move: OperatorAnswer;
  cancel: OperatorAnswer;
  cancelAll: Cancellations;
  /** Why the shard may not be abandoned; `null` if it may. */
  abandon: string | null;
  /** `null` if the shard does not exist. */
  explain: Explanation | null;
  preview: Preview;
}

/** The subject of each kind of question, such as a requested move or a shard key. */
export interface PlannerSubjects {
  move: MoveRequest;
  cancel: string;
  cancelAll: Scope;
  abandon: string;
  explain: string;
  preview: Intent;
}

export type PlannerQuestion = {
  [K in keyof PlannerSubjects]: { readonly kind: K; readonly subject: PlannerSubjects[K] };
}[keyof PlannerSubjects];

/** Returns the answer to an operator's question. Both planner hosts use it. */
export function answerQuestion(
  cluster: Cluster,
  { nowMs, reports }: { readonly nowMs: number; readonly reports: Reports },
  question: PlannerQuestion,
): PlannerAnswers[keyof PlannerAnswers] {
  if (question.kind === 'explain') return explainShard(cluster, nowMs, reports, question.subject);
  const snapshot = cluster.snapshotAt(nowMs);
  switch (question.kind) {
    case 'move':
      return operatorMove(snapshot, reports, question.subject);
    case 'cancel':
      return operatorCancel(snapshot, reports, question.subject);
    case 'cancelAll':
      return operatorCancelAll(snapshot, reports, question.subject);
    case 'abandon':
      return abandonRefusal(snapshot, reports, question.subject);
    case 'preview':
      return previewLayout(snapshot, reports, question.subject);
  }
}

/** Joins a kind and its subject into one question. */
export function makeQuestion<K extends keyof PlannerSubjects>(
  kind: K,
  subject: PlannerSubjects[K],
): PlannerQuestion {
  return { kind, subject } as PlannerQuestion;
}

/** Computes the layout that the cluster would get after some changes, without writing them. */
export function previewLayout(snapshot: PlacementSnapshot, reports: Reports, intent: Intent): Preview {
  const { changes = [], policy = snapshot.policy, broker } = intent;
  const resources = new Map(snapshot.resources.map((row) => [resourceKey(row), row]));
  for (const { resource, after } of changes) {
    if (after === null) resources.delete(resource);
    else resources.set(resource, after);
  }
  const rows = {
    brokers: snapshot.brokers.map((row) => (row.id === broker?.id ? broker : row)),
    resources: [...resources.values()],
    assignments: snapshot.assignments
      .filter(({ shard }) => resources.has(splitShard(shard).resource))
      .map((row) => withAim(row, undefined)),
  };
  // `settleMs` is 0, because a new cluster would otherwise wait for more brokers, and the preview would say
  // nothing about new shards.
  const facts = { policy: { ...policy, settleMs: 0 }, layout: null, events: [] };
  const made = plan({ ...snapshot, ...rows, ...facts }, reports);
  const unplaceable = new Map<string, Preview['unplaceable'][number]>();
  for (const row of made.unplaceable) {
    const key = `${splitShard(row.shard).resource} ${row.reason}`;
    const first = unplaceable.get(key) ?? { ...row, count: 0 };
    unplaceable.set(key, { ...first, count: first.count + 1 });
  }
  const zoneRisks = findZoneRisks(snapshot, rows, made.moves);
  return {
    layout: made.layout,
    unplaceable: [...unplaceable.values()],
    conflicts: made.conflicts,
    ...(zoneRisks.length > 0 && { zoneRisks }),
  };
}
