import { compareStrings } from '../../../../placement/model/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { ControlNode, RefusedBroker } from '../../../node/index.ts';
import { firstLines } from '../../../platform/text/lists.ts';
import { restoreChecks } from './restore.ts';
import type { Finding } from './table.ts';

/** The most brokers named in the line. */
const MAX_NAMED = 3;

/** Returns a failing check while the Raft leader refuses brokers whose records the cluster does not know, and one while shards wait after a restore. */
export async function historyChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const refused = (await askRefused(node, timeoutMs)).toSorted((a, b) => compareStrings(a.broker, b.broker));
  const waiting = restoreChecks(node.state);
  if (refused.length === 0) return waiting;
  const lines = refused.map(({ broker, why }) => `${broker} ${why}`);
  const detail =
    `the cluster went back in time or was replaced, and refuses brokers whose records it does not know: ${firstLines(lines, MAX_NAMED).join('; ')}. ` +
    'They have deleted nothing. Give the nodes their newest data directories, or recover with ' +
    '`evenkeel import --stores`';
  return [{ name: 'history', ok: false, detail }, ...waiting];
}

/** Other checks report a leader that does not respond. */
async function askRefused(node: ControlNode, timeoutMs: number): Promise<readonly RefusedBroker[]> {
  try {
    return await node.askLeader('broker.refused', {}, timeoutMs);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return [];
  }
}
