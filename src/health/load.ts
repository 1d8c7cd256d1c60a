import { loadText } from '../../placement/layout/index.ts';
import { counted } from '../platform/text/counted.ts';
import type { LoadFigures } from '../views/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/**
 * Returns a note while a broker is overloaded, whether or not the policy balances load. It names the broker that is furthest
 * above its share. The check never fails, because a nearly idle cluster is uneven too, and restarts are gated on health.
 */
export function loadChecks({ brokers, tolerance }: LoadFigures): Finding[] {
  const [worst, ...others] = brokers
    .filter(({ overloaded }) => overloaded)
    .map((row) => ({ ...row, times: row.load / row.fairShare! }))
    .sort((a, b) => b.times - a.times);
  if (worst === undefined) return [];
  const { broker, load, ratio, times, fairShare } = worst;
  const finding =
    times.toFixed(2) === ratio?.toFixed(2)
      ? `${broker} has ${times.toFixed(2)} times its bound of load`
      : `${broker} has a load of ${loadText(load)}, ${times.toFixed(2)} times its fair share of ${loadText(fairShare!)}`;
  const more = others.length === 0 ? '' : ` (and ${counted(others.length, 'more broker')} far above)`;
  const advice =
    tolerance === null
      ? 'load moves nothing until the policy has a loadTolerance'
      : `loadTolerance is ${tolerance} %, and evenkeel placement plan shows which hand-overs wait or why none helps`;
  const facts = [worst, ...others].map((row) => fact('broker_overloaded', row));
  return [{ name: 'load', ok: true, detail: `${finding}${more}: ${advice}`, facts }];
}
