import { Option } from 'commander';
import type { MoveRole } from '../../../../placement/model/index.ts';
import type { AdminResult } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { ownValue } from '../../../platform/encoding/own-value.ts';
import { catchUpText, timeLeftText } from '../../../views/catch-up-text.ts';
import { durationText } from '../../../views/duration.ts';
import { moveStepText } from '../../../views/move-text.ts';
import type { MoveItem } from '../../../wire/index.ts';
import { parseCount } from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { clusterCommand, viewCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { waitUntil, withWait, type WaitProgress, type WaitOptions } from '../../framework/wait/wait.ts';
import { withPause } from './paused.ts';
import { addCancel } from './stop.ts';

const columnsAt = (nowMs: number | null): Column<MoveItem>[] => [
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: 'ROLE', cell: ({ role }) => role },
  { name: 'FROM', cell: ({ from }) => from },
  { name: 'TO', cell: ({ to }) => to },
  { name: 'STEP', cell: (move) => moveStepText(move, nowMs) },
  { name: 'REASON', cell: ({ reason }) => reason },
  { name: 'COPIES', cell: ({ copied }) => copied },
  { name: 'STARTED', cell: ({ startedAtMs }) => agoText(startedAtMs, nowMs) },
  { name: 'ADVANCED', wide: true, cell: ({ progressAtMs }) => agoText(progressAtMs, nowMs) },
  { name: 'DROPS', wide: true, cell: ({ drops }) => drops },
  { name: 'GENERATION', wide: true, cell: ({ generation }) => generation },
  { name: 'LEFT', cell: ({ catchUp }) => catchUp?.recordsLeft ?? null },
  { name: 'RATE', cell: ({ catchUp }) => rateText(catchUp?.copiedPerSecond ?? null) },
  { name: 'APPENDS', wide: true, cell: ({ catchUp }) => rateText(catchUp?.appendedPerSecond ?? null) },
  { name: 'TIME LEFT', cell: ({ catchUp }) => (catchUp ? timeLeftText(catchUp) : null) },
];

function rateText(perSecond: number | null): string | null {
  return perSecond === null ? null : `${perSecond}/s`;
}

function agoText(atMs: number, nowMs: number | null): string | null {
  return nowMs === null ? null : `${durationText(Math.max(0, nowMs - atMs))} ago`;
}

interface StartOptions extends WaitOptions {
  readonly role?: MoveRole;
  readonly from?: string;
  readonly to: string;
  readonly replace?: boolean;
  readonly dryRun?: boolean;
  readonly expectedGeneration?: number;
}

export function defineMove(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun.command('list').description('list moves in flight').printsNames().example('move list --watch'),
    environment,
    async ({ client }) => {
      const data = await client.call('move.list');
      return withPause(client, {
        data,
        names: data.items.map(({ shard }) => shard),
        text: (wide) => table(columnsAt(data.nowMs), data.items, wide),
      });
    },
  );
  clusterCommand(
    withWait(noun.command('start <shard>'), 'the move has finished')
      .description('move the leadership, or one copy, of a shard to another broker')
      .example('move start orders/3 --to b1 --wait', 'move start orders/3 --role follower --from b2 --to b4')
      .addOption(
        new Option('--role <role>', 'leader moves the leadership; follower moves a copy')
          .choices(['leader', 'follower'])
          .default('leader'),
      )
      .option('--from <broker>', 'broker whose copy moves (required for a follower)')
      .requiredOption('--to <broker>', 'broker that gets it')
      .option('--replace', 'cancel the move in flight, if the shard has one')
      .addOption(
        new Option('--dry-run', 'show what would happen, but change nothing').conflicts([
          'wait',
          'waitTimeout',
        ]),
      )
      .option('--expected-generation <n>', 'refuse if the shard has another generation', parseCount),
    environment,
    async (session, options: StartOptions, [shard = '']) => {
      const { role, from, to, replace, dryRun, expectedGeneration } = options;
      const params = { shard, role, from, to, replace, dryRun, expectedGeneration };
      const answer = await session.client.call('move.start', params);
      if (options.wait !== true) return session.show({ data: answer, text: () => startedText(answer) });
      session.done(startedText(answer), answer);
      await waitUntil(session, {
        until: `${answer.to} ${answer.role === 'leader' ? 'leads' : 'has a copy of'} ${answer.shard}`,
        check: () => moveProgress(session, answer),
        reasons: async () =>
          (await session.client.call('shard.explain', { shard })).waiting.map(
            ({ reason, detail }) => `${reason}: ${detail}`,
          ),
        afterwards: 'the move continues',
      });
    },
  );
  addCancel(noun, environment);
}

function startedText(started: AdminResult<'move.start'>): string {
  const { shard, role, from, to, copies, drops, zonesBefore, zonesAfter, written } = started;
  const facts = [
    copies ? 'the data is copied' : 'nothing is copied',
    ...(drops === null ? [] : [`${drops} drops its copy`]),
    `zones ${zonesBefore} -> ${zonesAfter}`,
  ];
  const verb = written ? 'moving' : 'would move';
  return `${verb} the ${role} of ${shard} from ${from ?? '-'} to ${to ?? '-'}: ${facts.join(', ')}`;
}

/**
 * Returns the progress of a move. Rejects with `refused` if the move has ended and the destination does not
 * have the shard.
 */
async function moveProgress({ client }: Session, started: AdminResult<'move.start'>): Promise<WaitProgress> {
  const { shard, role } = started;
  const to = started.to ?? '';
  const { assignment, decision, catchUps } = await client.call('shard.show', { shard });
  const { move, leader, inSync, state } = assignment;
  if (move?.to === to && move.role === role) {
    const catchUp = catchUps?.find(({ broker }) => broker === to);
    if (catchUp !== undefined && catchUp.copiedPerSecond !== null) {
      const text = `${shard} to ${to}: ${catchUpText(catchUp)}`;
      return { done: false, text, left: catchUp.recordsLeft, hasTimeLeft: true };
    }
    // The offsets are used in place of rates, which are not measured yet.
    const offsets = inSync.includes(to) ? null : (await client.call('shard.explain', { shard })).offsets;
    const end = offsets === null ? undefined : ownValue(offsets.followers, to);
    if (offsets === null || end === undefined)
      return { done: false, text: `${shard}: ${moveStepText(move)}` };
    const copied = Math.min(end, offsets.leaderOffset);
    const text = `${shard}: ${to} has ${copied} of ${offsets.leaderOffset} records`;
    return { done: false, text, left: offsets.leaderOffset - copied };
  }
  if (role === 'follower' && inSync.includes(to)) return { done: true, text: `${to} has a copy of ${shard}` };
  if (role === 'leader' && leader === to) {
    const done = state !== 'assigning';
    return { done, text: `${to} ${done ? 'leads' : 'opens'} ${shard}` };
  }
  const why = decision === null ? '' : `: ${decision.detail}`;
  throw new EvenkeelError('refused', `the move has ended, but ${to} is not the ${role} of ${shard}${why}`);
}
