import { compareStrings } from '../../placement/model/index.ts';
import { knowsDisks } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode, RefusedBroker } from '../node/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import type { StateView } from '../state/index.ts';
import { refusedStores, type RefusedStore } from '../views/records-aside.ts';
import { fact } from './facts.ts';
import { keptChecks } from './kept.ts';
import { restoreChecks } from './restore.ts';
import type { Finding } from './check.ts';

/** The most brokers named in the line. */
const MAX_NAMED = 3;

/** Returns the failing checks about records that no shard serves: on refused brokers, after a restore, and kept aside. */
export async function historyChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const unstored = await askRefused(node, timeoutMs);
  const { state } = node;
  const mute = unstored.filter(({ reason }) => reason === 'restored').map(({ broker }) => broker);
  const strangers = [...refusedStores(state), ...unstored.filter(({ reason }) => reason !== 'restored')];
  return [...refusalChecks(state, strangers), ...restoreChecks(state, mute.sort()), ...keptChecks(state)];
}

function refusalChecks(
  state: StateView,
  refused: readonly (RefusedBroker & Partial<RefusedStore>)[],
): Finding[] {
  if (refused.length === 0) return [];
  const lines = refused
    .toSorted((a, b) => compareStrings(a.broker, b.broker))
    .map(
      ({ broker, why, predatesRestore }) =>
        `${broker} ${predatesRestore ? 'was refused before the restore' : why}`,
    );
  const who = `${firstLines([...new Set(lines)], MAX_NAMED).join('; ')}. They have deleted nothing`;
  const finding = refused.every(({ predatesRestore }) => predatesRestore)
    ? `brokers with records of another history have not returned: ${who}. Start them on the same data directories`
    : knowsDisks(state)
      ? `the cluster went back in time or was replaced, and refuses brokers whose records it does not know: ${who}. ` +
        'Give the nodes their newest data directories, run `evenkeel restore` with the last good backup, or rebuild the ' +
        'cluster with `evenkeel import --stores`'
      : `this cluster has formed empty, but brokers with records have called it: ${who}. Stop the nodes. Give them their ` +
        'old data directories, or empty the directories and run `evenkeel restore` on one node, with the last backup that has brokers';
  const detail = `${finding}. If you do not need those records, run \`evenkeel broker dismiss BROKER\``;
  return [
    { name: 'history', ok: false, detail, facts: refused.map((store) => fact('broker_refused', store)) },
  ];
}

/**
 * Asks the Raft leader which brokers it has refused. Returns none if the leader does not respond, which other
 * checks report.
 */
async function askRefused(node: ControlNode, timeoutMs: number): Promise<readonly RefusedBroker[]> {
  try {
    return await node.askLeader('broker.refused', {}, timeoutMs);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return [];
  }
}
