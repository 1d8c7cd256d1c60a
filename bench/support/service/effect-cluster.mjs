/**
 * A runner and a caller of Effect cluster. Effect is not a dependency of this package, so this file loads it from a folder
 * that the user names, and has no types. Run as a program, it is a worker process.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';

function load({ folder, postgresPort, config }) {
  const require = createRequire(join(folder, 'package.json'));
  const { Layer, Schema } = require('effect');
  const { Entity } = require('@effect/cluster');
  const { Rpc } = require('@effect/rpc');
  const { PgClient } = require('@effect/sql-pg');
  const { NodeClusterSocket } = require('@effect/platform-node');
  const database = PgClient.layer({ host: '127.0.0.1', port: postgresPort, username: 'postgres' });
  return {
    require,
    Job: Entity.make('Job', [Rpc.make('Owner', { success: Schema.String })]),
    clusterLayer: ({ clientOnly, ...own }) =>
      Layer.provide(NodeClusterSocket.layer({ clientOnly, shardingConfig: { ...config, ...own } }), database),
  };
}

/** Connects a client that runs no entities. */
export async function connectCaller(settings, timeoutMs) {
  const { require, Job, clusterLayer } = load(settings);
  const { Effect, Layer, Logger, ManagedRuntime } = require('effect');
  const { Sharding } = require('@effect/cluster');
  const silent = Logger.remove(Logger.defaultLogger);
  const runtime = ManagedRuntime.make(Layer.provideMerge(clusterLayer({ clientOnly: true }), silent));
  const [jobOf, sharding] = await runtime.runPromise(Effect.all([Job.client, Sharding.Sharding]));
  return {
    shardOf: (key) => sharding.getShardId(key, 'default').id,
    request: (key) => runtime.runPromise(Effect.timeout(jobOf(key).Owner(), timeoutMs)),
  };
}

async function runWorker({ ids: [id], loadMs, port, ...settings }) {
  const { require, Job, clusterLayer } = load(settings);
  const { Effect, Layer, Option } = require('effect');
  const { RunnerAddress } = require('@effect/cluster');
  const { NodeRuntime } = require('@effect/platform-node');
  const jobs = Job.toLayer(Effect.as(Effect.sleep(loadMs), { Owner: () => Effect.succeed(id) }));
  const runnerAddress = Option.some(RunnerAddress.make('127.0.0.1', port));
  const runner = Layer.provide(jobs, clusterLayer({ clientOnly: false, runnerAddress }));
  process.on('SIGHUP', () => {
    throw new Error('a bug');
  });
  const told = once(process, 'SIGUSR2');
  // A signal handler alone does not keep a process alive.
  const alive = setInterval(() => {}, 60_000);
  console.log('loaded');
  await told;
  clearInterval(alive);
  NodeRuntime.runMain(Layer.launch(Layer.tap(runner, () => Effect.sync(() => console.log('joined')))));
}

if (process.argv[1] === import.meta.filename) await runWorker(JSON.parse(process.argv[2]));
