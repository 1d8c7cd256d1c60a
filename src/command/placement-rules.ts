import {
  compareStrings,
  mayHold,
  resourceSettings,
  type Broker,
  type Resource,
} from '../../placement/model/index.ts';
import { idProblem } from './names.ts';

/** The rules on where a resource's copies and leaders may be. The cluster's policy has only `leaderZones`. */
type Rules = Pick<Resource, 'constraints' | 'leaderZones'>;

const MAX_ZONES = resourceSettings.leaderZones.max;
/** The most labels or zones that a message lists. */
const MAX_LISTED = 10;

/** Returns why the rules are malformed, empty or contradictory whatever the cluster, or `null`. */
export function rulesProblem({ constraints, leaderZones }: Rules): string | null {
  if (!constraints && !leaderZones) return null;
  const { brokers = {}, notBrokers = {}, zones, notZones } = constraints ?? {};
  const malformed =
    zonesProblem('constraints.zones', zones) ??
    zonesProblem('constraints.notZones', notZones) ??
    zonesProblem('leaderZones', leaderZones ?? []);
  if (malformed !== null || !constraints) return malformed;
  if (zones?.length === 0 || notZones?.length === 0)
    return 'constraints have an empty list of zones: leave it out';
  if (pairsOf({ ...brokers, ...notBrokers }).length === 0 && !zones && !notZones)
    return 'constraints name no label and no zone: leave them out';
  const zone = zones?.find((each) => notZones?.includes(each));
  const label = pairsOf(brokers).find((pair) => pairsOf(notBrokers).includes(pair));
  if (zone !== undefined) return `constraints both require and exclude zone ${zone}: remove one`;
  if (label !== undefined) return `constraints both require and exclude the label ${label}: remove one`;
  const excluded = leaderZones?.find((each) => zones?.includes(each) === false || notZones?.includes(each));
  return excluded === undefined
    ? null
    : `leaderZones has zone ${excluded}, where the constraints allow no copy: change one of them`;
}

/**
 * Returns why the rules would have no effect on these brokers, or would allow no broker at all; otherwise
 * `null`. Brokers that are down count, so that an outage blocks no change.
 */
export function idleRulesProblem(rules: Rules, all: readonly Broker[]): string | null {
  const { brokers = {}, notBrokers = {}, zones = [], notZones = [] } = rules.constraints ?? {};
  const leaderZones = rules.leaderZones ?? [];
  const unknown =
    findUnknown(
      'label',
      [...pairsOf(brokers), ...pairsOf(notBrokers)],
      all.flatMap(({ labels = {} }) => pairsOf(labels)),
    ) ??
    findUnknown(
      'zone',
      [...zones, ...notZones, ...leaderZones],
      all.flatMap(({ zone }) => zone ?? []),
    );
  if (unknown !== null || !rules.constraints) return unknown;
  const allowed = all.filter((broker) => mayHold(broker, rules));
  if (allowed.length === 0) return 'no broker meets all constraints: loosen them, or label a broker first';
  const empty = leaderZones.find((each) => !allowed.some(({ zone }) => zone === each));
  return empty === undefined
    ? null
    : `leaderZones has zone ${empty}, where no broker meets the constraints: change one of them`;
}

function zonesProblem(field: string, zones: readonly string[] = []): string | null {
  if (zones.length > MAX_ZONES) return `${field} has ${zones.length} zones, at most ${MAX_ZONES} are allowed`;
  const twice = zones.find((zone, i) => zones.indexOf(zone) < i);
  const bad = zones.map((zone) => idProblem(`${field}: zone`, zone)).find((problem) => problem !== null);
  return bad ?? (twice === undefined ? null : `${field} has zone ${twice} twice`);
}

function findUnknown(what: string, wanted: readonly string[], found: readonly string[]): string | null {
  const known = new Set(found);
  const unknown = wanted.find((each) => !known.has(each));
  if (unknown === undefined) return null;
  const listed = [...known].sort(compareStrings).slice(0, MAX_LISTED).join(', ');
  const hint =
    known.size === 0
      ? `give brokers their ${what}s first`
      : `brokers have ${listed}${known.size > MAX_LISTED ? ' and more' : ''}`;
  return `no broker has the ${what} ${unknown}; ${hint}`;
}

function pairsOf(labels: Readonly<Record<string, string>>): string[] {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .sort(compareStrings);
}
