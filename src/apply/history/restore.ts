import { assignmentWithId } from '../../state/index.ts';
import type { AppliedCommand, Fact } from './fact.ts';
import { rowChanges } from './rows.ts';

/** Records the resources that a broker has brought back, and its copies that came too late. */
export function* inventoryFacts({
  command,
  value,
  changes,
  state,
}: AppliedCommand<'takeInventory'>): Iterable<Fact> {
  const brokers = [command.broker];
  const ofResources = changes.filter(({ kind }) => kind === 'resource' || kind === 'resourceRemoved');
  for (const fact of rowChanges({ changes: ofResources, state }))
    yield { ...fact, because: ['given', `found on ${command.broker} after the restore`] };
  for (const id of (value as { readonly keep: readonly string[] }).keep) {
    const shard = assignmentWithId(state, id)?.shard ?? id;
    yield {
      event: 'copy_kept',
      shard,
      brokers,
      detail: ['given', `${command.broker} keeps a copy from before the restore`],
    };
  }
}

export function* resumeFacts({ changes }: AppliedCommand<'resumeShards'>): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind !== 'assignment') continue;
    const { shard, leader } = change.assignment;
    const detail = ['given', `${leader} has the newest copy after the restore`] as const;
    yield { event: 'leader_promoted', shard, brokers: [leader], detail };
  }
}
