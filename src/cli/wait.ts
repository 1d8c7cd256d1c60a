import { Option } from 'commander';
import { EvenkeelError } from '../errors.ts';
import { exactDuration } from '../platform/durations.ts';
import { parseDuration } from './arguments.ts';
import type { Session } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import { poll } from './poll.ts';
import { ProgressLine } from './progress.ts';

const POLL_MS = 500;
/** After this many polls without progress, the wait prints its reasons. */
const POLLS_BEFORE_REASONS = 4;

export interface WaitOptions {
  readonly wait?: boolean;
  readonly waitTimeout?: number;
}

/** Adds `--wait` and `--wait-timeout`. @param until - ends the sentence "wait until". */
export function withWait(command: CliCommand, until: string): CliCommand {
  return command
    .option('--wait', `wait until ${until}`)
    .addOption(
      new Option('--wait-timeout <duration>', '--wait with a time limit (--timeout if given, else no limit)')
        .argParser(parseDuration)
        .implies({ wait: true }),
    );
}

export function dryRunOption(): Option {
  return new Option('--dry-run', 'show what would happen, but change nothing').conflicts([
    'wait',
    'waitTimeout',
  ]);
}

/** How far a wait is. */
export interface Progress {
  readonly done: boolean;
  /** One line, such as `b2: 1 leader, 2 copies left`. An empty one is not shown. */
  readonly text: string;
  /** The remaining work, in any unit. With it a terminal shows a bar and the time left. */
  readonly left?: number;
}

export interface Wait {
  check(): Promise<Progress>;
  /** Returns lines that say why nothing advances. */
  reasons?(): Promise<readonly string[]>;
  /** What an error says if the wait ends early, such as "the drain continues". */
  readonly afterwards: string;
}

/**
 * Shows progress on stderr until it is done. The wait outlasts elections and restarts of nodes.
 *
 * @throws EvenkeelError `deadline_exceeded` after `--wait-timeout`, `refused` after a signal
 */
export async function waitUntil({ command, environment }: Session, wait: Wait): Promise<void> {
  const { timeout, waitTimeout: limitMs = timeout } = command.opts<WaitOptions & { timeout?: number }>();
  const line = new ProgressLine(environment);
  let last = '';
  let unchanged = 0;
  const end = await poll(environment, { everyMs: POLL_MS, limitMs }, async (signal) => {
    const progress = await wait.check().catch(troubleOf);
    unchanged = progress.text === last ? unchanged + 1 : 0;
    last = progress.text;
    // The reasons are a courtesy: the next check reports a node that fails.
    const reasons = unchanged === POLLS_BEFORE_REASONS ? await wait.reasons?.().catch(() => []) : [];
    if (signal.aborted) return false;
    for (const reason of reasons ?? []) line.note(`  ${reason}`);
    line.update(progress.text, progress.left);
    return progress.done;
  }).finally(() => line.end());
  if (end === 'interrupted')
    throw new EvenkeelError('refused', `interrupted while waiting; ${wait.afterwards}`);
  if (end === 'late') {
    throw new EvenkeelError(
      'deadline_exceeded',
      `${last} after ${exactDuration(limitMs ?? 0)}; ${wait.afterwards}`,
    );
  }
}

function troubleOf(error: unknown): Progress {
  if (!(error instanceof EvenkeelError) || !error.retriable) throw error;
  return { done: false, text: `waiting: ${error.message}` };
}
