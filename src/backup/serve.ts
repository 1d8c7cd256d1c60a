import type { Machine } from '../apply/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { nextTurn } from '../platform/slices.ts';
import { sleep } from '../platform/waits.ts';
import { VERSION } from '../version.ts';
import { backupParts } from './file.ts';

/** A chunk ends with the part that takes it past this size. */
const CHUNK_BYTES = 256 * 1024;
/** The most backups that may be open at once, since each keeps the rows of its moment in memory. */
const MAX_OPEN_BACKUPS = 4;
/** A backup that is not read for this long is dropped, ms. */
const IDLE_MS = 60_000;
const PART_WAY_POLL_MS = 5;

interface Chunk {
  readonly data: string;
  readonly done: boolean;
}

interface OpenBackup {
  readonly parts: Iterator<Uint8Array>;
  /** The last chunk is kept, so that a retry gets it again. */
  last: { readonly number: number; readonly chunk: Promise<Chunk> } | null;
  isDone: boolean;
  /**
   * Whether the client will confirm that it has stored the file. Otherwise the backup counts as made once it
   * is sent.
   */
  readonly willConfirm: boolean;
  timer: Timer | null;
}

/**
 * Serves `backup.begin`, `backup.read` and `backup.confirm`. A backup is the state at its beginning: rows are immutable, so
 * the node goes on applying entries, and encodes one part per turn as the client asks for them.
 *
 * @returns a function that drops the open backups
 */
export function serveBackups(node: ControlNode, machine: Machine, clock: Clock): () => void {
  const open = new Map<number, OpenBackup>();
  // Ids start at the wall time, so that an id from an earlier process matches no backup of this one.
  let lastId = Math.floor(clock.wallNow());
  let lastSentId: number | null = null;
  const drop = (id: number): void => {
    const timer = open.get(id)?.timer ?? null;
    if (timer !== null) clock.clearTimeout(timer);
    open.delete(id);
  };
  const keep = (id: number, backup: OpenBackup): void => {
    drop(id);
    backup.timer = clock.setTimeout(() => open.delete(id), IDLE_MS);
    open.set(id, backup);
  };
  node.serve('backup.begin', async ({ willConfirm = false }) => {
    while (machine.isPartWay) await sleep(clock, PART_WAY_POLL_MS);
    if ([...open.values()].filter(({ isDone }) => !isDone).length >= MAX_OPEN_BACKUPS)
      throw new EvenkeelError(
        'overloaded',
        `${node.nodeId} is making ${MAX_OPEN_BACKUPS} backups; retry later`,
      );
    const { term, members } = node.raftStatus();
    const header = {
      clusterId: node.clusterId,
      member: node.nodeId,
      release: VERSION,
      createdAtMs: Math.floor(clock.wallNow()),
      term,
      members: Object.fromEntries(members.map(({ id, address }) => [id, address])),
    };
    keep(++lastId, {
      parts: backupParts(header, machine.capture()),
      last: null,
      isDone: false,
      willConfirm,
      timer: null,
    });
    return { backupId: lastId, revision: node.state.revision };
  });
  node.serve('backup.read', async ({ backupId, chunk: number }) => {
    const backup = open.get(backupId);
    if (backup === undefined)
      throw new EvenkeelError(
        'not_found',
        `backup ${backupId} has expired, or ${node.nodeId} has restarted: start again`,
      );
    keep(backupId, backup);
    const { last } = backup;
    if (last?.number === number) return last.chunk;
    const next = last === null ? 0 : last.number + 1;
    if (number !== next)
      throw new EvenkeelError(
        'invalid_argument',
        `the next chunk of backup ${backupId} is ${next}, not ${number}`,
      );
    const chunk = Promise.resolve(last?.chunk).then(() => nextChunk(backup.parts, clock));
    backup.last = { number, chunk };
    backup.isDone = (await chunk).done;
    if (backup.isDone) lastSentId = backupId;
    if (backup.isDone && !backup.willConfirm) node.activity.lastBackupAtMs = clock.wallNow();
    return chunk;
  });
  node.serve('backup.confirm', async ({ backupId }) => {
    // The last backup sent can be confirmed after it has been dropped, since storing it may take longer than
    // it stays open.
    const isWhole = open.get(backupId)?.isDone ?? backupId === lastSentId;
    if (!isWhole)
      throw new EvenkeelError(
        'not_found',
        `${node.nodeId} has not sent the last chunk of backup ${backupId}`,
      );
    node.activity.lastBackupAtMs = clock.wallNow();
    return {};
  });
  return () => [...open.keys()].forEach(drop);
}

async function nextChunk(parts: Iterator<Uint8Array>, clock: Clock): Promise<Chunk> {
  const taken: Uint8Array[] = [];
  let done = false;
  for (let bytes = 0; bytes < CHUNK_BYTES && !done; await nextTurn(clock)) {
    const part = parts.next();
    if (part.done === true) done = true;
    else {
      taken.push(part.value);
      bytes += part.value.length;
    }
  }
  return { data: Buffer.concat(taken).toString('base64'), done };
}
