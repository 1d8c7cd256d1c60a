import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';
import type { AdminClient } from '../../../client/index.ts';
import { catchUpText } from '../../../views/catch-up-text.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { progressText } from '../../framework/wait/placed.ts';
import { counted } from '../../framework/output/output.ts';
import { warnOfPauses } from '../placement/paused.ts';
import { waitUntil, withClusterWait, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { waitingReasons } from '../../framework/wait/reasons.ts';
import { waitUntilBalanced } from '../../framework/wait/balanced.ts';

/** Adds `broker drain` and `broker undrain`. */
export function addDrain(noun: CliCommand, environment: CliEnvironment): void {
  const command = withWait(noun.command('drain <broker>'), 'the broker has no copies')
    .description('move everything off a broker and give it nothing new')
    .printsNames()
    .example('broker drain b2 --wait', 'broker drain b2 --wait-timeout 10m');
  clusterCommand(command, environment, async (session, { wait }: WaitOptions, [id = '']) => {
    session.done(`draining ${id}`, await session.client.call('broker.drain', { id }), [id]);
    if (wait === true) await waitUntilEmpty(session, id, 'the drain continues');
    else await warnOfPauses(session);
  });
  addUndrain(noun, environment);
}

/**
 * Waits until the broker has no copies.
 * @param afterwards What an error says about the broker if the wait ends before that.
 */
export function waitUntilEmpty(session: Session, id: string, afterwards: string): Promise<void> {
  const { client } = session;
  let isLive = false;
  return waitUntil(session, {
    until: `${id} has no copies`,
    async check() {
      const { leaders, copies, lifecycle, labels } = (await client.call('broker.show', { id })).broker;
      isLive = lifecycle === 'live';
      const left = hasWorkerLabel(labels)
        ? counted(copies, 'shard')
        : `${counted(leaders, 'leader')}, ${counted(copies, 'copy', 'copies')}`;
      const text = `${id}: ${left} left`;
      if (copies === 0) return { done: true, text, left: 0 };
      const status = await client.call('placement.status').catch(unlessDenied);
      if (status === null) return { done: false, text, left: leaders + copies };
      const progress = status.pending === null ? progressText(status) : 'waiting for the next layout';
      const bytesLeft = status.bytes === undefined ? 0 : status.bytes.total - status.bytes.done;
      const parts = [text, ...(await largestCopyText(client, id)), progress];
      return { done: false, text: parts.join('; '), left: leaders + copies + bytesLeft };
    },
    reasons: async () => [
      ...(isLive ? [`${id} is not draining: run \`evenkeel broker drain ${id}\``] : []),
      ...(await drainReasons(client, id)),
    ],
    afterwards,
  });
}

/** Describes the move off the broker that has the most records left, once its rate is measured. */
async function largestCopyText(client: AdminClient, id: string): Promise<string[]> {
  return (await client.call('move.list')).items
    .filter(({ from, drops }) => from === id || drops === id)
    .flatMap(({ shard, catchUp }) =>
      catchUp && catchUp.copiedPerSecond !== null ? { shard, ...catchUp } : [],
    )
    .sort((a, b) => b.recordsLeft - a.recordsLeft)
    .slice(0, 1)
    .map((copy) => `${copy.shard} to ${copy.broker}: ${catchUpText(copy)}`);
}

/** Returns why the planner cannot move the broker's shards. */
async function drainReasons(client: AdminClient, id: string): Promise<string[]> {
  const { listShards } = await import('../shard/command.ts');
  const onBroker = new Set((await listShards(client, { broker: id })).items.map(({ shard }) => shard));
  return waitingReasons(client, (shard) => onBroker.has(shard));
}

function addUndrain(noun: CliCommand, environment: CliEnvironment): void {
  const command = withClusterWait(
    noun.command('undrain <broker>'),
    'the broker is live and the cluster is balanced again',
  )
    .description('end a drain, so that the broker gets shards again')
    .printsNames()
    .example('broker undrain b2 --wait');
  clusterCommand(command, environment, async (session, { wait }: WaitOptions, [id = '']) => {
    const { client, done } = session;
    done(`${id} can get shards again`, await client.call('broker.undrain', { id }), [id]);
    if (wait !== true) return;
    await waitUntilBalanced(
      session,
      id,
      ({ lifecycle }) => lifecycle === 'live',
      'the drain has ended all the same',
    );
  });
}
