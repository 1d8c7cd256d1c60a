// These checks are only notes, because restarts are gated on health, and a restart may be the cure.
import type { FollowerWait } from '../../placement/model/index.ts';
import { findOutliers } from '../../placement/service/index.ts';
import type { Scope } from '../access/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { followerWaitText, outlierText } from '../views/slowness-text.ts';
import type { Finding } from './check.ts';
import { fact } from './facts.ts';
import type { Observed } from './service.ts';

const MAX_LINES = 3;

/** Names the brokers for which appends wait far longer than for the others. */
export function followerChecks(waits: readonly FollowerWait[] = []): Finding[] {
  const slow = waits.filter(({ usualMs }) => usualMs !== undefined).sort((a, b) => b.waitMs - a.waitMs);
  const [worst] = slow;
  if (worst === undefined) return [];
  const lines = firstLines(
    slow.map((wait) => followerWaitText(wait, wait.broker)),
    MAX_LINES,
  );
  const advice = `check the disk, the CPU and the network of ${worst.broker}. If that takes long, move its copies away: evenkeel broker drain ${worst.broker}`;
  return [
    {
      name: 'followers',
      ok: true,
      detail: `${lines.join('; ')}: ${advice}`,
      command: `evenkeel broker show ${worst.broker}`,
      facts: slow.map((wait) => fact('follower_slow', wait)),
    },
  ];
}

/** Names the workers that are far slower than their peers, or fail far more. */
export function outlierChecks({ state, observed }: Observed, scope?: Pick<Scope, 'hasBroker'>): Finding[] {
  const outliers = findOutliers(state.brokers, observed?.traffic ?? []).filter(
    ({ broker }) => scope?.hasBroker(state.brokers.get(broker)) ?? true,
  );
  const [first] = outliers;
  if (first === undefined) return [];
  const lines = firstLines(
    outliers.map((each) => `${each.broker} ${outlierText(each)}`),
    MAX_LINES,
  );
  const advice = `read the log of ${first.broker}, and check its machine. If one of its keys is not the cause, move its shards away: evenkeel broker drain ${first.broker}`;
  const facts = outliers.flatMap(({ broker, time, failures }) => [
    ...(time ? [fact('worker_slow', { broker, ...time })] : []),
    ...(failures ? [fact('worker_fails_more', { broker, ...failures })] : []),
  ]);
  const command = `evenkeel broker show ${first.broker}`;
  return [{ name: 'outliers', ok: true, detail: `${lines.join('; ')}: ${advice}`, command, facts }];
}
