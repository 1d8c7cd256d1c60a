import { Option } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import { cutShort, timedOut, type Unfinished } from '../../../platform/give-up.ts';
import { parseDuration } from '../arguments.ts';
import type { Session } from '../cluster-command.ts';
import type { CliCommand } from '../command.ts';
import { within } from '../../../platform/waits.ts';
import { poll } from './poll.ts';
import { ProgressLine } from '../output/progress.ts';

const POLL_MS = 500;
/** After this many polls without progress, the wait prints its reasons. */
const POLLS_BEFORE_REASONS = 4;
/** While nothing advances, the wait fetches new reasons every time this many polls have passed. */
const POLLS_BETWEEN_REASONS = 60;
/** How long a wait that has timed out may take to fetch its reasons, in ms. */
const LAST_REASONS_MS = 1_000;

export interface WaitOptions {
  readonly wait?: boolean;
  readonly waitTimeout?: number;
}

/** Adds `--wait` and `--wait-timeout`. `until` is the phrase that follows "wait until" in the help. */
export function withWait(command: CliCommand, until: string): CliCommand {
  return command
    .option('--wait', `wait until ${until}`)
    .addOption(
      new Option('--wait-timeout <duration>', '--wait with a time limit (--timeout if given, else no limit)')
        .argParser(parseDuration)
        .implies({ wait: true }),
    );
}

/** Adds a `--wait` that watches the layout of the whole cluster, which limited credentials may not see. */
export function withClusterWait(command: CliCommand, until: string): CliCommand {
  command.waitsForCluster = true;
  return withWait(command, until);
}

export function dryRunOption(): Option {
  return new Option('--dry-run', 'show what would happen, but change nothing').conflicts([
    'wait',
    'waitTimeout',
  ]);
}

/** The progress of a wait. */
export interface WaitProgress {
  readonly done: boolean;
  /** One line, such as `b2: 1 leader, 2 copies left`. An empty one is not shown. */
  readonly text: string;
  /** The remaining work, in any unit. With it a terminal shows a bar and the time left. */
  readonly left?: number;
  /** Whether `text` already tells the time left. The bar then shows no estimate of its own. */
  readonly hasTimeLeft?: boolean;
}

export interface WaitCondition extends Pick<Unfinished, 'until' | 'afterwards'> {
  check(): Promise<WaitProgress>;
  /** Returns lines that say why nothing advances. */
  reasons?(): Promise<readonly string[]>;
}

/**
 * Prints what the command waits for, and shows progress on stderr until the condition is met. Elections and
 * restarts of nodes do not end the wait. If it ends early, its error says what is left.
 *
 * @throws EvenkeelError `deadline_exceeded` after `--wait-timeout`, `refused` after a signal
 */
export async function waitUntil({ command, environment }: Session, wait: WaitCondition): Promise<void> {
  const { timeout, waitTimeout: limitMs = timeout } = command.opts<WaitOptions & { timeout?: number }>();
  const line = new ProgressLine(environment);
  let last = '';
  let unchanged = 0;
  let reasons: readonly string[] = [];
  // A failure to read the reasons is ignored, because the next check reports a node that fails.
  const readReasons = async (): Promise<readonly string[]> =>
    (await wait.reasons?.().catch(() => null)) ?? reasons;
  const tell = (found: readonly string[]): void => {
    const told = new Set(reasons.map(withoutDurations));
    for (const reason of found) if (!told.has(withoutDurations(reason))) line.note(`  ${reason}`);
    reasons = found;
  };
  line.note(`waiting until ${wait.until}`);
  const end = await poll(environment, { everyMs: POLL_MS, limitMs }, async (signal) => {
    const progress = await wait.check().catch(troubleOf);
    if (signal.aborted) return false;
    unchanged = progress.text === last ? unchanged + 1 : 0;
    last = progress.text;
    if (unchanged === 0) reasons = [];
    const found = unchanged % POLLS_BETWEEN_REASONS === POLLS_BEFORE_REASONS ? await readReasons() : reasons;
    if (signal.aborted) return false;
    tell(found);
    line.update(progress.text, progress.left, progress.hasTimeLeft);
    return progress.done;
  }).finally(() => line.end());
  if (end === 'done') return;
  if (end === 'late')
    tell((await within(environment.clock, LAST_REASONS_MS, readReasons(), () => null)) ?? reasons);
  const { until, afterwards } = wait;
  const unfinished = { until, undone: last || 'no node has answered yet', reasons, afterwards };
  throw end === 'late' ? timedOut(unfinished, limitMs ?? 0) : cutShort(unfinished, 'interrupted');
}

/**
 * Removes the durations from a reason, so that a reason does not count as new just because a time in it has
 * grown.
 */
function withoutDurations(reason: string): string {
  return reason.replace(/( [\d.]+ (ms|s|m|h|d)\b)+/g, '');
}

function troubleOf(error: unknown): WaitProgress {
  if (!(error instanceof EvenkeelError) || !error.retriable) throw error;
  return { done: false, text: `waiting: ${error.message}` };
}
