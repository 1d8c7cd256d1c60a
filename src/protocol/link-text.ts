// Puts the links between brokers that fail into words. A broker is named as the cause only if several have tried in vain.
// Otherwise the text names both ends, since either may be at fault.
import type { Assignment, Broker } from '../../placement/model/index.ts';
import { firstOf } from '../platform/text/lists.ts';

/** One broker that cannot reach another. */
interface Link {
  readonly from: string;
  readonly to: string;
  readonly address: string;
  readonly reason: string;
}

type Brokers = Pick<ReadonlyMap<string, Pick<Broker, 'unreachable'>>, 'get'>;

/** Returns a sentence for each unreachable broker, and then one for each further link that fails. */
export function linkLines(links: readonly Link[], brokers: Brokers): string[] {
  const isUnreachable = ({ to }: Link): boolean => brokers.get(to)?.unreachable === true;
  const byTarget = Map.groupBy(links.filter(isUnreachable), ({ to }) => to);
  return [
    ...Array.from(byTarget, ([to, all]) => {
      const { address, reason } = all[0]!;
      if (all.length === 1) return pairLine(all[0]!);
      return `${to} cannot be reached at ${address} (${reason}; tried by ${firstOf(all.map(({ from }) => from))})`;
    }),
    ...links.filter((link) => !isUnreachable(link)).map(pairLine),
  ];
}

function pairLine({ from, to, address, reason }: Link): string {
  return `${from} cannot reach ${to} at ${address} (${reason})`;
}

/** Returns the sentences about the links among the brokers of one shard. */
export function shardLinkLines(
  { replicas, aim }: Assignment,
  brokers: Brokers,
  links: readonly Link[],
): string[] {
  const involved = new Set([...replicas, ...(aim?.replicas ?? [])]);
  const matters = ({ from, to }: Link): boolean =>
    involved.has(to) && (involved.has(from) || brokers.get(to)?.unreachable === true);
  return linkLines(links.filter(matters), brokers);
}
