// Finds and ends a *family*: a command with all its descendants. They inherit a mark in their environment, and a session.
// A daemon leaves the session, and some servers overwrite their environment, so either counts. Only Linux shows both. On
// other systems, the family is the command's process group.
import { readdirSync, readFileSync } from 'node:fs';

export const MARK_VARIABLE = 'EVENKEEL_FAMILY';

const POLL_MS = 2;
/** A process that outlasts SIGKILL for this long waits for a device, or belongs to another user. */
const END_MS = 5_000;

export interface RunningProcess {
  readonly pid: number;
  readonly session: number;
  readonly mark: string | undefined;
}

/** Lists the other processes that still run. The list is empty on other systems than Linux. */
export function listProcesses(): RunningProcess[] {
  if (process.platform !== 'linux') return [];
  const pids = readdirSync('/proc').map(Number);
  return pids.filter((pid) => pid > 0 && pid !== process.pid).flatMap((pid) => describe(pid) ?? []);
}

/**
 * Kills a family, and returns whether all of it has ended. It blocks, because it runs while this process exits.
 *
 * @param leader - the process id of the command, which leads a session and a group; 0 if it is not known
 */
export function endFamily(mark: string, leader: number): boolean {
  const sessions = new Set(leader > 0 ? [leader] : []);
  const ownSession = describe(process.pid)?.session;
  const pause = new Int32Array(new SharedArrayBuffer(4));
  for (
    const endMs = performance.now() + END_MS;
    performance.now() < endMs;
    Atomics.wait(pause, 0, 0, POLL_MS)
  ) {
    const hasGroup = leader > 0 && signal(-leader, 'SIGKILL');
    const all = listProcesses();
    for (const each of all) if (each.mark === mark && each.session !== ownSession) sessions.add(each.session);
    const members = all.filter((each) => each.mark === mark || sessions.has(each.session));
    // On Linux, a group lasts until its ended processes are reaped.
    if (process.platform === 'linux' ? members.length === 0 : !hasGroup) return true;
    for (const { pid } of members) signal(pid, 'SIGKILL');
  }
  return false;
}

/** Returns whether there was a process to take the signal. */
export function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

function describe(pid: number): RunningProcess | null {
  const stat = readOfProcess(pid, 'stat');
  const [state = 'Z', , , session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  if (stat === '' || state === 'Z' || state === 'X') return null;
  const entry = readOfProcess(pid, 'environ')
    .split('\0')
    .find((each) => each.startsWith(`${MARK_VARIABLE}=`));
  return { pid, session: Number(session), mark: entry?.slice(MARK_VARIABLE.length + 1) };
}

/** Returns an empty text if the process has ended, or belongs to another user. */
function readOfProcess(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}
