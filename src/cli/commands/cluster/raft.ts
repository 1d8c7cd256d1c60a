import { EvenkeelError } from '../../../errors.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { MEMBER_COLUMNS } from './member.ts';
import { table } from '../../framework/output/output.ts';
import { clusterCommand, viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';

export function defineRaft(raft: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    raft
      .command('status')
      .description('show the Raft state of one node')
      .example('raft status --endpoints 127.0.0.1:7402'),
    environment,
    async ({ client }) => {
      const status = await client.call('raft.status', {
        consistency: 'local',
      });
      const { nodeId, role, term, leaderId, commitIndex, appliedIndex, lastIndex, ready, members } = status;
      const lines = [
        `node ${nodeId}  role ${role}  term ${term}  leader ${leaderId ?? 'none'}  ready ${ready ? 'yes' : 'no'}`,
        `commit ${commitIndex}  applied ${appliedIndex}  last ${lastIndex}`,
        '',
      ];
      return { data: status, text: (wide) => [...lines, table(MEMBER_COLUMNS, members, wide)].join('\n') };
    },
  );
  addTransferLeadership(raft, environment);
  clusterCommand(
    raft
      .command('snapshot [member]')
      .description('take a snapshot and compact the log on one member')
      .example('raft snapshot n2'),
    environment,
    async ({ client, done }, _options, [member]) => {
      const answer = await client.call('raft.snapshot', member === undefined ? {} : { member });
      done(`${answer.id} has a snapshot of entry ${answer.index}`, answer);
    },
  );
}

function addTransferLeadership(raft: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    raft
      .command('transfer [member]')
      .description('move the Raft leadership to a voter (the one with the longest log)')
      .example('raft transfer n2'),
    environment,
    async ({ client, done }, _options, [member]) => {
      try {
        const params = member === undefined ? {} : { to: member };
        const answer = await client.call('raft.transfer', params);
        done(`${answer.to} leads term ${answer.term} instead of ${answer.from}`, answer);
      } catch (error) {
        if (!isLostAnswer(error, member)) throw error;
        const { revision, term, leaderId } = await client.call('raft.status', { consistency: 'local' });
        done(`${member} leads`, { revision, term, leaderId, from: null, to: member });
      }
    },
  );
}

/**
 * Whether a refusal only means that an earlier try has done the transfer, and its response was lost with the
 * connection.
 */
function isLostAnswer(error: unknown, member: string | undefined): error is EvenkeelError {
  if (!(error instanceof EvenkeelError) || error.code !== 'refused' || member === undefined) return false;
  return error.data['tries'] !== 1 && error.data['leader'] === member;
}
