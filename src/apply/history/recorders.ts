import { compareShards } from '../../../placement/model/index.ts';
import { commandsOf, type BatchedResult, type Command } from '../../command/index.ts';
import { rowsWithCopyOn } from '../../state/index.ts';
import type { AppliedCommand, Fact, Recorder } from './fact.ts';
import { inventoryFacts, resumeFacts } from './restore.ts';
import { renameFacts, rowChanges } from './rows.ts';
import { layoutMade, stepsTaken, failedCopiesLeft, syncChanges } from './shards.ts';

/**
 * The recorder for commands without facts of their own. `record` adds the changes of pauses and cancellations
 * to every command's facts.
 */
const onlyStops = (): [] => [];

/**
 * How each command appears in the history, or `null` if it does not. Facts are part of the state and its
 * hash, so all members must produce the same ones. They hold a `Phrase`, and never a finished sentence.
 */
export const RECORDERS: { readonly [T in Command['type']]: Recorder<T> | null } = {
  registerBroker: rowChanges,
  setLifecycle: lifecycleFacts,
  noteStall: ({ command: { broker, stalledMs } }) => [
    { event: 'lease_lost', brokers: [broker], because: ['stalled', stalledMs] },
  ],
  setMode: rowChanges,
  endModes: rowChanges,
  overrideBroker: rowChanges,
  setCondition: rowChanges,
  evictBroker: rowChanges,
  readmitBroker: rowChanges,
  noteRefusal: ({ command: { broker, refusal } }) => [
    { event: 'broker_refused', brokers: [broker], detail: ['given', refusal.why] },
  ],
  dismissRecords: ({ command: { broker } }) => [{ event: 'records_dismissed', brokers: [broker] }],
  judgeWorker: (applied) =>
    Array.from(rowChanges(applied), (fact) => ({ ...fact, because: ['handlersFail'] })),
  parkShard: ({ command: { shard, on, reason, crashes } }) => [
    {
      event: 'shard_parked',
      shard,
      brokers: [...new Set(on)],
      detail: crashes > 0 ? ['crashes', crashes] : ['given', reason],
    },
  ],
  unparkShard: ({ command: { shard }, changes }) =>
    changes.length > 0 ? [{ event: 'shard_resumed', shard }] : [],
  setDrain: rowChanges,
  removeBroker: rowChanges,
  createResource: rowChanges,
  alterResource: rowChanges,
  deleteResource: rowChanges,
  alterResources: rowChanges,
  deleteResources: rowChanges,
  applyResources: rowChanges,
  renameResource: ({ command }) => renameFacts(command, command.to),
  setPolicy: rowChanges,
  placement: stepsTaken,
  setPause: onlyStops,
  cancelMoves: onlyStops,
  report: syncChanges,
  markCopies: failedCopiesLeft,
  batch: batchFacts,
  layout: layoutMade,
  approveLayout: ({ command }) => [{ event: 'layout_approved', detail: ['layout', command.id] }],
  discardLayout: ({ state }) => [{ event: 'layout_discarded', detail: ['layout', state.layout?.id ?? 0] }],
  rebalance: () => [{ event: 'rebalance' }],
  noteGroup: ({ command: { event, member, term } }) => [{ event, detail: ['member', member, term] }],
  allowLongLeases: null,
  setLongestLease: null,
  raiseVersion: (applied) => [
    { event: 'version_raised', detail: ['fields', 'version', '', String(applied.command.to)] },
    ...rowChanges(applied),
  ],
  widenEpochs: () => [{ event: 'epochs_raised', detail: ['fields', 'source', 'counter', 'clock'] }],
  raiseEpochs: ({ command }) => [
    { event: 'epochs_raised', detail: ['fields', 'above', '', String(command.above)] },
  ],
  noteReplaced: ({ command: { broker, kept } }) => [
    { event: 'copy_kept', brokers: [broker], detail: ['given', ...kept.shards] },
  ],
  abandonShard: ({ command: { shard } }) => [{ event: 'shard_abandoned', shard, detail: ['emptied'] }],
  adoptShard: ({ command: { shard, broker, loss } }) => [
    { event: 'shard_adopted', shard, brokers: [broker], detail: ['given', loss] },
  ],
  takeInventory: inventoryFacts,
  resumeShards: resumeFacts,
  importCommit: ({ state: { brokers, resources, assignments } }) => [
    {
      event: 'imported',
      detail: ['importSize', brokers.size, resources.size, assignments.size],
    },
  ],
  // These commands only prepare or follow something that is recorded.
  confirm: null,
  setMeasures: null,
  setCopyAddresses: null,
  importPart: null,
  abortImport: null,
  openSession: null,
  // Tokens are not recorded, since every viewer can read the history. Admins have the audit log for them.
  createToken: null,
  revokeToken: null,
  useTokens: null,
};

/**
 * Yields the facts of a lifecycle change. A death is also recorded for each shard that the broker led, so
 * that the shard's history shows the error.
 */
function* lifecycleFacts(applied: AppliedCommand<'setLifecycle'>): Iterable<Fact> {
  const { broker, leaseOver } = applied.command;
  if (leaseOver === undefined || leaseOver.proof === 'ranOut') return yield* rowChanges(applied);
  const because = [leaseOver.proof, leaseOver.error] as const;
  for (const fact of rowChanges(applied)) yield fact.event === 'broker_down' ? { ...fact, because } : fact;
  const led = rowsWithCopyOn(applied.state, broker).filter(
    ({ leader, parked }) => leader === broker && !parked,
  );
  for (const shard of led.map((row) => row.shard).sort(compareShards))
    yield { event: 'owner_died', shard, brokers: [broker], because };
}

/** Records each command of a batch as if it had an entry of its own. */
function* batchFacts({ command: batch, value, changes, state }: AppliedCommand<'batch'>): Iterable<Fact> {
  const results = value as readonly BatchedResult[];
  let from = 0;
  for (const [i, command] of commandsOf(batch).entries()) {
    const result = results[i];
    if (result?.ok !== true || result.changes === 0) continue;
    const own = changes.slice(from, from + result.changes);
    from += result.changes;
    const recorder = RECORDERS[command.type] as Recorder<Command['type']> | null;
    if (recorder !== null) yield* recorder({ command, value: result.value, changes: own, state });
  }
}
