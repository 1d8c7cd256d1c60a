import { Option } from 'commander';
import { EvenkeelError, type ErrorCode } from '../../../errors.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { waitUntilEmpty } from './drain.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { withClusterWait, type WaitOptions } from '../../framework/wait/wait.ts';

/**
 * The errors with which `broker.remove` refuses a broker that has come back, has copies again, or was already
 * removed.
 */
const KEPT: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['stale_incarnation', 'refused', 'not_found']);

interface RemoveOptions extends WaitOptions {
  readonly down?: boolean;
  readonly force?: boolean;
}

/** Adds `broker remove`. */
export function addRemove(noun: CliCommand, environment: CliEnvironment): void {
  const down = new Option('--down', 'remove all brokers that are down or have left, if they have no copies');
  const command = withClusterWait(
    noun.command('remove [broker]'),
    'the broker has no copies, and then remove it',
  )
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
    const { client, confirm, done } = session;
    // The broker is looked up first, so that a wrong name fails before the user is asked to confirm.
    const { keptRecords } = (await client.call('broker.show', { id })).broker;
    const cautions =
      keptRecords === undefined ? [] : [`${keptText(id, keptRecords)}, and health will no longer name them`];
    await confirm({ action: `remove broker ${id}`, cautions });
    if (options.wait === true) await waitUntilEmpty(session, id, 'the broker was not removed');
    const answer = await client.call('broker.remove', { id, force: options.force });
    done(`removed ${id}`, { ...answer, removed: [id] }, [id]);
  });
}

/** Adds `broker dismiss`. */
export function addDismiss(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('dismiss <broker>')
    .description(
      "give up the records that health names on a broker's refused, replaced or lost data directory",
    )
    .destructive()
    .printsNames()
    .example('broker dismiss b2');
  clusterCommand(command, environment, async ({ client, confirm, done }, _options, [id = '']) => {
    const { findings } = await client.call('broker.dismiss', { id, dryRun: true });
    // Without findings there is nothing to confirm, and the call fails with the cluster's explanation.
    if (findings.length > 0)
      await confirm({ action: `make health forget that ${findings.join(', and that ')}` });
    done(
      `dismissed the records of ${id}; its directories are unchanged`,
      await client.call('broker.dismiss', { id }),
      [id],
    );
  });
}

function keptText(id: string, records: number): string {
  return `${id} keeps ${counted(records, 'record')} aside`;
}

/** Removes all brokers that are gone, unless they are evicted. One that comes back in the meantime stays. */
async function removeGone({ client, confirm, done, environment }: Session): Promise<void> {
  const { items, revision, term, leaderId } = await client.call('broker.list');
  const gone = items.filter(
    ({ lifecycle, evicted }) => lifecycle === 'down' || (lifecycle === 'left' && !evicted),
  );
  const empty = gone.filter(({ copies, keptRecords }) => copies === 0 && keptRecords === undefined);
  await confirm({
    action: `remove the brokers that are gone and have no copies (${empty.map(({ id }) => id).join(', ') || 'none'})`,
  });
  let answer = { revision, term, leaderId };
  const removed: string[] = [];
  for (const { id, incarnation, copies, keptRecords } of gone) {
    if (copies > 0) {
      environment.note(`kept ${id}: it still has ${counted(copies, 'copy', 'copies')}\n`);
      continue;
    }
    if (keptRecords !== undefined) {
      environment.note(`${keptText(id, keptRecords)}, so it stays: remove it by its name if they are lost\n`);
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
