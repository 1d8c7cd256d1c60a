import type { Clock } from '../../../raft/index.ts';
import { Guard, OPEN_ACCESS } from '../../../src/access/index.ts';
import type { ControlNode } from '../../../src/node/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';

/** The guard of a node without access control. */
export function openGuard(node: ControlNode, clock: Clock): Guard {
  return new Guard({ config: OPEN_ACCESS, node, clock, random: createSystemRandom(), logger: SILENT_LOGGER });
}
