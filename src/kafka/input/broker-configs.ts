import { posix } from 'node:path';
import { ascending } from '../model.ts';

/** Settings by name. A value is `null` if Kafka hides it, or if it is not set and has no default. */
export type Configs = ReadonlyMap<string, string | null>;

/** The settings of each live broker, and the defaults of the cluster. */
export interface BrokerConfigs {
  readonly brokers: ReadonlyMap<number, Configs>;
  readonly defaults: Configs;
}

const HEADER = /^(?:(?:Dynamic|All) configs for broker (\d+)|Default configs for .*) are:/;
const SETTING = /^\s+([\w.]+)=(.*?)(?: sensitive=.*)?\s*$/;

/** Reads the output of `kafka-configs --describe --entity-type brokers`, with or without `--all`. */
export function readBrokerConfigs(text: string): BrokerConfigs {
  const brokers = new Map<number, Configs>();
  const defaults = new Map<string, string | null>();
  let configs = new Map<string, string | null>();
  for (const line of text.split(/\r?\n/)) {
    const header = HEADER.exec(line);
    if (header !== null) configs = header[1] === undefined ? defaults : new Map();
    if (header?.[1] !== undefined) brokers.set(Number(header[1]), configs);
    const [, key, value = ''] = SETTING.exec(line) ?? [];
    if (key !== undefined) configs.set(key, value === 'null' ? null : value);
  }
  return { brokers, defaults };
}

/** Returns the log directories that a broker has cordoned, or `*` for all. Kafka has this setting from 4.3 on. */
export function cordonsOf(configs: Configs): string[] {
  return pathsOf(configs.get('cordoned.log.dirs'));
}

/** Whether a broker with these settings has cordoned the directory. Kafka lists a directory by its absolute path. */
export function isCordoned(configs: Configs, directory: string): boolean {
  const [path = ''] = pathsOf(directory);
  return cordonsOf(configs).some(
    (cordon) => cordon === '*' || cordon === path || path.endsWith(`/${cordon}`),
  );
}

/**
 * Returns the brokers whose log directories are all cordoned. Kafka puts a new replica into any other directory of a broker.
 * @param paths The log directories of each broker, for settings that do not show them.
 */
export function cordonedAmong(
  { brokers }: BrokerConfigs,
  paths: ReadonlyMap<number, readonly string[]> | undefined,
): number[] {
  return ascending(brokers.keys()).filter((id) => {
    const configs = brokers.get(id)!;
    const stated = pathsOf(configs.get('log.dirs') ?? configs.get('log.dir'));
    const all = stated.length > 0 ? stated : pathsOf(paths?.get(id)?.join());
    return (
      cordonsOf(configs).includes('*') || (all.length > 0 && all.every((path) => isCordoned(configs, path)))
    );
  });
}

function pathsOf(list: string | null | undefined): string[] {
  return (list ?? '')
    .split(',')
    .map((path) => path.trim())
    .filter((path) => path !== '')
    .map((path) => posix.normalize(path).replace(/(?<=.)\/$/, ''));
}
