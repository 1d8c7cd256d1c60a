import { durationText } from '../../../views/duration.ts';
import type { CliEnvironment } from '../environment.ts';

const BAR_CELLS = 16;

export function barText(done: number, total: number): string {
  return '█'
    .repeat(done === total ? BAR_CELLS : Math.floor((BAR_CELLS * done) / total))
    .padEnd(BAR_CELLS, '░');
}

/** Progress on stderr. A terminal gets one line with a bar and the time left; a log gets a line for each change. */
export class ProgressLine {
  readonly #environment: Pick<CliEnvironment, 'clock' | 'note' | 'status'>;
  #text = '';
  /**
   * The largest amount of work that was left at any time, and when that was. The bar measures progress from
   * there.
   */
  #start = { left: 0, atMs: 0 };

  constructor(environment: Pick<CliEnvironment, 'clock' | 'note' | 'status'>) {
    this.#environment = environment;
  }

  /** Shows a new state. `left` is the remaining work in any unit, if it is known. */
  update(text: string, left?: number, hasTimeLeft = false): void {
    const { note, status } = this.#environment;
    if (status !== null) status(left === undefined ? text : this.#withBar(text, left, hasTimeLeft));
    else if (text !== this.#text && text !== '') note(`${text}\n`);
    this.#text = text;
  }

  /** Prints a line that stays. */
  note(text: string): void {
    this.#environment.status?.('');
    this.#environment.note(`${text}\n`);
  }

  /** Leaves the last text on the terminal, without the bar. */
  end(): void {
    if (this.#environment.status !== null && this.#text !== '') this.note(this.#text);
  }

  #withBar(text: string, left: number, hasTimeLeft: boolean): string {
    const nowMs = this.#environment.clock.now();
    if (left > this.#start.left) this.#start = { left, atMs: nowMs };
    const done = this.#start.left - left;
    const bar = barText(done, this.#start.left);
    if (hasTimeLeft || done === 0 || left === 0) return `${bar} ${text}`;
    // The time comes first, because a narrow terminal cuts the end off.
    return `${bar} about ${durationText(((nowMs - this.#start.atMs) * left) / done)} to go; ${text}`;
  }
}
