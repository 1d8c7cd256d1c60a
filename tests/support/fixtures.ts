import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Policy } from '../../placement/index.ts';
import type { BrokerContent } from '../../src/broker/index.ts';
import type {
  AssignmentRow,
  BrokerRow,
  HistoryRow,
  ResourceRow,
  StateView,
  TokenRow,
} from '../../src/state/index.ts';

/** The commit of each release, which names its folder of fixtures and its build. */
export const COMMITS = {
  '0.0.0': '3a7cf9e',
  '0.1.0': '5ce08ca',
  '0.2.0': '143a11c6',
  '0.3.0': 'b35f6dd7',
  '0.4.0': '9737ed5c',
  '0.5.0': 'd69622e9',
  '0.6.0': 'ba65d845',
  '0.7.0': '43655707',
  '0.8.0': '89ca608b',
  '0.9.0': '0b2e9721',
  '0.10.0': '85f9a500',
  '0.11.0': '7c415352',
  '0.12.0': '1dbd5105',
} as const;
export type Release = keyof typeof COMMITS;
/** The folder `unreleased` exists only while the sources write a format that no release has. */
export type FixtureSet = Release | 'unreleased';
export const RELEASES = Object.keys(COMMITS) as readonly Release[];
export const releasesFrom = (first: Release) => RELEASES.slice(RELEASES.indexOf(first));
/** The sets that have the scenes `every-field`, `trimmed` and `kafka-lowered-rate`, oldest first. */
export const SETS_OF_NEWEST_FORMATS: readonly FixtureSet[] = [
  ...releasesFrom('0.5.0'),
  ...(existsSync(fixturePath('unreleased', '.')) ? (['unreleased'] as const) : []),
];
/** The sets from 0.7.0 on, which have the scene `checkpointed`. */
export const SETS_WITH_CHECKPOINT = SETS_OF_NEWEST_FORMATS.slice(SETS_OF_NEWEST_FORMATS.indexOf('0.7.0'));
/** The sets from 0.11.0 on, which have the scene `managed-copies`. */
export const SETS_WITH_MANAGED_COPIES = SETS_OF_NEWEST_FORMATS.slice(
  SETS_OF_NEWEST_FORMATS.indexOf('0.11.0'),
);
/**
 * The scenes that every release has. 0.2.0 adds `restored`, 0.3.0 `mid-deploy` and `kafka-run`, 0.4.0 `stranded`, and 0.6.0
 * `compacted`.
 */
export const SCENES = ['log-only', 'snapshot', 'mid-move'] as const;
export const NODES = ['n1', 'n2', 'n3'] as const;
export const BROKERS = ['b1', 'b2', 'b3', 'b4'] as const;

/** A stopped cluster of a release, as `scripts/make-fixtures.mjs` saves it. */
export interface Fixture {
  readonly brokers: readonly BrokerRow[];
  readonly resources: readonly ResourceRow[];
  readonly assignments: readonly AssignmentRow[];
  readonly policy: Policy;
  /** The acknowledged records, by shard. */
  readonly records: Readonly<Record<string, readonly { offset: number; epoch: number; value: string }[]>>;
  /** In Base64, by path: `n1/identity.json`. */
  readonly files: Readonly<Record<string, string>>;
}

/** The scene `restored` (`scripts/fixtures/after-restore.mjs`). */
export interface RestoredFixture extends Fixture, Pick<StateView, 'origin' | 'clusterVersion'> {
  readonly history: readonly HistoryRow[];
  readonly tokens: readonly TokenRow[];
  /** The secret of the only token that works. */
  readonly token: string;
  /** By broker: the copies that the release's `doctor` lists as dropped or set aside. */
  readonly dropped: Readonly<Record<string, BrokerContent['dropped']>>;
  /** The copy that an adoption has displaced. */
  readonly setAside: {
    readonly broker: string;
    readonly shard: string;
    readonly records: Fixture['records'][string];
  };
}

export function fixturePath(release: FixtureSet, name: string): string {
  return join(
    import.meta.dirname,
    '..',
    'fixtures',
    release === 'unreleased' ? release : COMMITS[release],
    name,
  );
}

export function readFixture<T = Fixture>(release: FixtureSet, name: string): T {
  return JSON.parse(gunzipSync(readFileSync(fixturePath(release, `${name}.json.gz`))).toString()) as T;
}

/** Writes the data directories of all nodes and brokers, each under its id. */
export function unpack({ files }: Fixture, directory: string): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content, 'base64');
  }
}
