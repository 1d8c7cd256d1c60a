/**
 * The console in Chromium, on three real nodes with 100,000 shards. It measures the time to the first view and the
 * frames while the heat map scrolls, at rest and during a drain. Then ten consoles stay open on the Raft leader.
 *   npm run bench -- console [--brokers 100] [--streams 10000] [--rounds 5] [--seconds 60]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Page } from 'playwright-core';
import { launchChromium } from '../../tests/support/processes/browser.ts';
import { Cluster, rpc, until } from '../../tests/support/processes/cluster.ts';
import {
  createAll,
  joinBrokers,
  metricsOf,
  settled,
  type LightBroker,
} from '../../tests/support/processes/sized-cluster.ts';

const { values } = parseArgs({
  options: {
    brokers: { type: 'string', default: '100' },
    streams: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '60' },
  },
});
const layout = {
  brokers: Number(values.brokers),
  streams: Number(values.streams),
  caches: 0,
  shardsPerStream: 10,
};
const BOUND_MS = 900_000;
const STATUS_EVERY_MS = 500;
const FRAMES = 300;
/** 1,200 pixels a second at 60 frames. */
const PIXELS_PER_FRAME = 20;
const OPEN_VIEWS = ['', '', '', 'levels', 'levels', 'levels?by=copies', 'plan', 'plan', 'brokers', 'history'];

/** Notes when the frame with the first cell of a heat map begins. */
const NOTE_FIRST_VIEW = `globalThis.firstView = new Promise((resolve) => {
  const look = () =>
    requestAnimationFrame(document.querySelector('.heat tbody td') ? () => resolve(performance.now()) : look);
  look();
})`;

/** Scrolls the heat map, and resolves with the time between frames, ms. */
const SCROLL = `(async () => {
  const frame = () => new Promise(requestAnimationFrame);
  const heat = document.querySelector('.heat');
  const times = [await frame()];
  while (times.length <= ${FRAMES}) {
    heat.scrollTop += ${PIXELS_PER_FRAME};
    times.push(await frame());
  }
  return times.slice(1).map((time, i) => time - times[i]);
})()`;

const browser = await launchChromium();
const cluster = await Cluster.start();
const brokers: LightBroker[] = [];

function percentile(samples: readonly number[], percent: number): string {
  const sorted = samples.toSorted((a, b) => a - b);
  return (sorted[Math.ceil((sorted.length * percent) / 100) - 1] ?? NaN).toFixed(0);
}

/** Opens a view on the Raft leader, with an empty cache. */
async function open(view: string, script = ''): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(BOUND_MS);
  await page.addInitScript(script);
  await page.goto(`http://${cluster.address(await cluster.leader())}/#/${view}`);
  return page;
}

async function firstView(view: string): Promise<string> {
  const times: number[] = [];
  while (times.length < Number(values.rounds)) {
    const page = await open(view, NOTE_FIRST_VIEW);
    times.push(await page.evaluate<number>('firstView'));
    await page.close();
  }
  return `${percentile(times, 50)}, ${percentile(times, 100)}`;
}

/** Frame times also depend on what else the machine does. The CPU time of the page's thread does not. */
async function scrolling(): Promise<string> {
  const page = await open('levels', NOTE_FIRST_VIEW);
  await page.evaluate('firstView');
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const frames = await page.evaluate<number[]>(SCROLL);
  const { metrics } = await session.send('Performance.getMetrics');
  await page.close();
  const cpuMs = (1_000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN)) / FRAMES;
  return `${[50, 95, 100].map((percent) => percentile(frames, percent)).join(', ')} | ${cpuMs.toFixed(1)}`;
}

async function measure(name: string): Promise<void> {
  console.log(`| ${name} | ${await firstView('')} | ${await firstView('levels')} | ${await scrolling()} |`);
}

async function tenConsoles(): Promise<void> {
  const before = await cluster.status();
  const leader = await cluster.leader();
  const movesLeft = async (): Promise<number> => {
    const { copies, leaderMoves } = await rpc<
      Record<'copies' | 'leaderMoves', { done: number; total: number }>
    >(cluster.address(leader), 'placement.status');
    return copies.total - copies.done + leaderMoves.total - leaderMoves.done;
  };
  const pages = await Promise.all(OPEN_VIEWS.map((view) => open(view)));
  const leftBefore = await movesLeft();
  const statusMs: number[] = [];
  for (const endMs = performance.now() + 1_000 * Number(values.seconds); performance.now() < endMs;) {
    await sleep(STATUS_EVERY_MS);
    const askedAtMs = performance.now();
    await movesLeft();
    statusMs.push(performance.now() - askedAtMs);
  }
  const moves = leftBefore - (await movesLeft());
  const delays = await metricsOf(cluster, leader);
  const longestMs = 1_000 * (delays.get('evenkeel_event_loop_delay_seconds{percentile="100"}') ?? NaN);
  const troubled = await Promise.all(
    pages.map((page) => page.getByText(/Loading…|out of date|Cannot read/).count()),
  );
  const elections = (await cluster.status()).term - before.term;
  console.log(
    `\nten consoles for ${values.seconds} s: ${elections} elections, ${moves} moves finished, ` +
      `${troubled.filter((count) => count > 0).length} consoles without current data; ` +
      `the leader's event loop waited up to ${longestMs.toFixed(0)} ms; ` +
      `placement.status took ${percentile(statusMs, 50)} ms in the median, and up to ${percentile(statusMs, 100)} ms`,
  );
  if (elections > 0) process.exitCode = 1;
}

try {
  brokers.push(...(await joinBrokers(cluster, 1, layout.brokers)));
  await createAll(cluster, layout);
  await settled(cluster, BOUND_MS);
  console.log(
    '| cluster | Overview: median, longest ms | Balance: the same | frames: p50, p95, longest ms | CPU a frame, ms |\n' +
      '| --- | ---: | ---: | ---: | ---: |',
  );
  await measure('at rest');
  await rpc(cluster.address(await cluster.leader()), 'broker.drain', { id: 'b1' });
  await until('the first moves', async () => (await cluster.status()).placement.movesInFlight > 0, BOUND_MS);
  await measure('during a drain');
  await tenConsoles();
} finally {
  await browser.close();
  for (const broker of brokers) broker.stop();
  await cluster.stop();
}
