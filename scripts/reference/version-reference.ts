import { FEATURES } from '../../placement/model/features.ts';
import { code, table } from './pages.ts';

/** Returns a row for each feature. */
export function featureTable(): string {
  const rows = Object.entries(FEATURES).map(([name, { since, changes }]) => [
    String(since),
    code(name),
    changes,
  ]);
  return table(['cluster version', 'feature', 'what is stored or decided differently'], rows);
}
