import { Partners, splitShard } from '../../placement/model/index.ts';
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

/** Returns the check of the links between brokers. It is listed only while one fails, and is a note if no replicated shard could need those links. */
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
  const partners = new Partners(state.resources.values());
  if (!links.some(({ from, to }) => partners.are(state.brokers.get(from), state.brokers.get(to)))) {
    const detail = `Note: ${lines.join('; ')}. These brokers share no durable resource with several copies, so only a move needs these links. If a shard is to move, correct the --advertise or the firewall`;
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

/** Says what to do, given the failing links to unreachable brokers. A starved broker fails its checks too, and so do checkers that cannot dial. */
function adviceFor(links: readonly BrokenLink[]): string {
  if (links.length === 0) return 'check the network and the firewalls between those brokers';
  const targets = [...new Set(links.map(({ to }) => to))];
  const waits =
    targets.length === 1 ? 'gets no new leaderships until it is' : 'get no new leaderships until they are';
  const advice = `correct the --advertise or the firewall of ${firstOf(targets)}, which ${waits} reached`;
  const checkers = [...new Set(links.map(({ from }) => from))];
  return `${advice}. If those are right, check that ${firstOf(targets)} ${targets.length === 1 ? 'is' : 'are'} not short of CPU, and the outgoing connections of ${firstOf(checkers)}`;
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
