import { holdsAt, obstacles, surveyVersions, type ControlNode } from '../node/index.ts';
import { hasNarrowEpochs, type StateView } from '../state/index.ts';
import { NARROW_EPOCHS } from '../views/epochs-text.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/**
 * Returns a passing check while an upgrade is under way or the version is on hold. It passes because the
 * cluster works as usual, and because a rolling upgrade waits for health before each node.
 */
export async function versionChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const survey = await surveyVersions(node, timeoutMs);
  const version = node.state.clusterVersion;
  const answered = survey.members.filter(({ speaks }) => speaks !== null);
  const isMixed = new Set(answered.map(({ release }) => release)).size > 1;
  const canRise = answered.some(({ speaks }) => (speaks?.max ?? 0) > version);
  const isHeld = holdsAt(survey.hold, version);
  if (!isMixed && !canRise && !isHeld) return [];
  const releases = answered.map(({ id, release }) => `${id} ${release}`).join(', ');
  const findings = [
    `the cluster is ${isHeld ? 'on hold ' : ''}at version ${version}`,
    ...(isMixed ? [`members run mixed releases (${releases})`] : []),
    ...(canRise ? obstacles(survey, version) : []),
  ];
  return [
    {
      name: 'versions',
      ok: true,
      detail: `${findings.join('; ')} (docs/guides/health.md#versions)`,
      facts: [fact('upgrade_unfinished', { version })],
    },
  ];
}

/**
 * Returns a passing check while the cluster waits for an operator to allow large epochs. It passes because
 * nothing is worse than before the upgrade.
 */
export function epochChecks(state: StateView): Finding[] {
  if (!hasNarrowEpochs(state)) return [];
  const facts = [fact('epochs_narrow', { highest: state.maxGeneration })];
  return [{ name: 'epochs', ok: true, detail: `${NARROW_EPOCHS} (docs/guides/health.md#epochs)`, facts }];
}
