import type { BrokenLink, LosingCopies } from '../node/index.ts';
import { counted } from '../platform/text/counted.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** Returns a failed check while copies fall further behind, and otherwise none. */
export function lagChecks(losing: LosingCopies | undefined): Finding[] {
  if (losing?.worst[0] === undefined) return [];
  const { shard, broker, leader, recordsLeft, copiedPerSecond, appendedPerSecond } = losing.worst[0];
  const advice =
    copiedPerSecond === 0
      ? `see the logs of ${broker} and ${leader}, and check the network between them`
      : `raise the limits on copying at ${leader} (--copy-bandwidth, --copy-rate), or slow the producers if a disk or the network is the limit`;
  const detail =
    `${counted(losing.count, 'copy loses', 'copies lose')} ground: ${shard} on ${broker} is ${recordsLeft} behind ` +
    `and copies ${counted(copiedPerSecond ?? 0, 'record')} a second, while ${leader} appends ${appendedPerSecond}; ${advice}`;
  const facts = losing.worst.map((copy) => fact('copy_losing_ground', copy));
  return [{ name: 'lag', ok: false, detail, facts, command: `evenkeel shard show ${shard}` }];
}

/** Leaves out the copies that cannot reach their leader, because the check `links` names their cause. */
export function withoutCutOff(
  losing: LosingCopies | undefined,
  broken: readonly BrokenLink[],
): LosingCopies | undefined {
  if (losing === undefined) return undefined;
  const worst = losing.worst.filter(
    ({ broker, leader }) => !broken.some(({ from, to }) => from === broker && to === leader),
  );
  return worst.length === 0
    ? undefined
    : { count: losing.count - (losing.worst.length - worst.length), worst };
}
