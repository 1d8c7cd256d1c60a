import { Option } from 'commander';
import { resourceKey } from '../../../../placement/model/fields/names.ts';
import { DEFAULT_PAUSE_MS, scopeFinder, type Scope } from '../../../../placement/model/layout/stop.ts';
import { EvenkeelError } from '../../../errors.ts';
import { exactDuration } from '../../../platform/text/durations.ts';
import { moveStepText } from '../../../views/move-text.ts';
import { parseCount, parseDuration, resourceArgument } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { warnOfPauses } from './paused.ts';
import { waitIfAsked } from '../../framework/wait/placed.ts';
import { waitUntil, withClusterWait, withWait, type WaitOptions } from '../../framework/wait/wait.ts';

interface ScopeOptions {
  readonly broker?: string | undefined;
  readonly resource?: string | undefined;
}

function withScope(command: CliCommand): CliCommand {
  return command
    .addOption(new Option('--broker <broker>', 'only moves from and to this broker').conflicts('resource'))
    .option('--resource <resource>', 'only moves of this resource, such as orders or cache:kv');
}

function scopeOf({ broker, resource }: ScopeOptions): Scope {
  if (resource !== undefined)
    return { scope: 'resource', name: resourceKey(resourceArgument(resource, undefined)) };
  return broker === undefined ? { scope: 'all', name: '' } : { scope: 'broker', name: broker };
}

/** Adds `placement pause` and `resume`. */
export function addPause(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    withClusterWait(withScope(noun.command('pause')), 'the moves in flight have finished')
      .description('pause drains, rebalancing and re-replication')
      .option(
        '--for <duration>',
        `how long a broker or resource is paused (${exactDuration(DEFAULT_PAUSE_MS)})`,
        parseDuration,
      )
      .option('--reason <text>', 'why that broker or resource is paused')
      .example('placement pause', 'placement pause --resource orders --for 2h --reason sale'),
    environment,
    async (session, options: ScopeOptions & WaitOptions & { for?: number; reason?: string }) => {
      const { broker, resource, for: forMs, reason } = options;
      const answer = await session.client.call('placement.pause', { broker, resource, forMs, reason });
      const name = broker ?? resource;
      session.done(
        name === undefined
          ? 'paused'
          : `paused the moves of ${name} for ${exactDuration(forMs ?? DEFAULT_PAUSE_MS)}`,
        answer,
      );
      if (options.wait === true) await untilStill(session, scopeOf(options));
    },
  );
  clusterCommand(
    withClusterWait(withScope(noun.command('resume')), 'every shard is in its place')
      .description('end a pause')
      .example('placement resume', 'placement resume --broker b2'),
    environment,
    async (session, { broker, resource }: ScopeOptions) => {
      const { scope, name } = scopeOf({ broker, resource });
      const policy = await session.client.call('placement.policy.get').catch(unlessDenied);
      const isIdle =
        scope !== 'all' &&
        policy !== null &&
        !(policy.stops ?? []).some((stop) => stop.kind === 'paused' && stop.name === name);
      const answer = await session.client.call('placement.resume', { broker, resource });
      session.done(isIdle ? `${name} had no pause of its own` : 'resumed', answer);
      await warnOfPauses(session);
      await waitIfAsked(session);
    },
  );
}

function untilStill(session: Session, scope: Scope): Promise<void> {
  const covering = scopeFinder([scope]);
  let moving: string[] = [];
  return waitUntil(session, {
    until: 'the moves in flight have finished',
    async check() {
      const { items } = await session.client.call('move.list');
      moving = items
        .filter((move) => covering(move.shard, move) !== undefined)
        .map((move) => `${move.shard} to ${move.to} (${moveStepText(move)})`);
      const left = moving.length;
      return { done: left === 0, text: `${counted(left, 'move')} in flight`, left };
    },
    reasons: async () => [`in flight: ${firstOf(moving)}`],
    afterwards: 'the pause stays',
  });
}

interface CancelOptions extends ScopeOptions, WaitOptions {
  readonly all?: true;
  readonly expectedGeneration?: number;
}

/** Adds `move cancel`. */
export function addCancel(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('cancel [shard]')
    .description('cancel moves until the cluster changes or you ask for a rebalance')
    .example('move cancel orders/3', 'move cancel --all', 'move cancel --all --broker b2')
    .option('--expected-generation <n>', 'refuse if the shard has another generation', parseCount)
    .addOption(
      new Option('--all', 'cancel the moves in flight and those to come').conflicts('expectedGeneration'),
    );
  clusterCommand(
    withWait(withScope(command), 'the shards are served'),
    environment,
    async (session, options: CancelOptions, [shard]) => {
      const { all, broker, resource } = options;
      if (shard === undefined ? all !== true : (all ?? broker ?? resource) !== undefined)
        throw new EvenkeelError(
          'usage',
          'give either a shard, or --all with or without --broker or --resource',
        );
      const shards = await (shard === undefined
        ? cancelAll(session, options)
        : cancelOne(session, shard, options));
      if (options.wait === true) await untilServed(session, new Set(shards));
    },
  );
}

async function cancelOne(
  { client, done }: Session,
  shard: string,
  { expectedGeneration }: CancelOptions,
): Promise<string[]> {
  const answer = await client.call('move.cancel', { shard, expectedGeneration });
  done(`${answer.shard}: ${answer.detail}`, answer);
  return [answer.shard];
}

async function cancelAll({ client, done }: Session, { broker, resource }: ScopeOptions): Promise<string[]> {
  const answer = await client.call('move.cancelAll', { broker, resource });
  const { cancelled, refused } = answer;
  const until = 'until the cluster changes or you run `evenkeel placement rebalance`';
  done(`cancelled ${counted(cancelled.length, 'move')} in flight, and those to come ${until}`, answer);
  if (refused.length === 0) return cancelled;
  const message = `${counted(refused.length, 'move')} could not be cancelled: ${refused[0]?.detail}`;
  throw new EvenkeelError('refused', message, { cancelled, refused });
}

function untilServed(session: Session, waiting: Set<string>): Promise<void> {
  return waitUntil(session, {
    until: 'the shards are served',
    async check() {
      for (const shard of waiting) {
        const { assignment } = await session.client.call('shard.show', { shard });
        if (assignment.state === 'active') waiting.delete(shard);
      }
      const left = waiting.size;
      return { done: left === 0, text: left === 0 ? '' : `${counted(left, 'shard')} not served yet`, left };
    },
    reasons: async () => [`not served: ${firstOf([...waiting])}`],
    afterwards: 'the moves stay cancelled',
  });
}
