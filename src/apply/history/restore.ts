import { assignmentWithId } from '../../state/index.ts';
import type { AppliedCommand, Fact } from './fact.ts';
import { renameFacts, rowChanges } from './rows.ts';

/** Records the resources that a broker has brought back, and its copies that came too late. */
export function* inventoryFacts({
  command,
  value,
  changes,
  state,
}: AppliedCommand<'takeInventory'>): Iterable<Fact> {
  const brokers = [command.broker];
  const ofResources = changes.flatMap((change): Fact[] => {
    if (change.kind === 'resourceRemoved' && change.renamedTo !== undefined) return [];
    if (change.kind === 'resource' && change.previous && change.previous.name !== change.resource.name)
      return renameFacts(change.previous, change.resource.name);
    const isOfResource = change.kind === 'resource' || change.kind === 'resourceRemoved';
    return isOfResource ? [...rowChanges({ changes: [change], state })] : [];
  });
  for (const fact of ofResources)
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
