import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { cutShort, timedOut, type Unfinished } from '../../platform/give-up.ts';
import { connectionFrom } from '../framework/connection.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { counted, pairsText } from '../framework/output/output.ts';
import { waitingReasons } from '../framework/wait/reasons.ts';
import { sleep } from '../../platform/waits.ts';
import { createDemo } from './demo.ts';
import { EventLog } from './event-log.ts';
import { follow } from './follow.ts';
import type { Frame, Setting } from './screen/frame.ts';
import { hotScene } from './hot-scene.ts';
import { outageScene } from './outage-scene.ts';
import { Group } from './group.ts';
import {
  DEFAULT_PORT,
  keepTopology,
  keptTopology,
  newTopology,
  type Topology,
  type TopologyOptions,
} from './topology.ts';
import { Screen } from './screen/screen.ts';
import { credentialExports, prepareSecrets } from './secrets.ts';
import { startCluster, type Dev } from './start.ts';
import { programName } from './suggestions.ts';

const FRAME_MS = 250;
/** How long a terminal shows the cluster before anything moves, ms. */
const HOLD_MS = 3_000;
/** How long a balanced cluster rests before its scene is played again, so that a viewer who comes late sees it too, ms. */
const REST_MS = 20_000;
/** The load window of the hot scene: short enough to watch, ms. */
const HOT_WINDOW_MS = 6_000;
/** The time limit of one call, long enough for an election. */
const CALL_TIMEOUT_MS = 15_000;

export interface DevOptions extends TopologyOptions {
  readonly dataDir?: string;
  readonly copyRate?: number;
  readonly secure?: boolean;
  readonly untilLevel?: boolean;
}

/** Why a run ends: the reason for exit code 1, or null for 0. */
type Failure = string | null;

/** Holds the last frame, which is `null` during the start and while no node replies. */
interface Seen {
  frame: Frame | null;
}

/**
 * Runs `dev` until it is interrupted, or balanced with `--until-level`. Resolves with the exit code once every process
 * ended.
 */
export async function runDev(
  environment: CliEnvironment,
  options: DevOptions & { readonly timeoutMs: number },
): Promise<number> {
  const { out, note } = environment;
  const { untilLevel = false, scene = 'lopsided' } = options;
  const kept = options.dataDir === undefined ? null : await keptTopology(options.dataDir, options);
  const topology = kept ?? (await newTopology(environment, { cluster: example(scene), ...options }));
  const dataDirectory = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'evenkeel-dev-')));
  await keepTopology(dataDirectory, topology);
  const secrets = await prepareSecrets(dataDirectory, topology, options.secure);
  const loadWindowMs = topology.isHot ? HOT_WINDOW_MS : null;
  const group = new Group({
    ports: topology.ports,
    dataDirectory,
    copyRate: options.copyRate,
    loadWindowMs,
    secrets,
  });
  const credentials = secrets !== null && { ca: secrets.caFile, tokenFile: secrets.tokenFile };
  const connection = connectionFrom({ endpoints: group.endpoints.join(), ...credentials }, environment);
  const client = new AdminClient({ ...connection, timeoutMs: CALL_TIMEOUT_MS });
  const seen: Seen = { frame: null };
  const stopped = new Promise<Failure>((resolve) => {
    environment.onInterrupt(() =>
      resolve(untilLevel ? cutShort(notBalanced(seen), 'interrupted').message : null),
    );
    environment.onOutputLost((why) => resolve(`cannot write the output: ${why}; dev stops`));
  });
  // Further SIGINTs are ignored. npm passes Ctrl-C on, so it may come twice, and the second must not cut the
  // clean-up short.
  process.on('SIGINT', ignore);
  const plain = resolveSetting(environment, topology, group, kept === null && options.port === undefined);
  const setting = { ...plain, exports: [...plain.exports, ...credentialExports(secrets, environment)] };
  const display = environment.terminal
    ? new Screen(environment, setting)
    : new EventLog(out, setting, !untilLevel);
  const ending = new AbortController();
  const dev = { environment, topology, group, connection, client, display, signal: ending.signal };
  let failure: Failure | undefined;
  try {
    failure = await Promise.race([
      stopped,
      show(dev, { dataDirectory, scene, limitMs: untilLevel ? options.timeoutMs : null }, seen),
    ]);
  } finally {
    ending.abort();
    client.close();
    display.end();
    const running = [...group.brokers, ...group.nodes].filter((child) => child.running);
    if (running.length > 0) out(`stopping ${running.map(({ name }) => name).join(', ')}\n`);
    for (const { message } of await group.stop()) note(`warning: ${message}\n`);
    if (options.dataDir === undefined && failure !== undefined) {
      await rm(dataDirectory, { recursive: true, force: true });
      out(`removed ${dataDirectory}\n`);
    } else note(`data and logs are in ${dataDirectory}\n`);
    process.off('SIGINT', ignore);
  }
  if (failure !== null) note(`error: ${failure}\n`);
  return failure === null ? 0 : 1;
}

