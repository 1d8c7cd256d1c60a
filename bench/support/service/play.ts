/** Plays the scenes on one system, and sends each result to the parent. So no two systems share an event loop. */
import { playBrokers } from './brokers.ts';
import { startEffect, TUNED } from './effect.ts';
import { startEvenkeel } from './evenkeel.ts';
import { FAULT_SCENES } from './faults.ts';
import { postgresPrograms } from '../../../tests/support/processes/postgres.ts';
import { nodeScene, SCENES } from './scenes.ts';
import { Service } from './service.ts';
import { STORE_SCENES } from './stores.ts';
import type { Options, Report, System } from './system.ts';

const { system, ...options } = JSON.parse(process.argv[2] ?? '') as Options & { system: string };
const report: Report = (scene, result) => process.send?.({ scene, result });

async function play(scenes: typeof SCENES, start: () => Promise<System>): Promise<void> {
  const chosen = Object.entries(scenes).filter(([name]) => options.scenes.includes(name));
  if (chosen.length === 0) return;
  const service = new Service(await start(), options.limitMs);
  try {
    for (const [name, scene] of chosen) report(name, await scene(service, options));
  } finally {
    await service.stop();
  }
}

async function playEvenkeel(settings: { exclusive?: false }): Promise<void> {
  await play(SCENES, () => startEvenkeel({ shards: options.shards, ...settings }));
  await play(FAULT_SCENES, () => startEvenkeel({ shards: options.shards, ...settings }, { hasFaults: true }));
  await play({ node: nodeScene }, () => startEvenkeel({ shards: options.crowd, ...settings }));
}

async function playStores(): Promise<void> {
  for (const [name, scene] of Object.entries(STORE_SCENES)) {
    if (!options.scenes.includes(name)) continue;
    if (postgresPrograms() === undefined)
      console.error(`${name} is not measured: install Debian's postgresql`);
    else report(name, await scene(options));
  }
}

const PLAYS: Readonly<Record<string, () => Promise<void>>> = {
  evenkeel: () => playEvenkeel({}).then(playStores),
  'non-exclusive': () => playEvenkeel({ exclusive: false }),
  effect: () => play(SCENES, () => startEffect(options)),
  'effect-tuned': () => play(SCENES, () => startEffect(options, TUNED)),
  brokers: () => playBrokers(options, report),
};

await PLAYS[system]?.();
// Requests that still wait would keep the process alive.
process.exit();
