import { hasFeature } from '../../placement/model/features.ts';
import type { CommandOf } from '../command/index.ts';
import type { ControlNode } from '../node/index.ts';

type Creation = CommandOf<'createToken'>;

/** Returns the command that stores a token. It deletes expired tokens only if a second clock confirms the time. */
export function tokenCreation(
  node: Pick<ControlNode, 'state' | 'wallClocks'>,
  token: Creation['token'],
): Creation {
  const keepsExpired = hasFeature(node.state, 'confirmedTime') && !node.wallClocks().isConfirmed;
  return { type: 'createToken', token, ...(keepsExpired && { keepsExpired }) };
}
