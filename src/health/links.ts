import { areAllUnreachable, splitShard } from '../../placement/model/index.ts';
import type { BrokenLink } from '../node/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices } from '../platform/slices.ts';
import { counted } from '../platform/text/counted.ts';
import { firstLines, firstOf } from '../platform/text/lists.ts';
import type { AssignmentRow, StateView } from '../state/index.ts';
import { linkLines } from '../protocol/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './table.ts';

const MAX_LINES = 5;

/** Returns the check of the links between brokers. It is listed only while one fails, and is a note if the cluster does without those links. */
export async function linkChecks(
  state: StateView,
  clock: Clock,
  links: readonly BrokenLink[] = [],
): Promise<Finding[]> {
  if (links.length === 0) return [];
  const isUnreachable = (id: string): boolean => state.brokers.get(id)?.unreachable === true;
  const unreachable = [
    ...new Map(links.filter(({ to }) => isUnreachable(to)).map((link) => [link.to, link])).values(),
  ];
  const lines = firstLines(linkLines(links, state.brokers), MAX_LINES);
  const facts = [
    ...unreachable.map((link) => fact('broker_unreachable', { ...link, broker: link.to })),
    ...links.filter(({ to }) => !isUnreachable(to)).map((link) => fact('link_broken', link)),
  ];
  if (!needsLinks(state)) {
    const detail = `Note: ${lines.join('; ')}. No durable shard has a follower, so nothing needs these links until one is to move. If clients cannot connect either, correct the --advertise or the firewall`;
    return [{ name: 'links', ok: true, detail, facts }];
  }
  const { count, first } = await countCutOff(state, clock, links);
  const harm = `${counted(count, 'shard has', 'shards have')} a leader that other brokers cannot reach, and perhaps no client either, such as ${first?.shard} on ${first?.leader}`;
  const advice = adviceFor(links.filter(({ to }) => isUnreachable(to)));
  return [
    {
      name: 'links',
      ok: false,
      detail: [...lines, ...(count > 0 ? [harm] : []), advice].join('; '),
      ...(count > 0 && { severity: 'outage', shards: count }),
      facts,
    },
  ];
}

/** Single copies work without links. If only some brokers are unreachable, those are likely to be at fault all the same. */
function needsLinks({ resources, brokers }: StateView): boolean {
  const durable = [...resources.values()].filter((each) => each.durable);
  if (durable.some(({ replicationFactor }) => replicationFactor > 1)) return true;
  return durable.length > 0 && !areAllUnreachable(brokers.values());
}

/** Says what to do, given the failing links to unreachable brokers. A single broker that has tried may be at fault itself. */
function adviceFor(links: readonly BrokenLink[]): string {
  if (links.length === 0) return 'check the network and the firewalls between those brokers';
  const targets = [...new Set(links.map(({ to }) => to))];
  const waits =
    targets.length === 1 ? 'gets no new leaderships until it is' : 'get no new leaderships until they are';
  const advice = `correct the --advertise or the firewall of ${firstOf(targets)}, which ${waits} reached`;
  return links.length === 1 ? `${advice}, or else the outgoing connections of ${links[0]!.from}` : advice;
}

/** Counts the durable shards whose leader is unreachable, or is reached by none of their followers. */
async function countCutOff(
  state: StateView,
  clock: Clock,
  links: readonly BrokenLink[],
): Promise<{ count: number; first: AssignmentRow | undefined }> {
  const cutOff = new Map<string, Set<string>>();
  for (const { from, to } of links) cutOff.set(to, (cutOff.get(to) ?? new Set<string>()).add(from));
  let count = 0;
  let first: AssignmentRow | undefined;
  await inSlices(state.assignments.list(), clock, (row) => {
    const { shard, leader, replicas } = row;
    const from = cutOff.get(leader);
    if (from === undefined || state.resources.get(splitShard(shard).resource)?.durable !== true) return;
    const hasLostAll = replicas.length > 1 && replicas.every((id) => id === leader || from.has(id));
    if (!hasLostAll && state.brokers.get(leader)?.unreachable !== true) return;
    count++;
    first ??= row;
  });
  return { count, first };
}
