import { EvenkeelError } from '../../../errors.ts';
import type { CliCommand } from '../command.ts';
import type { CliEnvironment } from '../environment.ts';
import { hasColour, paint } from './colour.ts';
import { envelope } from './print.ts';
import { render, type Format, type View } from './output.ts';
import { poll } from '../wait/poll.ts';

const POLL_MS = 1_000;
/**
 * The fields of an answer that change with time alone. A change in them is not a reason to print the view
 * again.
 */
const VOLATILE_FIELDS: ReadonlySet<string> = new Set([
  'revision',
  'nowMs',
  'heardAgoMs',
  'waitingMs',
  'forMs',
  'leftMs',
]);

const HOME = '\u001b[H';
const CLEAR_SCREEN = '\u001b[2J';
const CLEAR_LINE = '\u001b[2K';
const CLEAR_BELOW = '\u001b[J';
const WRAP_OFF = '\u001b[?7l';
const WRAP_ON = '\u001b[?7h';

/** The part of a `Session` that prints. */
interface Printer {
  readonly command: CliCommand;
  readonly environment: CliEnvironment;
  readonly format: Format;
  readonly show: (view: View) => void;
}

/** Shows the newest view. `trouble` says why it is out of date. */
type Show = (view: View, trouble: string | null) => void;

/**
 * Shows a view and refreshes it every second until a signal arrives. Once the first answer has arrived,
 * elections and restarts of nodes do not end the watch.
 */
export async function watchView(printer: Printer, read: () => Promise<View>): Promise<void> {
  const { environment, format } = printer;
  const isTable = format === 'table' || format === 'wide';
  const show = environment.terminal && isTable ? redrawing(printer) : appending(printer);
  let view: View | undefined;
  await poll(environment, { everyMs: POLL_MS }, async (signal) => {
    let trouble: string | null = null;
    try {
      view = await read();
    } catch (error) {
      if (view === undefined || !(error instanceof EvenkeelError) || !error.retriable) throw error;
      trouble = `out of date: ${error.message}`;
    }
    if (!signal.aborted) show(view, trouble);
    return false;
  });
}

function redrawing({ command, environment, format }: Printer): Show {
  let clear = CLEAR_SCREEN;
  return (view, trouble) => {
    const all = view.text(format === 'wide').split('\n');
    // The heading takes one row, and the cursor another.
    const rows = Math.max(2, environment.size().rows - 2);
    const shown =
      all.length <= rows ? all : [...all.slice(0, rows - 1), `and ${all.length - rows + 1} more lines`];
    const heading =
      trouble === null ? `evenkeel ${command.path}, every second; Ctrl-C ends` : paint('bad', trouble);
    const text = render(
      { ...view, text: () => [heading, ...shown].join('\n') },
      format,
      hasColour(environment),
    );
    environment.out(`${clear}${HOME}${WRAP_OFF}${text.replace(/^/gm, CLEAR_LINE)}${CLEAR_BELOW}${WRAP_ON}`);
    clear = '';
  };
}

/** Prints the view again whenever it has changed. JSON takes one line for each answer. */
function appending({ command, environment, format, show }: Printer): Show {
  let last: string | null = null;
  let lastTrouble: string | null = null;
  return (view, trouble) => {
    if (trouble !== null && trouble !== lastTrouble) environment.note(`${trouble}\n`);
    lastTrouble = trouble;
    const shown = format === 'name' ? view.names : view.data;
    const content = JSON.stringify(shown, (key, value: unknown) =>
      VOLATILE_FIELDS.has(key) ? undefined : value,
    );
    if (content === last) return;
    if (format === 'json') environment.out(`${JSON.stringify(envelope(command.path, view.data))}\n`);
    else {
      if (last !== null) environment.out(format === 'yaml' ? '---\n' : '\n');
      show(view);
    }
    last = content;
  };
}
