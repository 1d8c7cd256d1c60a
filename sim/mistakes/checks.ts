// This file checks what users must be able to rely on, however the nodes have gone back in time
// (docs/internals/histories.md).
import { continues, decodeBackup, readDescent } from '../../src/backup/index.ts';
import { shardIdOf, type StateView } from '../../src/state/index.ts';
import { readAll, type Ledger } from './ledger.ts';
import { ignoreRefusal } from './refusal.ts';
import { BROKERS, type Site, type StoredCopy } from './site.ts';

/** How long a read may take, in ms. It needs a limit because its broker may be killed meanwhile. */
const READ_MS = 500;

/** Checks that a record which was read never changes, unless health says that something is wrong, or an operator has given it up. */
export class Reader {
  readonly #site: Site;
  readonly #ledger: Ledger;
  /** By creation of a shard: its records at the last read, and the epoch then. */
  readonly #read = new Map<string, { readonly texts: ReadonlyMap<number, string>; readonly epoch: number }>();

  constructor(site: Site, ledger: Ledger) {
    this.#site = site;
    this.#ledger = ledger;
  }

  async read(): Promise<void> {
    const { world, admin } = this.#site;
    for (const served of this.#ledger.served()) {
      const texts = await Promise.race([readAll(served).catch(ignoreRefusal), world.pause(READ_MS)]);
      if (texts === undefined) continue;
      const key = `${served.shard} ${served.createdRevision}`;
      const { texts: before = new Map<number, string>(), epoch = 0 } = this.#read.get(key) ?? {};
      const [offset = -1] = [...texts].find(([at, text]) => text !== (before.get(at) ?? text)) ?? [];
      if (offset >= 0 || Math.max(...texts.keys()) > Math.max(...before.keys()))
        this.#read.set(key, { texts, epoch: served.epoch });
      if (offset < 0 || this.#ledger.isReleased(before.get(offset) ?? '')) continue;
      if (this.#ledger.isGivenUp(served.shard, epoch)) continue;
      const health = await admin.call('cluster.health').catch(ignoreRefusal);
      if (health?.checks.every(({ ok }) => ok) !== true) continue;
      throw new Error(
        `unsafe: offset ${offset} of ${served.name} was read as "${before.get(offset)}", is "${texts.get(offset)}" now, and health passes`,
      );
    }
  }
}

/** Checks what a store that fences by epoch needs: each new leadership of a shard has a higher epoch than all before it. */
export class Epochs {
  /** By shard, and then by epoch: the process that led. */
  readonly #owners = new Map<string, Map<number, unknown>>();

  /** Notes that a process leads a shard at an epoch. Returns the rule that this breaks, or `null`. */
  note(shard: string, epoch: number, owner: unknown): string | null {
    const owners = this.#owners.get(shard) ?? new Map<number, unknown>();
    this.#owners.set(shard, owners);
    if (owners.get(epoch) === owner) return null;
    const highest = Math.max(0, ...owners.keys());
    owners.set(epoch, owner);
    return epoch > highest
      ? null
      : `unsafe: a new leadership of ${shard} has epoch ${epoch}, after one with ${highest}`;
  }
}

/** Checks that the copies in sync of each shard have the same records. Nobody may be writing. */
export async function checkCopies(site: Site): Promise<void> {
  const logs = new Map<string, StoredCopy>();
  for (const id of BROKERS)
    for (const copy of await site.copiesIn(site.machines.snapshot(id)))
      if (!copy.isKept && copy.records.length > 0) logs.set(`${id} ${copy.shard}`, copy);
  for (const row of site.node.state.assignments.list()) {
    const logOf = (id: string): StoredCopy | undefined => logs.get(`${id} ${shardIdOf(row)}`);
    const other = row.inSync.find((id) => site.brokers.has(id) && !endAlike(logOf(id), logOf(row.leader)));
    if (other !== undefined)
      throw new Error(
        `unsafe: ${other} is in sync with ${row.leader} for ${row.shard}, but has other records`,
      );
  }
}

/**
 * Whether two copies end at the same offset with the same records. Their beginnings are not compared, because
 * each broker trims for itself.
 */
function endAlike(a: StoredCopy | undefined, b: StoredCopy | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const shared = Math.min(a.records.length, b.records.length);
  return (
    a.end === b.end && JSON.stringify(a.records.slice(-shared)) === JSON.stringify(b.records.slice(-shared))
  );
}

/**
 * The file that a backup job overwrites again and again. Checks that it is never replaced by a backup that
 * lacks one of its events.
 */
export class BackupFile {
  #stored: StateView | null = null;

  /** Offers a new backup. Returns whether the `backup` command would store it over the old file. */
  offer(file: Buffer): boolean {
    const { state } = decodeBackup(file, 'the backup');
    const before = this.#stored;
    if (before !== null && !continues(readDescent(state), readDescent(before))) return false;
    this.#stored = state;
    const isWorthKeeping = before !== null && before.brokers.size > 0;
    const events = new Set(state.history.list().map((event) => JSON.stringify(event)));
    const lost = before?.history.list().find((event) => !events.has(JSON.stringify(event)));
    if (isWorthKeeping && lost !== undefined)
      throw new Error(`unsafe: a backup was replaced by one that lacks its event ${lost.id} (${lost.event})`);
    return true;
  }

  /** Forgets the file, as when an operator has moved it away. */
  clear(): void {
    this.#stored = null;
  }
}
