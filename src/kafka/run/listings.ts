import { join } from 'node:path';
import { readTextFile } from '../../platform/encoding/text-file.ts';
import type { CallFailure } from './call-failure.ts';

/** The inputs of a plan that a cluster can give, each with the tool whose format it has and the file in which it is saved. */
export const LISTINGS = {
  topics: { tool: 'kafka-topics', file: 'kafka-topics.txt' },
  brokers: { tool: 'kafka-broker-api-versions', file: 'kafka-brokers.txt' },
  logDirs: { tool: 'kafka-log-dirs', file: 'kafka-log-dirs.txt' },
  // The tool prints all settings of each broker, so this listing is not saved.
  configs: { tool: 'kafka-configs', file: null },
} as const;

export type ListingName = keyof typeof LISTINGS;

/** What a plan lacks without each listing that is optional. */
const WITHOUT: Partial<Record<ListingName, string>> = {
  logDirs: 'the sizes of partitions and the state of disks are unknown',
  configs: 'cordons are unknown: name any cordoned broker with --cordoned',
};

const ADDRESS = /^\[?([\w.:-]+)\]?:(\d+) \(id: \d+ .*\) ->/gm;
/**
 * The most addresses to try beside the given ones. That is enough to outlast the loss of a rack, and short enough for any
 * command line.
 */
export const MOST_ADDRESSES = 12;

export function isOptional(name: ListingName): boolean {
  return WITHOUT[name] !== undefined;
}

/** Says what a plan lacks without the listing, or throws the failure if no plan can do without it. */
export function doWithout(name: ListingName, failure: CallFailure, note: (text: string) => void): void {
  if (!isOptional(name)) throw failure;
  note(`${failure.message}. So ${WITHOUT[name]}`);
}

/** Reads the addresses that the brokers had when the plan in this directory was made. A plan that was made from files has none. */
export function savedAddresses(directory: string): Promise<string[]> {
  return readTextFile(join(directory, LISTINGS.brokers.file)).then(addressesIn, () => []);
}

/** Returns the saved addresses if they include a given one. Otherwise they may belong to another cluster or listener. */
export function trustedAddresses(given: readonly string[], saved: readonly string[]): readonly string[] {
  return given.some((address) => saved.includes(address)) ? saved : [];
}

/** Returns the addresses in a listing of brokers. */
export function addressesIn(text: string): string[] {
  return Array.from(text.matchAll(ADDRESS), ([, host = '', port]) =>
    addressText({ host, port: Number(port) }),
  );
}

export function addressText({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