function ignore(): void {}

/** Returns the path of a packaged cluster file. Sources and built files are at different depths. */
function example(name: string): string {
  const root = import.meta.filename.endsWith('.ts') ? '../../../' : '../../../../';
  return fileURLToPath(new URL(`${root}examples/${name}.json`, import.meta.url));
}

function resolveSetting(
  environment: CliEnvironment,
  { ports, brokers }: Topology,
  group: Group,
  wantsUsualPorts: boolean,
): Setting {
  const [first] = group.endpoints;
  const isUsual = ports[0]?.client === DEFAULT_PORT;
  return {
    banner: [
      `evenkeel dev: ${counted(ports.length, 'node')}, ${counted(brokers.length, 'broker')}, logs in ${group.logDirectory}`,
      `endpoints ${group.endpoints.join(',')}`,
    ],
    consoleUrl: group.consoleUrl,
    warnings: wantsUsualPorts && !isUsual ? [`USUAL PORTS TAKEN: this is ${first}`] : [],
    // The endpoints are always exported, since the other shell may be set up for a real cluster, and the
    // default endpoint is only one node.
    exports: [`export EVENKEEL_ENDPOINTS=${group.endpoints.join(',')}`],
    program: programName(environment),
  };
}

/**
 * Starts the cluster and shows it. With a time limit it ends once the cluster is balanced, and otherwise it
 * never ends.
 */
async function show(
  dev: Dev,
  {
    dataDirectory,
    scene,
    limitMs,
  }: { dataDirectory: string; scene: NonNullable<DevOptions['scene']>; limitMs: number | null },
  seen: Seen,
): Promise<Failure> {
  const { environment, topology, group, client, display } = dev;
  let hasStarted = false;
  group.demo = createDemo(dev, topology.isHot ? 'hot' : scene, () => hasStarted);
  const mustResume = await startCluster(dev);
  const play = scene === 'outage' ? outageScene(dev) : topology.isHot ? hotScene(dev) : null;
  let results = (await play?.()) ?? [];
  const take = await follow(dev, () => results);
  if (mustResume) {
    const first = environment.terminal ? await take() : null;
    if (first !== null) {
      display.show({ ...first, state: 'starting' });
      await sleep(dev.environment.clock, HOLD_MS, dev.signal);
    }
    await client.call('placement.resume');
    // Frames come from local reads. This linearizable read ensures that the node which serves them knows of
    // the resume.
    await client.call('placement.policy.get');
  }
  await keepTopology(dataDirectory, { ...topology, isNew: false });
  hasStarted = true;
  const beganAtMs = environment.clock.now();
  let restsSinceMs = beganAtMs;
  while (group.nodes.some(({ running }) => running)) {
    const frame = await take();
    seen.frame = frame;
    if (frame !== null) display.show(frame);
    if (limitMs !== null && frame?.isBalanced === true) return null;
    if (limitMs !== null && environment.clock.now() - beganAtMs >= limitMs) {
      // The reasons are collected now, since the cluster is about to be stopped.
      return [timedOut(notBalanced(seen), limitMs).message, ...(await fetchReasons(client))].join('\n  ');
    }
    if (frame?.state !== 'balanced') restsSinceMs = environment.clock.now();
    else if (play !== null && environment.clock.now() - restsSinceMs >= REST_MS) {
      results = await play();
      restsSinceMs = environment.clock.now();
    }
    await sleep(dev.environment.clock, FRAME_MS, dev.signal);
  }
  throw new EvenkeelError('unavailable', `every node has ended; see their logs in ${group.logDirectory}`);
}

function notBalanced({ frame }: Seen): Unfinished {
  const wait = { until: 'the cluster is balanced', afterwards: 'dev stops it' };
  if (frame === null) return { ...wait, undone: 'no node has answered' };
  const { state, levels, troubles } = frame;
  const facts = [
    ...(state === 'paused' ? ['placement is paused'] : []),
    ...(state === 'no quorum' ? [state] : []),
    ...troubles,
    `leaders ${pairsText(levels.leadersTotal)}`,
    `spread of a resource up to ${levels.actual.maxLeaderSpreadPerResource}`,
  ];
  return { ...wait, undone: `the cluster is not balanced (${facts.join('; ')})` };
}

/** Returns the failed health checks, and why shards wait. */
async function fetchReasons(client: AdminClient): Promise<string[]> {
  const lines: string[] = [];
  try {
    const { checks, leaderId } = await client.call('cluster.health', { consistency: 'local' });
    lines.push(...checks.filter(({ ok }) => !ok).map(({ name, detail }) => `${name}: ${detail}`));
    if (leaderId !== null) lines.push(...(await waitingReasons(client, () => true)));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    lines.push(error.message);
  }
  return lines;
}
