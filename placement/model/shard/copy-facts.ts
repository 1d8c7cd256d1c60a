// What brokers say about their own copies of a shard: where a copy is reached, and whether it works.
import type { Assignment, CopyAddress, FailedCopy } from './assignment.ts';
import type { LogPosition } from './newest.ts';

/** The states that a broker may report for a copy. A copy without a state works, and is not being filled. */
export const COPY_STATES = ['loading', 'copying', 'failed'] as const;
/** `loading`: the copy opens its own data. `copying`: it receives the leader's data. `failed`: it does not work. */
export type CopyState = (typeof COPY_STATES)[number];

type CopyFacts = Pick<Assignment, 'copyAddresses' | 'failedCopies'>;
type Marked = Pick<Assignment, 'failedCopies'>;

/** Returns the mark of the broker's copy, if the broker has reported that copy as failed. */
export function failureOf({ failedCopies }: Marked, broker: string): FailedCopy | undefined {
  return failedCopies?.find((each) => each.broker === broker);
}

export function hasFailed(row: Marked, broker: string): boolean {
  return failureOf(row, broker) !== undefined;
}

/** Returns the copies in sync that are not marked as failed. */
export function soundCopies(row: Marked & Pick<Assignment, 'inSync'>): readonly string[] {
  return row.failedCopies === undefined ? row.inSync : row.inSync.filter((id) => !hasFailed(row, id));
}

/** Returns the copies that have every acknowledged record and have not failed: those in sync, and then the eligible ones. */
export function holdersOf(row: Marked & Pick<Assignment, 'inSync' | 'eligible'>): readonly string[] {
  const sound = soundCopies(row);
  return row.eligible === undefined ? sound : [...sound, ...row.eligible.filter((id) => !hasFailed(row, id))];
}

/** Whether the copy has failed, and its broker does not say that it still has its log. */
export function mayHaveLostLog(row: Marked, broker: string): boolean {
  const failure = failureOf(row, broker);
  return failure !== undefined && failure.keepsLog !== true;
}

/**
 * Whether a failed copy can leave the in-sync set. Unless a sound or eligible copy on a serving broker remains, the failed
 * copy may be the best hope for the acknowledged records. And a leader that has not confirmed may have to compare its log with it.
 */
export function canSpare(row: Assignment, broker: string, serves: (broker: string) => boolean): boolean {
  if (row.state === 'assigning' && row.leader !== broker) return false;
  return row.inSync.includes(broker) && holdersOf(row).some((id) => id !== broker && serves(id));
}

/** Returns the row with these addresses and marks in place of its own. Those of brokers without a copy are left out. */
export function withCopyFacts<Row extends Assignment>(row: Row, facts: CopyFacts | undefined): Row {
  const given = facts?.copyAddresses ?? facts?.failedCopies;
  if ((given ?? row.copyAddresses ?? row.failedCopies) === undefined) return row;
  const { copyAddresses: _addresses, failedCopies: _marks, ...plain } = row;
  const hasCopy = ({ broker }: { readonly broker: string }): boolean => row.replicas.includes(broker);
  const copyAddresses = facts?.copyAddresses?.filter(hasCopy) ?? [];
  const failedCopies = facts?.failedCopies?.filter(hasCopy) ?? [];
  return {
    ...(plain as Row),
    ...(copyAddresses.length > 0 && { copyAddresses }),
    ...(failedCopies.length > 0 && { failedCopies }),
  };
}

/** Returns the row with a new address for the broker's copy, or with none for `null`. */
export function withCopyAddress<Row extends Assignment>(
  row: Row,
  broker: string,
  address: string | null,
  opened?: CopyAddress['opened'],
): Row {
  const others = row.copyAddresses?.filter((each) => each.broker !== broker) ?? [];
  return withCopyFacts(row, {
    ...row,
    copyAddresses: address === null ? others : [...others, { broker, address, ...(opened && { opened }) }],
  });
}

export function addressOf({ copyAddresses }: CopyFacts, broker: string): string | undefined {
  return copyAddresses?.find((each) => each.broker === broker)?.address;
}

/** Returns where a copy's log ended when this incarnation of its broker opened it, if the broker has said so. */
export function openingOf(
  { copyAddresses }: CopyFacts,
  broker: string,
  incarnation: number | undefined,
): LogPosition | undefined {
  const opened = copyAddresses?.find((each) => each.broker === broker)?.opened;
  return opened?.incarnation === incarnation ? opened : undefined;
}

/** Whether a broker's report about the address of its copy says anything that the row lacks. */
export function isNewAddress(
  row: CopyFacts,
  { broker, incarnation }: { readonly broker: string; readonly incarnation: number | undefined },
  { address, opened }: { readonly address: string; readonly opened?: LogPosition | undefined },
): boolean {
  if (addressOf(row, broker) !== address) return true;
  const known = openingOf(row, broker, incarnation);
  return opened !== undefined && (opened.lastEpoch !== known?.lastEpoch || opened.end !== known.end);
}

/** Returns those of the brokers whose copies do not load. If all load, it returns them all. */
export function preferLoaded(
  brokers: readonly string[],
  loading: readonly string[] | undefined,
): readonly string[] {
  const loaded = loading === undefined ? brokers : brokers.filter((id) => !loading.includes(id));
  return loaded.length > 0 ? loaded : brokers;
}
