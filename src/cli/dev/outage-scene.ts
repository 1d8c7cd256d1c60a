// Kills every node while clients append to the two streams of examples/outage.json, and tells which stream went on.
import { durationText } from '../../views/index.ts';
import { sleep } from '../../platform/waits.ts';
import { waitFor, type Dev, type Scene } from './start.ts';
import { startWriter } from './writer.ts';

/**
 * How long the nodes stay down, ms. That is more than twice a lease, so the exclusive stream stands still for
 * most of it.
 */
const OUTAGE_MS = 8_000;
const TELL_EVERY_MS = 2_000;
const BYTES_PER_SECOND = 100;

/** The acknowledgements that the writers of one stream have had. */
interface Tally {
  readonly name: string;
  readonly isExclusive: boolean;
  count: number;
  /** The time of each shard's last acknowledgement. */
  readonly lastAtMs: number[];
  longestGapMs: number;
}

export function outageScene(dev: Dev): Scene {
  let tallies: Tally[] | undefined;
  return async () => playOutage(dev, (tallies ??= await startWriters(dev)));
}

/** Resolves with a sentence on each stream, once the nodes are back and both streams are served. */
async function playOutage(dev: Dev, tallies: readonly Tally[]): Promise<string[]> {
  const { group, display, environment } = dev;
  const silentSince = (sinceMs: number) => async (): Promise<string[]> =>
    tallies.filter(({ lastAtMs }) => lastAtMs.some((atMs) => atMs < sinceMs)).map(({ name }) => name);
  await waitFor(dev, 'appending to', silentSince(environment.clock.now()));

  display.step(`killing every node for ${durationText(OUTAGE_MS)}`);
  await Promise.all(group.nodes.map((node) => node.kill()));
  for (const tally of tallies) Object.assign(tally, { count: 0, longestGapMs: 0 });
  let lately: number[] = [];
  for (let downMs = TELL_EVERY_MS; downMs <= OUTAGE_MS; downMs += TELL_EVERY_MS) {
    const before = tallies.map(({ count }) => count);
    await sleep(dev.environment.clock, TELL_EVERY_MS, dev.signal);
    lately = tallies.map(({ count }, i) => count - before[i]!);
    const counts = tallies.map(({ name }, i) => `${name} ${lately[i]}`).join(', ');
    display.step(`no node for ${durationText(downMs)}; new appends: ${counts}`);
  }
  const appended = tallies.map(({ count }) => count);

  display.step('starting the nodes again');
  await group.startNodes();
  await waitFor(dev, 'waiting for appends to', silentSince(environment.clock.now()));
  await waitFor(dev, 'waiting for', async () =>
    group.nodes.filter(({ address }) => address === null).map(({ name }) => name),
  );
  const results = tallies.map(({ name, isExclusive, longestGapMs }, i) => {
    const stream = `${name} (${isExclusive ? '' : 'not '}exclusive)`;
    const gap = durationText(longestGapMs);
    if (lately[i] === 0) return `${stream} stopped: it took no append for ${gap}`;
    return `${stream} went on: ${appended[i]} appends without the nodes, longest gap ${gap}`;
  });
  for (const result of results) display.step(result);
  return results;
}

async function startWriters(dev: Dev): Promise<Tally[]> {
  const { items } = await dev.client.call('resource.list');
  return items.map(({ kind, name, shards, exclusive }) => {
    const lastAtMs = Array.from({ length: shards }, () => -Infinity);
    const tally: Tally = { name, isExclusive: exclusive !== false, count: 0, lastAtMs, longestGapMs: 0 };
    for (const number of lastAtMs.keys()) {
      const onAcknowledged = (): void => {
        const nowMs = dev.environment.clock.now();
        tally.count++;
        tally.longestGapMs = Math.max(tally.longestGapMs, nowMs - lastAtMs[number]!);
        lastAtMs[number] = nowMs;
      };
      startWriter(dev, { shard: `${kind}:${name}/${number}`, rate: () => BYTES_PER_SECOND, onAcknowledged });
    }
    return tally;
  });
}
