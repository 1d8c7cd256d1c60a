import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../tests/support/processes/cluster.ts';
import { Postgres, postgresPrograms } from '../../../tests/support/processes/postgres.ts';
import { keysOf, REQUEST_MS, spawnProgram, type Options, type System } from './system.ts';

const PACKAGES = [
  'effect@3.22.6',
  '@effect/cluster@0.60.2',
  '@effect/platform@0.97.2',
  '@effect/platform-node@0.108.2',
  '@effect/rpc@0.76.2',
  '@effect/sql@0.52.1',
  '@effect/sql-pg@0.53.0',
  '@effect/workflow@0.19.1',
];

/** Timings close to evenkeel's, ms. A stopped process would keep advisory locks for ever. */
export const TUNED = {
  shardLockExpiration: 6_000,
  shardLockRefreshInterval: 1_000,
  refreshAssignmentsInterval: 500,
  shardLockDisableAdvisory: true,
};

interface EffectCluster {
  readonly connectCaller: (
    settings: object,
    timeoutMs: number,
  ) => Promise<Pick<System, 'request'> & { readonly shardOf: (key: string) => number }>;
}

/** Says what the user must install, or returns `null` if Effect cluster can run. */
export function missingForEffect(folder: string): string | null {
  if (postgresPrograms() === undefined) return 'install Postgres with `apt-get install postgresql`';
  if (folder !== '' && existsSync(join(folder, 'node_modules', '@effect', 'cluster'))) return null;
  return `run \`npm install --prefix DIR ${PACKAGES.join(' ')}\`, and pass \`--effect DIR\``;
}

/** Starts Postgres and a caller. */
export async function startEffect({ effect, shards }: Options, timings: object = {}): Promise<System> {
  const { connectCaller } = (await import(import.meta.resolve('./effect-cluster.mjs'))) as EffectCluster;
  const postgres = await Postgres.create();
  const cluster = {
    folder: effect,
    postgresPort: postgres.port,
    config: { shardsPerGroup: shards, ...timings },
  };
  const caller = await connectCaller(cluster, REQUEST_MS);
  /** Effect knows a runner by its address, so one that restarts keeps it. */
  const ports = new Map<string, number | undefined>();
  return {
    keys: keysOf(shards, caller.shardOf),
    async spawnWorker(settings) {
      const id = settings.ids.join();
      const port = ports.get(id) ?? (await freePorts(1))[0];
      ports.set(id, port);
      return spawnProgram('effect-cluster.mjs', { ...settings, ...cluster, port });
    },
    request: caller.request,
    killControlPlane: () => postgres.crash(),
    restartControlPlane: () => postgres.start(),
    stop: () => postgres.remove(),
  };
}
