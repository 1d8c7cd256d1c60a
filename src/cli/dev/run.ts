import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { durationText } from '../../views/index.ts';
import { connectionFrom } from '../connection.ts';
import type { CliEnvironment } from '../environment.ts';
import { counted } from '../output.ts';
import { EventLog } from './event-log.ts';
import { follow } from './follow.ts';
import type { Setting } from './frame.ts';
import { Group } from './group.ts';
import {
  DEFAULT_PORT,
  keepLayout,
  keptLayout,
  newLayout,
  type Layout,
  type LayoutOptions,
} from './layout.ts';
import { Screen } from './screen.ts';
import { credentialExports, prepareSecrets } from './secrets.ts';
import { sleep, startCluster, type Dev } from './start.ts';
import { programName } from './suggestions.ts';

const FRAME_MS = 250;
/** How long a terminal shows the cluster before anything moves, ms. */
const HOLD_MS = 3_000;
/** The time limit of one call, long enough for an election. */
const CALL_TIMEOUT_MS = 15_000;

export interface DevOptions extends LayoutOptions {
  readonly dataDir?: string;
  readonly copyRate?: number;
  readonly secure?: boolean;
  readonly untilLevel?: boolean;
}

/** Why a run ends: the reason for exit code 1, or null for 0. */
type Failure = string | null;

/**
 * Runs `dev` until it is interrupted, or balanced with `--until-level`. Resolves with the exit code once every process
 * ended.
 */
export async function runDev(
  environment: CliEnvironment,
  options: DevOptions & { readonly timeoutMs: number },
): Promise<number> {
  const { out, note } = environment;
  const { untilLevel = false } = options;
  const kept = options.dataDir === undefined ? null : await keptLayout(options.dataDir, options);
  const layout = kept ?? (await newLayout(environment, { cluster: lopsided(), ...options }));
  const dataDirectory = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'evenkeel-dev-')));
  await keepLayout(dataDirectory, layout);
  const secrets = await prepareSecrets(dataDirectory, layout, options.secure);
  const group = new Group({ ports: layout.ports, dataDirectory, copyRate: options.copyRate, secrets });
  const credentials = secrets !== null && { ca: secrets.caFile, tokenFile: secrets.tokenFile };
  const connection = await connectionFrom({ endpoints: group.endpoints.join(), ...credentials }, environment);
  const client = new AdminClient({ ...connection, timeoutMs: CALL_TIMEOUT_MS });
  const stopped = new Promise<Failure>((resolve) => {
    environment.onInterrupt(() => resolve(untilLevel ? 'interrupted before the cluster was level' : null));
    environment.onOutputLost((why) => resolve(`cannot write the output: ${why}; dev stops`));
  });
  // npm passes Ctrl-C on, so it may come twice. The second must not cut the clean-up short.
  process.on('SIGINT', ignore);
  const plain = settingOf(environment, layout, group, kept === null && options.port === undefined);
  const setting = { ...plain, exports: [...plain.exports, ...credentialExports(secrets, environment)] };
  const display = environment.terminal
    ? new Screen(environment, setting)
    : new EventLog(out, setting, !untilLevel);
  const ending = new AbortController();
  const dev = { environment, layout, group, connection, client, display, signal: ending.signal };
  let failure: Failure | undefined;
  try {
    failure = await Promise.race([stopped, show(dev, dataDirectory, untilLevel ? options.timeoutMs : null)]);
  } finally {
    ending.abort();
    client.close();
    display.end();
    const running = [...group.brokers, ...group.nodes].filter((child) => child.running);
    if (running.length > 0) out(`stopping ${running.map(({ name }) => name).join(', ')}\n`);
    await group.stop();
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

/** Returns the path of the packaged example. Sources and built files are at different depths. */
function lopsided(): string {
  const root = import.meta.filename.endsWith('.ts') ? '../../../' : '../../../../';
  return fileURLToPath(new URL(`${root}examples/lopsided.json`, import.meta.url));
}

function settingOf(
  environment: CliEnvironment,
  { ports, brokers }: Layout,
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
    warnings: wantsUsualPorts && !isUsual ? [`USUAL PORTS TAKEN: this is ${first}`] : [],
    // Always: the other shell may be set up for a real cluster, and the default endpoint is only one node.
    exports: [`export EVENKEEL_ENDPOINTS=${group.endpoints.join(',')}`],
    program: programName(environment),
  };
}

/** Starts the cluster and shows it. With a time limit it ends once the cluster is level, else never. */
async function show(dev: Dev, dataDirectory: string, limitMs: number | null): Promise<Failure> {
  const { environment, layout, group, client, display } = dev;
  const mustResume = await startCluster(dev);
  const take = await follow(dev);
  if (mustResume) {
    const first = environment.terminal ? await take() : null;
    if (first !== null) {
      display.show({ ...first, state: 'starting' });
      await sleep(dev, HOLD_MS);
    }
    await client.call('placement.resume');
    // Frames are local reads. After this read, the node that serves them knows of the resume.
    await client.call('placement.policy.get');
  }
  await keepLayout(dataDirectory, { ...layout, isNew: false });
  const beganAtMs = environment.clock.now();
  while (group.nodes.some(({ running }) => running)) {
    const frame = await take();
    if (frame !== null) display.show(frame);
    if (limitMs !== null && frame?.isLevel === true) return null;
    if (limitMs !== null && environment.clock.now() - beganAtMs >= limitMs) {
      const why = frame?.state === 'paused' ? ': placement is paused' : '';
      return `the cluster is not level after ${durationText(limitMs)}${why}`;
    }
    await sleep(dev, FRAME_MS);
  }
  throw new EvenkeelError('unavailable', `every node has ended; see their logs in ${group.logDirectory}`);
}
