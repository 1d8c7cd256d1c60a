import type { GroupMember, MemberChanged, WaitingMember } from '../../../node/index.ts';
import { EvenkeelError, type ErrorCode } from '../../../errors.ts';
import { clusterCommand, viewCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import type { CliCommand } from '../../framework/command.ts';
import { waitUntil, withWait, type WaitProgress, type WaitOptions } from '../../framework/wait/wait.ts';

export const MEMBER_COLUMNS: readonly Column<GroupMember>[] = [
  { name: 'ID', cell: ({ id }) => id },
  { name: 'PEER ADDRESS', cell: ({ address }) => address },
  { name: 'VOTER', cell: ({ voter }) => voter },
  { name: 'DIRECTORY', wide: true, cell: ({ directory }) => directory },
];

export function defineMember(member: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    member
      .command('list')
      .description('list the members, and the nodes that wait to become members')
      .printsNames()
      .example('member list'),
    environment,
    async ({ client }) => {
      const data = await client.call('member.list');
      const { items, applicants } = data;
      const text = (wide: boolean): string =>
        [
          table(MEMBER_COLUMNS, items, wide),
          ...applicants.map((each) => applicantText(each, data.leaderId)),
        ].join('\n');
      return { data, names: items.map(({ id }) => id), text };
    },
  );
  addAdd(member, environment);
  addChange(member, environment, {
    verb: 'promote',
    description: 'promote a learner that has caught up to a voter',
    past: 'is a voter',
  });
  addChange(member, environment, {
    verb: 'replace',
    description: 'take back a member that lost its data directory and waits with an empty one',
    past: 'is a member again, and copies the log',
  });
  clusterCommand(
    member
      .command('remove <member>')
      .description('remove a member: it can return only with an empty data directory')
      .destructive()
      .example('member remove n3'),
    environment,
    async (session, _options, [id = '']) => {
      await session.confirm({ action: `remove member ${id}` });
      report(session, `removed ${id}`, await session.client.call('member.remove', { id }));
      noteEndpoints(session, `put the present nodes, without ${id},`);
    },
  );
  clusterCommand(
    member
      .command('update <member>')
      .description('tell the group a new peer address of a member')
      .example('member update n2 --address 10.0.0.9:7501')
      .requiredOption('--address <host:port>', 'where the other nodes reach it'),
    environment,
    async (session, { address }: { address: string }, [id = '']) => {
      const answer = await session.client.call('member.update', { id, address });
      report(session, `${id} is at ${address}`, answer);
      noteEndpoints(session, `if ${id} serves clients at a new address too, put that`);
    },
  );
}

/** Returns a line about a node that waits to join, with the command that admits it. */
export function applicantText({ id, address, isMember }: WaitingMember, leaderId: string | null): string {
  const waits = isMember ? 'waits with an empty data directory' : 'waits to become a member';
  const advice =
    leaderId === null
      ? 'only a quorum can admit a member; see `evenkeel cluster health`'
      : `run \`evenkeel member ${isMember ? 'replace' : 'add'} ${id}\``;
  return `${id} at ${address} ${waits}: ${advice}`;
}

function addAdd(member: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    withWait(member.command('add <member>'), 'the node runs, and then until it has caught up')
      .description('add a node that runs and waits, as a learner')
      .example('member add n4 --promote --wait')
      .option(
        '--address <host:port>',
        'address at which the other nodes reach this node (by default the address that the node reports)',
      )
      .option('--promote', 'make the node a voter once it has caught up'),
    environment,
    async (session, options: WaitOptions & { address?: string; promote?: boolean }, [id = '']) => {
      const { address, promote = false, wait = false } = options;
      const params = { id, promote, ...(address === undefined ? {} : { address }) };
      const line = `added ${id}${promote ? ', to become a voter' : ' as a learner'}`;
      const change = (): Promise<MemberChanged> => session.client.call('member.add', params);
      if (wait) await changeAndWait(session, { id, line, change, obstacle: 'not_found', votes: promote });
      else report(session, line, await change());
    },
  );
}

function addChange(
  member: CliCommand,
  environment: CliEnvironment,
  { verb, description, past }: { verb: 'promote' | 'replace'; description: string; past: string },
): void {
  clusterCommand(
    withWait(member.command(`${verb} <member>`), 'the change is possible, and then until the member votes')
      .description(description)
      .example(`member ${verb} n3 --wait`),
    environment,
    async (session, { wait = false }: WaitOptions, [id = '']) => {
      const obstacle = verb === 'promote' ? 'refused' : 'not_found';
      const line = `${id} ${past}`;
      const change = (): Promise<MemberChanged> => session.client.call(`member.${verb}`, { id });
      if (wait) await changeAndWait(session, { id, line, change, obstacle, votes: true });
      else report(session, line, await change());
    },
  );
}

function report({ done, environment: { note } }: Session, line: string, answer: MemberChanged): void {
  done(answer.changed ? line : `${line} (no change)`, answer);
  if (answer.warning !== null) note(`warning: ${answer.warning}\n`);
}

function noteEndpoints({ environment: { note } }: Session, step: string): void {
  note(
    `note: ${step} into the endpoints of all brokers, workers and commands; running ones follow the nodes, but one that starts knows only its endpoints\n`,
  );
}

interface Change {
  readonly id: string;
  /** The line that reports the change to the user. */
  readonly line: string;
  readonly change: () => Promise<MemberChanged>;
  /** The code with which the leader refuses the change until it is possible. */
  readonly obstacle: ErrorCode;
  /** Whether the member is to become a voter. */
  readonly votes: boolean;
}

/** Repeats a change until it is possible, and then waits until the member has caught up. */
function changeAndWait(session: Session, { id, line, change, obstacle, votes }: Change): Promise<void> {
  let isChanged = false;
  return waitUntil(session, {
    until: `${id} has caught up${votes ? ' and votes' : ''}`,
    async check() {
      try {
        if (!isChanged) report(session, line, await change());
        isChanged = true;
      } catch (error) {
        if (!(error instanceof EvenkeelError) || error.code !== obstacle || error.data['thing'] === 'member')
          throw error;
        return { done: false, text: `waiting: ${error.message}` };
      }
      return catchUpProgress(session, id, votes);
    },
    get afterwards() {
      return isChanged ? 'the change is made, and the member goes on' : 'no node has confirmed the change';
    },
  });
}

async function catchUpProgress({ client }: Session, id: string, votes: boolean): Promise<WaitProgress> {
  const local = await client.call('cluster.status', { consistency: 'local' });
  // If the member is missing, the status is read from the leader, since the local node may not have heard of
  // the change yet.
  const { members } = local.members.some((each) => each.id === id)
    ? local
    : await client.call('cluster.status');
  const member = members.find((each) => each.id === id);
  if (member === undefined) throw new EvenkeelError('not_found', `${id} is no longer a member`);
  if (member.ready && (member.voter || !votes)) {
    return { done: true, text: `${id} has caught up${votes ? ' and votes' : ''}` };
  }
  if (member.role === 'unreachable')
    return { done: false, text: `${id} cannot be reached at ${member.address}` };
  const applied = member.appliedIndex ?? 0;
  const last = Math.max(...members.map(({ commitIndex }) => commitIndex ?? 0));
  return { done: false, text: `${id} has applied ${applied} of ${last} entries`, left: last - applied };
}
