import { FEATURES, FIRST_RELEASES } from '../../placement/model/features.ts';
import { code, table } from './pages.ts';

/** For operators: a row for each cluster version. */
export function versionTable(): string {
  const rows = Object.entries(FIRST_RELEASES).map(([version, release]) => {
    const features = Object.values(FEATURES).filter(({ since }) => since === Number(version));
    return [version, release, features.map(({ enables }) => enables).join('; ')];
  });
  return table(['cluster version', 'first release', 'what needs it'], rows);
}

/** For developers: a row for each feature. */
export function featureTable(): string {
  const rows = Object.entries(FEATURES).map(([name, { since, changes }]) => [
    String(since),
    code(name),
    changes,
  ]);
  return table(['cluster version', 'feature', 'what is stored or decided differently'], rows);
}
