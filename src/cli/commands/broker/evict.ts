import { resourceKey, splitShard } from '../../../../placement/model/fields/names.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { listShards } from '../shard/command.ts';
import { waitUntil, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { waitingReasons } from '../../framework/wait/reasons.ts';
import { firstOf } from '../../../platform/text/lists.ts';

/** Adds `broker evict` and `broker readmit`. */
export function addEviction(noun: CliCommand, environment: CliEnvironment): void {
  const evict = withWait(noun.command('evict <broker>'), 'other brokers lead its shards')
    .description('refuse a broker its lease, and treat it as lost')
    .option(
      '--force',
      'evict the broker even if it has the last copy in sync, or a copy that minInSync needs',
    )
    .destructive()
    .printsNames()
    .example('broker evict b2 --wait');
  clusterCommand(
    evict,
    environment,
    async (session, { wait, force }: WaitOptions & { force?: boolean }, [id = '']) => {
      const { client } = session;
      const { copies } = (await client.call('broker.show', { id })).broker;
      const { loss } = await client.call('broker.evict', { id, force, dryRun: true });
      const although = loss === null ? '' : ` (${loss})`;
      const cutOff = await cutOffWarning(session, id);
      await session.confirm({
        action: `evict ${id} and replace its ${counted(copies, 'copy', 'copies')}${although}`,
        cautions: cutOff === '' ? [] : [cutOff],
      });
      const answer = await client.call('broker.evict', { id, force });
      session.done(`evicted ${id}; undo it with: evenkeel broker readmit ${id}`, answer, [id]);
      if (answer.loss !== null) environment.note(`warning: ${answer.loss}\n`);
      if (wait === true) await waitUntilReplaced(session, id);
    },
  );

  const readmit = withWait(noun.command('readmit <broker>'), 'the broker has registered again')
    .description('end an eviction, so that the broker may register again')
    .printsNames()
    .example('broker readmit b2 --wait');
  clusterCommand(readmit, environment, async (session, { wait }: WaitOptions, [id = '']) => {
    const { client } = session;
    session.done(`${id} may register again`, await client.call('broker.readmit', { id }), [id]);
    if (wait !== true) return;
    await waitUntil(session, {
      until: `${id} has registered again`,
      async check() {
        const { lifecycle } = (await client.call('broker.show', { id })).broker;
        const done = lifecycle === 'live' || lifecycle === 'draining';
        return { done, text: done ? `${id} is ${lifecycle}` : `${id} has not registered yet` };
      },
      afterwards: 'start its process',
    });
  });
}

/**
 * Returns a warning if the broker leads shards of non-exclusive resources, which it can serve without the
 * lease that an eviction ends. Otherwise it returns ''.
 */
async function cutOffWarning({ client }: Session, id: string): Promise<string> {
  const resources = (await client.call('resource.list')).items.filter(({ exclusive }) => exclusive === false);
  const keys = new Set(resources.map(resourceKey));
  const { items } = keys.size === 0 ? { items: [] } : await listShards(client, { leader: id });
  const led = items.map(({ shard }) => shard).filter((shard) => keys.has(splitShard(shard).resource));
  if (led.length === 0) return '';
  return (
    `If ${id} is cut off from the nodes, it goes on serving ${firstOf(led)}. Where it has the only copy in sync, it also goes ` +
    'on acknowledging appends: stop its process'
  );
}

/**
 * Waits until other brokers lead the evicted broker's shards. It skips shards without another in-sync copy,
 * which no broker can take over.
 */
async function waitUntilReplaced(session: Session, id: string): Promise<void> {
  let led = new Set<string>();
  let unserved: string[] = [];
  await waitUntil(session, {
    until: `other brokers lead the shards of ${id}`,
    async check() {
      const { items } = await listShards(session.client, { broker: id });
      led = new Set(
        items
          .filter(({ leader, inSync }) => leader === id && inSync.some((other) => other !== id))
          .map(({ shard }) => shard),
      );
      unserved = items
        .filter(({ shard, leader }) => leader === id && !led.has(shard))
        .map(({ shard }) => shard);
      return {
        done: led.size === 0,
        text: `${id}: ${counted(led.size, 'leader')} left to replace`,
        left: led.size,
      };
    },
    reasons: () => waitingReasons(session.client, (shard) => led.has(shard)),
    afterwards: 'it is evicted all the same',
  });
  if (unserved.length > 0)
    session.environment.note(`warning: nobody serves ${firstOf(unserved)}: no other copy is in sync\n`);
}
