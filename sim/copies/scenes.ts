// The faults that three copies survive without an operator, with the times that docs/concepts/guarantees.md states.
import type { SimRandom } from '../world/random.ts';
import { CUTS, NODE, type CopySite, type Link } from './site.ts';

/** A shard takes appends again this long after two of its copies run and reach each other, ms. */
const SERVED_MS = 30_000;
/** A fault that all brokers share changes nothing if it is over within this time, ms. */
const SHORT_MS = 1_000;

type Scene = (site: CopySite, random: SimRandom) => Promise<void>;

function linksAmong(ids: readonly string[]): Link[] {
  return ids.flatMap((a, at) => ids.slice(at + 1).map((b): Link => [a, b]));
}

/** One link is cut: between two brokers, or between a broker and the nodes. */
const oneLink: Scene = async (site, random) => {
  const [a, b] = random.pick(linksAmong([...site.ids, NODE]));
  const how = random.pick(CUTS);
  site.cut([random.chance(0.5) ? [a, b] : [b, a]], how);
  await site.expectServed(SERVED_MS, `a cut between ${a} and ${b} (${how})`);
  await site.world.pause(60_000);
  await site.expectServed(SERVED_MS, `a minute of a cut between ${a} and ${b} (${how})`);
  site.heal();
};

/** A broker is cut from all others, while the nodes hear it. */
const oneBroker: Scene = async (site, random) => {
  const [id, how, isInbound] = [random.pick(site.ids), random.pick(CUTS), random.chance(0.5)];
  const others = site.ids.filter((other) => other !== id);
  site.cut(
    others.map((other) => (isInbound ? [other, id] : [id, other])),
    how,
  );
  await site.expectServed(SERVED_MS, `${id} was cut from the others (${how})`);
  await site.world.pause(random.pick([0, 60_000]));
  await site.verify();
  site.heal();
};

/** All brokers are cut from each other, and then two of them meet again. */
const twoMeetAgain: Scene = async (site, random) => {
  const [alone, how] = [random.pick(site.ids), random.pick(CUTS)];
  for (const link of random.shuffle(linksAmong(site.ids))) {
    site.cut([link], how);
    await site.world.pause(random.pick([0, 2_000, 20_000]));
  }
  await site.world.pause(random.pick([5_000, 60_000]));
  site.heal((link) => link.includes(alone));
  await site.expectServed(SERVED_MS, `all but ${alone} have met again (${how})`);
  await site.verify();
  site.heal();
};

/** All brokers lose each other, the nodes or both for a moment, several times. No row and no broker may change. */
const shortFaults: Scene = async (site, random) => {
  const { world, ids } = site;
  const describe = (): string => {
    const brokers = [...site.nodes.node.state.brokers.values()];
    const generations = site.rows.map(({ generation }) => generation % 1_000).join();
    return `${site.summary} at ${generations}; ${brokers.map((row) => `${row.lifecycle} ${row.incarnation}`).join()}`;
  };
  const before = describe();
  for (let round = 0; round < 5; round++) {
    const toNodes = ids.map((id): Link => [id, NODE]);
    const links = random.pick([linksAmong(ids), toNodes, [...linksAmong(ids), ...toNodes]]);
    const [how, forMs] = [random.pick(CUTS), random.between(0, SHORT_MS)];
    site.cut(links, how);
    await world.pause(forMs);
    site.heal();
    await world.pause(random.between(8_000, 12_000));
    if (describe() !== before) {
      const fault = `${forMs} ms of ${how} on ${links.map((link) => link.join('-')).join(' ')}`;
      throw new Error(`unsafe: ${fault} has changed the cluster\n  from ${before}\n  to ${describe()}`);
    }
  }
};

/** The brokers go down one after another. One loses its disk, and the other two return. */
const oneAfterAnother: Scene = async (site, random) => {
  const { world, ids } = site;
  const story: string[] = [];
  for (const id of random.shuffle(ids)) {
    const how = random.pick(['stop', 'kill', 'kill', 'power', 'power'] as const);
    const gapMs = random.pick([0, 400, 1_500, 4_000, 9_000, 20_000]);
    story.push(`${how} ${id}, ${gapMs} ms`);
    await site.end(id, how);
    await world.pause(gapMs);
  }
  if (random.chance(0.3)) await site.nodes.restart([NODE]);
  const [lost = '', first = '', second = ''] = random.shuffle(ids);
  site.layer.wipe(lost);
  const isReplacedFirst = random.chance(0.25);
  if (isReplacedFirst) await site.powerOn(lost);
  await site.powerOn(first);
  await world.pause(random.pick([0, 3_000, 30_000]));
  await site.powerOn(second);
  const what = `${story.join('; ')}; ${lost} ${isReplacedFirst ? 'is empty' : 'is lost'}`;
  await site.expectServed(SERVED_MS, `${first} and ${second} have returned (${what})`);
  await site.verify();
  if (!isReplacedFirst) await site.powerOn(lost);
};

