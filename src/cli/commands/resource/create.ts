import { whyNoNewCopies } from '../../../../placement/model/broker/eligibility.ts';
import { hasWorkerLabel, workerLabel, worksOn } from '../../../../placement/model/broker/workers.ts';
import { resourceKey, splitShard } from '../../../../placement/model/fields/names.ts';
import { newCopies } from '../../../../placement/model/resource/copies.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted, resourceText } from '../../framework/output/output.ts';
import { dryRunOption, waitUntil, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { waitingReasons } from '../../framework/wait/reasons.ts';
import { previewRules, showPreview } from './changes.ts';
import { settingsOf, withSettings } from './settings.ts';
import { addVerb, type TargetOptions } from './verb.ts';

interface CreateOptions extends TargetOptions, WaitOptions {
  readonly shards: number;
  readonly ephemeral?: true;
  readonly workers?: true;
  readonly protect?: true;
  readonly label?: Record<string, string>;
  readonly dryRun?: true;
}

export function addCreate(noun: CliCommand, environment: CliEnvironment): void {
  const create = addVerb(
    noun,
    'create <name>',
    'orders --shards 12 --wait',
    'trial --shards 1 --replication-factor 1',
  )
    .description(`create a ${noun.name()}`)
    .requiredOption('--shards <n>', 'number of shards', parseCount);
  withSettings(create)
    .option(
      '--ephemeral',
      'brokers keep no records of the resource, so any broker may take over a shard; by default only a copy with all records may',
    )
    .option(
      '--workers',
      'make the resource ephemeral, and reserve it for the workers that name it in joinCluster',
    )
    .option('--protect', 'refuse what cannot be undone, such as its deletion')
    .addOption(dryRunOption());
  withWait(create, 'every shard has a serving leader');
  clusterCommand(create, environment, async (session, options: CreateOptions, [name = '']) => {
    const { client } = session;
    const { shards, label: labels, ephemeral, workers, protect } = options;
    const named = resourceArgument(name, options.kind);
    const key = resourceKey(named);
    const settings = settingsOf(create);
    const brokers = { ...settings.constraints?.brokers, ...workerLabel(key, shards) };
    const durable = !ephemeral && !workers;
    const resource = {
      ...named,
      ...settings,
      ...(workers && { constraints: { ...settings.constraints, brokers } }),
      shards,
      labels,
      durable,
      ...(protect && { protected: true }),
    };
    const callDryRun = (how: { dryRun: true }) => client.call('resource.create', { ...resource, ...how });
    if (options.dryRun) return showPreview(session, callDryRun);
    if (settings.constraints || resource.leaderZones)
      await previewRules(session, await callDryRun({ dryRun: true }), callDryRun);
    const all = await client.call('broker.list').catch(unlessDenied);
    const items = (all?.items ?? []).filter(({ labels }) =>
      workers ? worksOn(labels, key) : !hasWorkerLabel(labels),
    );
    const live = items.filter(({ lifecycle }) => lifecycle === 'live').length;
    const closed = items.filter((row) => row.lifecycle === 'live' && whyNoNewCopies(row) !== null);
    const { replicationFactor } = newCopies(resource);
    const answer = await client.call('resource.create', resource);
    session.done(`created ${resourceText(key)}: ${counted(shards, 'shard')}`, answer, [key]);
    if (answer.warning !== undefined) {
      environment.note(`warning: ${answer.warning}\n`);
    } else if (workers) {
      if (live === 0) environment.note('its shards are placed once a worker names it\n');
    } else if (closed.length > 0 && live - closed.length < replicationFactor) {
      const named = closed.map((row) => `${row.id} (${whyNoNewCopies(row)})`).join(', ');
      environment.note(`warning: its shards lack copies while nothing new is put on ${named}\n`);
    }
    if (options.wait === true) await waitUntilServed(session, key, shards);
  });
}

function waitUntilServed(session: Session, key: string, shards: number): Promise<void> {
  const { client } = session;
  return waitUntil(session, {
    until: `every shard of ${resourceText(key)} is served`,
    async check() {
      const { items } = await client.call('placement.replication', { resource: key, omitLeaders: true });
      const left = items[0]?.leaderless;
      if (left === undefined) throw new EvenkeelError('not_found', `${key} was deleted or renamed meanwhile`);
      return {
        done: left === 0,
        text: `${resourceText(key)}: ${shards - left} of ${shards} shards served`,
        left,
      };
    },
    reasons: () => waitingReasons(client, (shard) => splitShard(shard).resource === key),
    afterwards: 'the resource exists all the same',
  });
}
