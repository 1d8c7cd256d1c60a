import { stopText } from '../../../../placement/model/layout/stop.ts';
import type { AdminResult } from '../../../client/index.ts';
import { causesText } from '../../../views/causes.ts';
import { deployText } from '../../../views/deploys.ts';
import { durationText } from '../../../views/duration.ts';
import { parseCount } from '../../framework/arguments.ts';
import { clusterCommand, viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { laterLines, layoutText, currentLayoutLines } from './plan-text.ts';
import { isForPeople } from './zeros.ts';
import { barText } from '../../framework/output/progress.ts';
import { withWait } from '../../framework/wait/wait.ts';
import { progressText, troubleText, waitIfAsked, workOf } from '../../framework/wait/placed.ts';

type Status = AdminResult<'placement.status'>;

/** Adds `placement status`, `approve`, `discard` and `rebalance`. */
export function addLayout(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('status')
      .description('show why shards move, how far they are, and what waits')
      .example('placement status --watch'),
    environment,
    async ({ client, format }) => {
      const data = await client.call('placement.status');
      const trouble =
        data.level && isForPeople(format)
          ? troubleText((await client.call('placement.replication', { omitLeaders: true })).items)
          : '';
      return { data, text: () => statusText(data, environment.terminal, trouble) };
    },
  );
  clusterCommand(
    noun
      .command('approve')
      .argument('<layout>', 'the id that placement plan shows', parseCount)
      .description('let the moves of a layout start that only improve balance')
      .example('placement approve 7'),
    environment,
    async ({ client, done }, _options, [id]) => {
      done(`approved layout ${id}`, await client.call('placement.approve', { layout: Number(id) }));
    },
  );
  clusterCommand(
    noun
      .command('discard')
      .argument('[layout]', 'refuse unless this layout stands', parseCount)
      .description('give up the moves that only improve balance, until the next layout')
      .example('placement discard'),
    environment,
    async ({ client, done }, _options, [id]) => {
      const answer = await client.call('placement.discard', id === undefined ? {} : { layout: Number(id) });
      done(
        `discarded the optional moves of ${counted(answer.shards, 'shard')} in layout ${answer.layout}`,
        answer,
      );
    },
  );
  clusterCommand(
    withWait(noun.command('rebalance'), 'every shard is in its place')
      .description('make a new layout now')
      .example('placement rebalance'),
    environment,
    async (session) => {
      const answer = await session.client.call('placement.rebalance');
      session.done(`asked for layout ${answer.layout}`, answer);
      await waitIfAsked(session);
    },
  );
}

function statusText(status: Status, withBar: boolean, trouble: string): string {
  const { layout, pending, movesInFlight, timeLeftMs, onlyServices: ofServices = false } = status;
  const { done, total } = workOf(status);
  const lines = [layout === null ? 'no layout yet: no shard is placed' : layoutText(layout, { ofServices })];
  if (total > 0) lines.push(`${withBar ? `${barText(done, total)} ` : ''}${progressText(status)}`);
  if (done < total) {
    const time =
      timeLeftMs === null ? 'the time left is not known' : `about ${durationText(timeLeftMs)} to go`;
    lines.push(`${counted(movesInFlight, 'move')} in flight, ${time}`);
  }
  if (status.paused) lines.push('placement is paused: no move starts until `evenkeel placement resume`');
  const current = currentLayoutLines(status);
  lines.push(...current);
  if (pending !== null && current.length === 0)
    lines.push(`next layout in ${durationText(pending.inMs)} (${causesText(pending.because, ofServices)})`);
  lines.push(...status.waiting.map(({ reason, count, detail }) => `${count} waiting, ${reason}: ${detail}`));
  for (const { leftMs, ...stop } of status.stops ?? [])
    lines.push(`${leftMs === null ? '' : `for ${durationText(leftMs)} more, `}${stopText(stop)}`);
  if (layout?.discarded === true)
    lines.push(
      `\`evenkeel placement rebalance\` makes a new layout${status.paused ? ', whose moves wait for the end of the pause' : ''}`,
    );
  lines.push(...(status.deploys ?? []).map(deployText));
  const later = laterLines(status.later);
  if (layout !== null && status.level && status.waiting.length === 0)
    lines.push(
      status.deploys !== undefined || status.later?.some(({ event }) => event === 'restore')
        ? `nothing is to move for now${trouble}`
        : `every shard is in its place${trouble}`,
    );
  return [...lines, ...later].join('\n');
}
