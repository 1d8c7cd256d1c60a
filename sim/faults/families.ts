import { BEHIND } from './behind.ts';
import { BIT_FLIPS } from './bit-flips.ts';
import { BROKER_DISKS } from './broker-disks.ts';
import { BROKER_LINKS } from './broker-links.ts';
import { BROKERS } from './brokers.ts';
import { CONSENSUS } from './consensus.ts';
import { DEPARTURES } from './departures.ts';
import type { Family, FaultPool, Kinds } from './family.ts';
import { HOSTS } from './hosts.ts';
import type { Injector } from './injector.ts';
import { MEMBER_DISKS } from './member-disks.ts';
import { MEMBERS } from './members.ts';
import { MOVES } from './moves.ts';
import { NETWORK } from './network.ts';
import { OPERATOR } from './operator.ts';
import { RENAMING } from './renames.ts';
import { RESTORE } from './restore.ts';
import { TOPOLOGY } from './topologies.ts';

/** Every family of faults. Their order is the order of the kinds in each pool. */
const FAMILIES = [
  NETWORK,
  HOSTS,
  CONSENSUS,
  BIT_FLIPS,
  BROKERS,
  BROKER_DISKS,
  BROKER_LINKS,
  MOVES,
  OPERATOR,
  DEPARTURES,
  RENAMING,
  TOPOLOGY,
  BEHIND,
  MEMBERS,
  MEMBER_DISKS,
  RESTORE,
] as const;

type ActionOf<F> = F extends Family<infer A> ? A : never;

/** An action of any family. */
export type FaultAction = ActionOf<(typeof FAMILIES)[number]>;

/** Every kind of fault by name. */
export const FAULTS: readonly string[] = FAMILIES.flatMap(({ pools = {}, ownKinds = [] }) => [
  ...Object.values(pools).flatMap((kinds) => Object.keys(kinds)),
  ...ownKinds,
]).sort();

export const LASTING: readonly string[] = FAMILIES.flatMap(({ lasting = [] }) => lasting);

const INJECTIONS: Readonly<Record<FaultAction['type'], (action: FaultAction, injector: Injector) => void>> =
  Object.assign({}, ...FAMILIES.map(({ inject }) => inject));

/** The kinds that all families put into a pool. */
export function kindsOf(pool: FaultPool): Kinds<FaultAction> {
  return Object.assign({}, ...FAMILIES.map(({ pools }) => pools?.[pool])) as Kinds<FaultAction>;
}

/** Carries out each action at its time. */
export function scheduleFaults(actions: readonly FaultAction[], injector: Injector): void {
  const { world, plan } = injector.cluster;
  for (const action of actions) {
    world.schedule(action.atMs, `fault ${action.type}`, () => {
      if (injector.isHealed || (injector.sparesBrokers && hitsBroker(action, plan.brokers))) return;
      INJECTIONS[action.type](action, injector);
    });
  }
}

function hitsBroker(action: FaultAction, brokers: readonly string[]): boolean {
  if (action.type === 'cut') return action.pairs.flat().some((id) => brokers.includes(id));
  if (action.type === 'island') return true;
  return 'target' in action && brokers.includes(action.target);
}