/**
 * One broker is down, and a second one returns too slowly to catch up before the last one dies. If the second one has kept its
 * disk, two copies are enough. If its disk has gone back, the shards must wait for the last one.
 */
const followerGoesBack: Scene = async (site, random) => {
  const { world, layer } = site;
  const [first = '', second = '', last = ''] = random.shuffle(site.ids);
  const goesBack = random.chance(0.75);
  await site.end(first, 'kill');
  await world.pause(15_000);
  const putBack = layer.snapshot(second);
  await world.pause(40_000);
  await site.end(second, 'kill');
  if (goesBack) putBack({ keepsNotes: random.chance(0.3) });
  await world.pause(random.pick([0, 15_000]));
  layer.starve(second, [last]);
  await site.powerOn(second);
  await world.pause(random.pick([6_000, 20_000]));
  await site.end(last, 'kill');
  layer.starve(second, []);
  await site.powerOn(first);
  if (goesBack) await world.pause(40_000);
  else await site.expectServed(SERVED_MS, `${first} has joined ${second}, which has only restarted`);
  await site.powerOn(last);
};

/**
 * Two brokers go down, and the last one loses its newest records in a crash. If its notes show that, the shards must wait for the
 * second one, whoever returns first. Otherwise only that broker's return can show the loss.
 */
const lastCopyGoesBack: Scene = async (site, random) => {
  const { world, layer } = site;
  const [first = '', second = '', last = ''] = random.shuffle(site.ids);
  const keepsNotes = random.chance(0.6);
  await site.end(first, 'kill');
  await world.pause(15_000);
  const putBack = layer.snapshot(last);
  await world.pause(20_000);
  await site.end(second, 'kill');
  await world.pause(random.pick([0, 15_000]));
  await site.end(last, 'kill');
  putBack({ keepsNotes });
  await site.powerOn(last);
  for (const id of keepsNotes ? [first, second] : [second, first]) {
    await world.pause(random.pick([10_000, 30_000]));
    await site.powerOn(id);
  }
};

/** A power cut costs two copies their newest records, and their notes show that. The third must lead, whenever it returns. */
const twoGoBack: Scene = async (site, random) => {
  const { world, layer } = site;
  const putBacks = [];
  const byLength = random.shuffle(site.ids);
  for (const id of byLength.slice(0, 2)) {
    putBacks.push(layer.snapshot(id));
    await world.pause(random.pick([0, 10_000, 10_000]));
  }
  await world.pause(10_000);
  for (const id of site.ids) await site.end(id, 'power');
  for (const putBack of putBacks) putBack({ keepsNotes: true });
  // The hardest order is the shortest log first, since the leadership then passes through both short ones.
  for (const id of random.chance(0.5) ? byLength : random.shuffle(site.ids)) {
    await world.pause(random.pick([0, 2_000, 40_000]));
    await site.powerOn(id);
  }
};

/** The nodes are restored from a backup while the brokers run. No copy may be set aside. */
const restore: Scene = async (site, random) => {
  const backup = await site.nodes.backup();
  await site.world.pause(random.pick([0, 10_000]));
  site.isAppending = random.chance(0.5);
  await site.nodes.restore(backup);
  await site.expectServed(SERVED_MS, 'a restore');
  await site.untilWell();
  const keeper = site.ids.find((id) => site.layer.keepsAside(id));
  if (keeper !== undefined)
    throw new Error(`untrue: ${keeper} has set a copy aside, although no record is lost`);
};

/** Each scene, with the numbers of brokers that it is played with. */
export const SCENES = [
  { name: 'oneLink', play: oneLink, brokers: [3, 4] },
  { name: 'oneBroker', play: oneBroker, brokers: [3, 4] },
  { name: 'twoMeetAgain', play: twoMeetAgain, brokers: [3] },
  { name: 'shortFaults', play: shortFaults, brokers: [3, 5] },
  { name: 'oneAfterAnother', play: oneAfterAnother, brokers: [3] },
  { name: 'restore', play: restore, brokers: [3, 4] },
  { name: 'followerGoesBack', play: followerGoesBack, brokers: [3] },
  { name: 'lastCopyGoesBack', play: lastCopyGoesBack, brokers: [3] },
  { name: 'twoGoBack', play: twoGoBack, brokers: [3] },
] as const;
