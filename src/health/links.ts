import { Partners } from '../../placement/model/index.ts';
import type { BrokenLink } from '../node/index.ts';
import { firstLines, firstOf } from '../platform/text/lists.ts';
import type { StateView } from '../state/index.ts';
import { linkLines } from '../protocol/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_LINES = 5;

/** Returns the check of the links between brokers. It is listed only while one fails, and is a note if no replicated shard could need those links. */
export function linkChecks(state: StateView, links: readonly BrokenLink[] = []): Finding[] {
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
  const advice = adviceFor(links.filter(({ to }) => isUnreachable(to)));
  return [{ name: 'links', ok: false, detail: [...lines, advice].join('; '), facts }];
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
