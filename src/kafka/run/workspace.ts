import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { codeOf } from '../../platform/disk/errors.ts';
import { writeWholeFile } from '../../platform/disk/whole-file.ts';
import { invalid } from '../words.ts';

const LOCK = 'run.lock';
const REQUEST = 'request.json';
const CLAIMS = 'throttles.json';

/** The files that a run writes. */
export interface Workspace {
  /** Saves the JSON for one call of a tool, and returns its path. */
  request(json: string): string;
  /** The record of the throttle settings that runs of this plan have made; `null` if there are none. */
  readClaims(): { readonly text: string; readonly source: string } | null;
  /** Resolves once the record is on disk. */
  writeClaims(text: string | null): Promise<void>;
}

/**
 * Takes the directory of a plan for one run.
 * @throws EvenkeelError `directory_in_use` while another run on this machine has it, or `invalid_argument`
 */
export function openWorkspace(directory: string): Workspace & { close(): void } {
  const lock = join(directory, LOCK);
  const request = resolve(directory, REQUEST);
  const claims = join(directory, CLAIMS);
  if (existsSync(lock)) {
    const [pid = '', host] = readFileSync(lock, 'utf8').trim().split(' ');
    if (host === hostname() && isOtherProcess(Number(pid))) throw inUse(lock, `process ${pid}`);
    rmSync(lock, { force: true });
  }
  write(lock, `${process.pid} ${hostname()}\n`, 'wx');
  return {
    request(json) {
      write(request, json, 'w');
      return request;
    },
    readClaims: () => (existsSync(claims) ? { text: readFileSync(claims, 'utf8'), source: claims } : null),
    writeClaims: async (text) =>
      text === null ? rmSync(claims, { force: true }) : writeWholeFile(claims, [text]),
    close() {
      for (const path of [request, lock]) rmSync(path, { force: true });
    },
  };
}

function write(path: string, text: string, flag: 'w' | 'wx'): void {
  try {
    writeFileSync(path, text, { flag });
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw inUse(path, 'another process');
    throw invalid(`cannot write ${path} (${codeOf(error)}): a run keeps its records in the plan's directory`);
  }
}

function inUse(lock: string, holder: string): EvenkeelError {
  return new EvenkeelError(
    'directory_in_use',
    `${holder} is running this plan: interrupt it first, which is safe. If that process is not evenkeel, delete ${lock}`,
  );
}

/** In a container that has restarted, this process may have the id of the one that was killed. */
function isOtherProcess(pid: number): boolean {
  if (!(pid > 0) || pid === process.pid) return false;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}
