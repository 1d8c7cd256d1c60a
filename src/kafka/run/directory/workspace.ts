import { existsSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { EvenkeelError } from '../../../errors.ts';
import { codeOf } from '../../../platform/disk/errors.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';
import { invalid } from '../../words.ts';

const LOCK = 'run.lock';
const REQUEST = 'request.json';
const CLAIMS = 'throttles.json';
const RATE = 'rate.json';
/**
 * The last word in a lock file whose holder keeps renewing the file's time. Another machine relies on that
 * time, since it cannot ask whether the process runs.
 */
const RENEWED = 'renewed';
const RENEW_EVERY_MS = 10_000;
/**
 * A lock that is not renewed for this long counts as abandoned. That is far more than the clocks of two
 * machines should differ by.
 */
const ABANDONED_AFTER_MS = 10 * 60_000;

/** The files that a run writes. */
export interface Workspace {
  /**
   * Call this before a change of the cluster. The process may have been suspended for so long that its lock was taken.
   * @throws EvenkeelError `directory_in_use`
   */
  checkLock(): void;
  /** Checks the lock, saves the JSON for one call of a tool, and returns its path. */
  request(json: string): string;
  /** The record of the throttle settings that runs of this plan have made; `null` if there are none. */
  readClaims(): { readonly text: string; readonly source: string } | null;
  /**
   * Writes the record of throttle settings, or deletes it for `null`. Resolves once the change is on disk.
   */
  writeClaims(text: string | null): Promise<void>;
  /** The record of the rate of a run that has not ended; `null` if there is none. */
  readRate(): { readonly text: string; readonly source: string } | null;
  /** Writes the record of the rate, or deletes it for `null`. Resolves once the change is on disk. */
  writeRate(text: string | null): Promise<void>;
}

/**
 * Locks the directory of a plan for one run.
 * @throws EvenkeelError `directory_in_use` while another run has the lock, or `invalid_argument`
 */
export function openWorkspace(
  directory: string,
  note: (text: string) => void,
): Workspace & { close(): void } {
  const lock = join(directory, LOCK);
  const request = resolve(directory, REQUEST);
  const claims = join(directory, CLAIMS);
  const rate = join(directory, RATE);
  if (existsSync(lock)) removeAbandoned(lock, note);
  const own = `${process.pid} ${hostname()} ${RENEWED}\n`;
  write(lock, own, 'wx');
  const isOwn = (): boolean => !existsSync(lock) || readFileSync(lock, 'utf8') === own;
  const renewal = setInterval(() => {
    try {
      if (isOwn()) utimesSync(lock, new Date(), new Date());
    } catch {
      // The error is ignored here, since the next write to the directory reports it.
    }
  }, RENEW_EVERY_MS).unref();
  const checkLock = (): void => {
    if (!isOwn()) throw inUse(lock, 'another process');
  };
  return {
    checkLock,
    request(json) {
      checkLock();
      write(request, json, 'w');
      return request;
    },
    readClaims: () => readRecord(claims),
    writeClaims: (text) => writeRecord(claims, text),
    readRate: () => readRecord(rate),
    writeRate: (text) => writeRecord(rate, text),
    close() {
      clearInterval(renewal);
      if (isOwn()) for (const path of [request, lock]) rmSync(path, { force: true });
    },
  };
}

function readRecord(path: string): { text: string; source: string } | null {
  return existsSync(path) ? { text: readFileSync(path, 'utf8'), source: path } : null;
}

async function writeRecord(path: string, text: string | null): Promise<void> {
  if (text === null) rmSync(path, { force: true });
  else await writeWholeFile(path, [text]);
}

function removeAbandoned(lock: string, note: (text: string) => void): void {
  const [pid = '', host = hostname(), flag] = readFileSync(lock, 'utf8').trim().split(' ');
  if (host !== hostname()) {
    const holder = `process ${pid} on ${host}`;
    const lapse = flag === RENEWED ? `wait ${ABANDONED_AFTER_MS / 60_000} minutes, or ` : '';
    if (flag !== RENEWED || Date.now() - statSync(lock).mtimeMs < ABANDONED_AFTER_MS)
      throw inUse(lock, holder, lapse);
    note(
      `${holder} has not renewed its lock for ${ABANDONED_AFTER_MS / 60_000} minutes, so this run takes the plan over`,
    );
  } else if (isOtherProcess(Number(pid))) throw inUse(lock, `process ${pid}`);
  rmSync(lock, { force: true });
}

function write(path: string, text: string, flag: 'w' | 'wx'): void {
  try {
    writeFileSync(path, text, { flag });
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw inUse(path, 'another process');
    throw invalid(`cannot write ${path} (${codeOf(error)}): a run keeps its records in the plan's directory`);
  }
}

function inUse(lock: string, holder: string, otherWay = ''): EvenkeelError {
  return new EvenkeelError(
    'directory_in_use',
    `${holder} is running this plan: interrupt it first, which is safe. If that run has ended, ${otherWay}delete ${lock}`,
  );
}

/**
 * Whether another process with this id is running. Our own id does not count: in a restarted container, this
 * process may have the id of the killed one.
 */
function isOtherProcess(pid: number): boolean {
  if (!(pid > 0) || pid === process.pid) return false;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}
