import { MAX_TOKENS, type CommandOf } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ControlNode } from '../control-node.ts';

type Creation = CommandOf<'createToken'>;

/** Returns the command that stores a token. It deletes expired tokens only if a second clock confirms the time. */
export function tokenCreation(
  node: Pick<ControlNode, 'state' | 'wallClocks'>,
  token: Creation['token'],
): Creation {
  const { state } = node;
  const { isConfirmed, wrong } = node.wallClocks();
  const keepsExpired = !isConfirmed;
  const wouldDelete = !keepsExpired || state.tokens.size >= MAX_TOKENS;
  if (wouldDelete && !isConfirmed && wrong.length > 0 && !token.bootstrap)
    throw new EvenkeelError(
      'refused',
      `the clocks of ${wrong.join(', ')} differ, so valid tokens could be deleted as expired: synchronise them first`,
    );
  return { type: 'createToken', token, ...(keepsExpired && { keepsExpired }) };
}
