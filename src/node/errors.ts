import { RaftError } from '../../raft/index.ts';
import { EvenkeelError } from '../errors.ts';

export const NO_LEADER = 'no leader is known: a quorum of members must be up and reach each other';

/** Translates a RaftError into the error codes that callers know. */
export function fromRaft(error: unknown): unknown {
  if (!(error instanceof RaftError)) return error;
  const open = { outcome: 'unknown' };
  switch (error.code) {
    case 'notLeader':
      return new EvenkeelError('no_leader', error.message, { leader: error.leaderId });
    case 'notCommitted':
    case 'stopped':
    case 'refused':
      return new EvenkeelError('unavailable', error.message);
    case 'overloaded':
      return new EvenkeelError('overloaded', error.message);
    case 'tooLarge':
      return new EvenkeelError('limit_exceeded', error.message);
    case 'deadlineExceeded':
      return new EvenkeelError('deadline_exceeded', error.message, open);
    case 'outcomeUnknown':
      return new EvenkeelError('outcome_unknown', error.message, open);
  }
}
