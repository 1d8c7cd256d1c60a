// Pins what the cluster decides for services. After an intended change, run this with --update and explain the difference.
import { expect, it } from 'vitest';
import { Play } from '../../../sim/containment/play.ts';
import { drawScene } from '../../../sim/containment/scene.ts';
import { playOut } from '../../../sim/world/play.ts';
import { SimRandom } from '../../../sim/world/random.ts';
import { SimWorld } from '../../../sim/world/world.ts';
import type { HistoryRow } from '../../../src/state/index.ts';
import { ServiceWorld } from '../../support/worlds/service-world.ts';
import { ids, jobs } from '../../support/worlds/supervised.ts';

/** Returns who has gone down or been damped, and what has been parked, in one trouble, and how often. Other events shift with every message. */
async function verdictsOf(seed: number): Promise<string> {
  const [world, scene] = [new SimWorld(seed), drawScene(new SimRandom(seed, 'scene'))];
  const played = new Play(world, scene, { contains: true, random: new SimRandom(seed, 'fleet') }).run();
  await playOut(
    world,
    played.then(() => {}),
    1_200_000,
  );
  const { history } = await played;
  const count = (event: string, namesOf: (row: HistoryRow) => readonly string[]): string => {
    const names = history.filter((row) => row.event === event).flatMap(namesOf);
    const counts = Array.from(Map.groupBy(names.sort(), String), ([name, all]) => `${name} ×${all.length}`);
    return counts.join(', ') || 'none';
  };
  const damped = count('damping_began', ({ brokers }) => brokers);
  const parked = count('shard_parked', ({ resource, shards }) =>
    shards.map((shard) => `${resource}/${shard}`),
  );
  const down = count('broker_down', ({ brokers }) => brokers);
  return `seed ${seed}, ${scene.cause.scope} ${scene.cause.effect}. Down: ${down}. Damped: ${damped}. Parked: ${parked}\n`;
}

it('the verdicts in 36 troubles', async () => {
  let text = '';
  for (let seed = 1; seed <= 36; seed++) text += await verdictsOf(seed);
  await expect(text).toMatchFileSnapshot('pinned/troubles.txt');
});

const each = (steps: (n: number) => string): string => [0, 1, 2, 3].map(steps).join(' ');
/** `+id` starts a worker, of the release after a colon. `-id` stops one, and a number waits for that many seconds. */
const DEPLOYS = {
  fast: each((n) => `+b${n}:v2 -a${n}`),
  slow: each((n) => `+b${n}:v2 15 -a${n}`),
  'in batches': '+b0:v2 +b1:v2 5 -a0 -a1 +b2:v2 +b3:v2 5 -a2 -a3',
  'stop first': each((n) => `-a${n} 1 +b${n}:v2 2`),
  'same ids': each((n) => `-a${n} 1 +a${n}:v2 2`),
  'same release': each((n) => `+b${n}:v1 2 -a${n}`),
  'blue and green': `${each((n) => `+b${n}:v2`)} 10 ${each((n) => `-a${n}`)}`,
  recreate: `${each((n) => `-a${n}`)} 2 ${each((n) => `+b${n}:v2`)}`,
  rollback: '+b0:v2 2 -a0 +b1:v2 2 -a1 +c0:v1 2 -b0 +c1:v1 2 -b1',
  canary: '+b0:v2 130',
};

it('the owners of each shard in each kind of deploy', async () => {
  let text = '';
  for (const [kind, steps] of Object.entries(DEPLOYS)) {
    const world = await ServiceWorld.start();
    const owners = ids('', 12).map((): string[] => []);
    for (const step of `${each((n) => `+a${n}:v1`)} 20 ${steps} 20`.split(' ')) {
      const [id = '', release] = step.slice(1).split(':');
      if (step.startsWith('+'))
        await world.worker(id, { ...jobs(12), release, onShard: ({ shard }) => owners[shard]!.push(id) });
      else if (step.startsWith('-')) await world.outcome(world.joined.get(id)!.close());
      else await world.advance(1_000 * Number(step));
    }
    text += `${kind}: ${owners.map((path) => path.join('>')).join(' ')}\n`;
  }
  await expect(text).toMatchFileSnapshot('pinned/deploys.txt');
});
