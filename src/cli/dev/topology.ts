import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import {
  brokerFields,
  brokerSettings,
  defaultsOf,
  inOrder,
  type Broker,
  type RowOf,
} from '../../../placement/model/index.ts';
import { FILE_VALUES, rowSchema } from '../../cluster-file/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { readClusterFile } from '../commands/cluster/import-export.ts';
import { messageOf } from '../../platform/thrown.ts';
import { checkFree, choosePorts, type NodePorts } from './ports.ts';

const DEFAULT_NODES = 3;
const MAX_NODES = 7;
const DEFAULT_BROKERS = 3;
const MAX_BROKERS = 32;
export const DEFAULT_PORT = 7401;
const LAYOUT_FILE = 'dev.json';

const devBrokerFields = { id: brokerFields.id, ...brokerSettings };
export type DevBroker = RowOf<typeof devBrokerFields>;
const devBroker = inOrder(devBrokerFields);

/** The processes and their ports. The data directory keeps them, so that nodes find each other after a restart. */
export interface Topology {
  readonly ports: readonly NodePorts[];
  readonly brokers: readonly DevBroker[];
  /** The cluster file to start with. */
  readonly cluster: string;
  /** Whether `dev` writes skewed traffic to the brokers. */
  readonly isHot: boolean;
  /**
   * Whether no start has been completed yet. The next start then finishes the import, and ends the pause that
   * came with it.
   */
  readonly isNew: boolean;
}

export interface TopologyOptions {
  readonly nodes?: number;
  readonly brokers?: number;
  readonly cluster?: string;
  readonly scene?: 'lopsided' | 'hot' | 'outage';
  readonly port?: number;
}

const topologySchema = z.strictObject({
  ports: z.array(z.strictObject({ client: z.int(), peer: z.int() })).min(1),
  brokers: z.array(rowSchema(devBrokerFields, FILE_VALUES)),
  cluster: z.string(),
  isHot: z.boolean().default(false),
  isNew: z.boolean().default(false),
});

/** Returns the topology of a data directory that was used before, else `null`. */
export async function keptTopology(directory: string, options: TopologyOptions): Promise<Topology | null> {
  const path = join(directory, LAYOUT_FILE);
  const text = await readFile(path, 'utf8').catch(() => null);
  if (text === null) return null;
  const given = (['nodes', 'brokers', 'cluster', 'scene', 'port'] as const).filter(
    (key) => options[key] !== undefined,
  );
  if (given.length > 0) {
    const message = `${directory} has a cluster already: start it without ${given.map((key) => `--${key}`).join(', ')}`;
    throw new EvenkeelError('invalid_argument', message);
  }
  const topology = readTopology(text, path);
  await checkFree(
    topology.ports,
    `the cluster in ${directory} runs already, or another program has its ports`,
  );
  return topology;
}

function readTopology(text: string, path: string): Topology {
  try {
    return topologySchema.parse(JSON.parse(text));
  } catch {
    throw new EvenkeelError('corrupt', `${path} is damaged: start with another --data-dir`);
  }
}

/** Returns the topology that the options describe, or throws if one is out of range. */
export async function newTopology(
  environment: CliEnvironment,
  options: TopologyOptions & { readonly cluster: string },
): Promise<Topology> {
  const { cluster } = options;
  const nodes = inRange('--nodes', options.nodes ?? DEFAULT_NODES, MAX_NODES);
  const file = await readClusterFile(environment, cluster);
  const brokers = listBrokers(file.brokers, options.brokers);
  const ports = await choosePorts(nodes, options.port, DEFAULT_PORT);
  return { ports, brokers, cluster, isHot: options.scene === 'hot', isNew: true };
}

/** Writes the topology to the data directory. Rejects with `invalid_argument` if that fails. */
export async function keepTopology(directory: string, topology: Topology): Promise<void> {
  try {
    await mkdir(directory, { recursive: true });
    const path = join(directory, LAYOUT_FILE);
    await writeFile(`${path}.new`, `${JSON.stringify(topology, null, 2)}\n`);
    await rename(`${path}.new`, path);
  } catch (error) {
    const reason = messageOf(error);
    throw new EvenkeelError('invalid_argument', `cannot write to --data-dir ${directory}: ${reason}`);
  }
}

/** Returns the file's brokers, and further ones if the option gives a higher number. */
function listBrokers(listed: readonly Broker[], asked: number | undefined): DevBroker[] {
  const brokers: DevBroker[] = listed.map(devBroker);
  const wanted = inRange('--brokers', asked ?? Math.max(brokers.length, DEFAULT_BROKERS), MAX_BROKERS);
  if (wanted < brokers.length) {
    const message = `--brokers ${wanted}: the cluster file has ${brokers.length}; give a higher number or another --cluster`;
    throw new EvenkeelError('invalid_argument', message);
  }
  for (let number = 1; brokers.length < wanted; number += 1) {
    const id = `b${number}`;
    if (brokers.some((broker) => broker.id === id)) continue;
    brokers.push({ id, ...defaultsOf(brokerSettings) });
  }
  return brokers;
}

function inRange(option: string, value: number, max: number): number {
  if (value >= 1 && value <= max) return value;
  throw new EvenkeelError('invalid_argument', `${option} ${value}: it must be 1 to ${max}`);
}
