import { resourceKey } from '../../../../placement/model/fields/names.ts';
import type { ResourcePatch } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseCount } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { resourceText } from '../../framework/output/output.ts';
import { dryRunOption, withClusterWait } from '../../framework/wait/wait.ts';
import { waitIfAsked } from '../../framework/wait/placed.ts';
import { changeMany, previewRules, showPreview } from './changes.ts';
import { copyNotes, finalQuestions } from './questions.ts';
import { settingsOf, withSettings } from './settings.ts';
import { addVerb, targetOf, withTarget } from './verb.ts';

/** The settings whose change may move many shards, or cannot be undone. */
const PREVIEWED = ['constraints', 'leaderZones', 'shards', 'replicationFactor', 'exclusive'] as const;

export function addAlter(noun: CliCommand, environment: CliEnvironment): void {
  const command = addVerb(
    noun,
    'alter [resource]',
    'orders --shards 24 --yes',
    'orders --label team=web --label old-',
    'orders --require disk=ssd --leader-zones a,b --dry-run',
    '--selector team=web --replication-factor 3 --wait',
  )
    .description('change the given fields and keep the others')
    .option('--shards <n>', 'new number of shards, higher than before', parseCount);
  withTarget(withSettings(command)).addOption(dryRunOption()).destructive();
  withClusterWait(command, 'every shard is in its place');
  clusterCommand(command, environment, (session, { label }: { label?: Record<string, string | null> }) => {
    const patch = { ...settingsOf(command), ...(label && { labels: label }) };
    if (Object.keys(patch).length > 0) return alter(session, patch, 'altered');
    throw new EvenkeelError(
      'invalid_argument',
      'there is nothing to change; give --shards, --replication-factor, --label or another setting of --help',
    );
  });
}

/** Adds `protect` and `unprotect`. */
export function addProtect(noun: CliCommand, environment: CliEnvironment): void {
  const descriptions = {
    protect: `make a ${noun.name()} refuse what cannot be undone, such as its deletion`,
    unprotect: 'end that protection',
  };
  for (const [verb, description] of Object.entries(descriptions)) {
    const command = withTarget(addVerb(noun, `${verb} [resource]`, 'orders', '--selector env=prod'));
    clusterCommand(command.description(description), environment, (session) =>
      alter(session, { protected: verb === 'protect' }, `${verb}ed`),
    );
  }
}

async function alter(session: Session, patch: ResourcePatch, done: string): Promise<void> {
  const { client, command } = session;
  const target = targetOf(command);
  if (!('name' in target)) {
    const keys = await changeMany(session, (how) =>
      client.call('resources.alter', { ...target, ...patch, ...how }),
    );
    return waitIfAsked(session, keys);
  }
  const { dryRun } = command.opts<{ dryRun?: true }>();
  const callDryRun = (how: { dryRun: true }) =>
    client.call('resource.alter', { ...target, ...patch, ...how });
  if (dryRun) return showPreview(session, callDryRun);
  let notes: string[] = [];
  if (PREVIEWED.some((setting) => patch[setting] !== undefined)) {
    const preview = await callDryRun({ dryRun: true });
    await previewRules(session, preview, callDryRun);
    await session.confirm(...finalQuestions(preview.changes ?? []));
    notes = copyNotes(preview.changes ?? []);
  }
  const key = resourceKey(target);
  session.done(`${done} ${resourceText(key)}`, await client.call('resource.alter', { ...target, ...patch }), [
    key,
  ]);
  for (const line of notes) session.environment.note(`${line}\n`);
  return waitIfAsked(session, [key]);
}
