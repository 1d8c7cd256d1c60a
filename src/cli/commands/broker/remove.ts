import { Option } from 'commander';
import { EvenkeelError, type ErrorCode } from '../../../errors.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { waitUntilEmpty } from './drain.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { withWait, type WaitOptions } from '../../framework/wait/wait.ts';

/** `broker.remove` returns these for a broker that came back, has copies again, or was removed already. */
const KEPT: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['stale_incarnation', 'refused', 'not_found']);

interface RemoveOptions extends WaitOptions {
  readonly down?: boolean;
  readonly force?: boolean;
}

/** Adds `broker remove`. */
export function addRemove(noun: CliCommand, environment: CliEnvironment): void {
  const down = new Option('--down', 'remove all brokers that are down or have left, if they have no copies');
  const command = withWait(noun.command('remove [broker]'), 'the broker has no copies, and then remove it')
    .description('remove a broker that has stopped and has no copies')
    .option(
      '--force',
      'remove the broker even if it is connected; its process then registers as a new broker',
    )
    .addOption(down.conflicts(['wait', 'waitTimeout', 'force']))
    .destructive()
    .printsNames()
    .example('broker remove b2', 'broker remove --down --yes');
  clusterCommand(command, environment, async (session, options: RemoveOptions, [id]) => {
    if ((id === undefined) !== (options.down === true)) {
      command.error('error: give the id of a broker, or --down for all that are gone');
    }
    if (id === undefined) return removeGone(session);
    const { client, confirmOrWarn, done } = session;
    // A wrong name fails before the question.
    await client.call('broker.show', { id });
    await confirmOrWarn(`remove broker ${id}`);
    if (options.wait === true) await waitUntilEmpty(session, id, 'the broker was not removed');
    const answer = await client.call('broker.remove', { id, force: options.force });
    done(`removed ${id}`, { ...answer, removed: [id] }, [id]);
  });
}

/** Removes all brokers that are gone, unless they are evicted. One that comes back in the meantime stays. */
async function removeGone({ client, confirm, done, environment }: Session): Promise<void> {
  const { items, revision, term, leaderId } = await client.call('broker.list');
  const gone = items.filter(
    ({ lifecycle, evicted }) => lifecycle === 'down' || (lifecycle === 'left' && !evicted),
  );
  const empty = gone.filter(({ copies }) => copies === 0);
  await confirm(
    `remove the brokers that are gone and have no copies (${empty.map(({ id }) => id).join(', ') || 'none'})`,
  );
  let answer = { revision, term, leaderId };
  const removed: string[] = [];
  for (const { id, incarnation, copies } of gone) {
    if (copies > 0) {
      environment.note(`kept ${id}: it still has ${counted(copies, 'copy', 'copies')}\n`);
      continue;
    }
    try {
      answer = await client.call('broker.remove', { id, goneIncarnation: incarnation });
      removed.push(id);
    } catch (error) {
      const isKept = error instanceof EvenkeelError && KEPT.has(error.code);
      if (!isKept) throw error;
      environment.note(`kept ${id}: ${error.message}\n`);
    }
  }
  done(`removed ${removed.length === 0 ? 'no broker' : removed.join(', ')}`, { ...answer, removed }, removed);
}
