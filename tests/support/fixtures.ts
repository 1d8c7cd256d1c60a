import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Policy } from '../../placement/index.ts';
import type { AssignmentRow, BrokerRow, ResourceRow } from '../../src/state/index.ts';

export const RELEASES = ['3a7cf9e', '5ce08ca'] as const;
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

export function fixturePath(release: string, name: string): string {
  return join(import.meta.dirname, '..', 'fixtures', release, name);
}

export function readFixture<T = Fixture>(release: string, name: string): T {
  return JSON.parse(gunzipSync(readFileSync(fixturePath(release, `${name}.json.gz`))).toString()) as T;
}

/** Writes the data directories of all nodes and brokers, each under its id. */
export function unpack({ files }: Fixture, directory: string): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content, 'base64');
  }
}
