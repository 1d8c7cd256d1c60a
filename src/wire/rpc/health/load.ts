import type { LoadFigures } from '../../../views/index.ts';
import type { Finding } from './table.ts';

/** From this ratio of a broker's load to its bound on, load is far out of level. */
const FAR = 1.25;

/**
 * Returns a line while load is far out of level and the policy does not level it. The line does not fail: every shard
 * is served, and an operator may want it that way.
 */
export function loadChecks({ busiest, tolerance }: LoadFigures): Finding[] {
  if (busiest === null || tolerance !== null || busiest.ratio < FAR) return [];
  const finding = `${busiest.broker} has ${busiest.ratio.toFixed(2)} times its bound of load, and load moves nothing`;
  const advice = 'see evenkeel placement levels --by load, and set loadTolerance (docs/guides/load.md)';
  return [{ name: 'load', ok: true, detail: `${finding}: ${advice}` }];
}
