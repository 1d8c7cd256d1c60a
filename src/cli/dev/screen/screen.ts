import type { Timer } from '../../../platform/clock.ts';
import { hasColour, painted } from '../../framework/output/colour.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { printableLines } from '../../framework/output/output.ts';
import { rewound, type Display, type Frame, type Setting } from './frame.ts';
import { picture, startPicture } from './picture.ts';

/**
 * The escape codes that enter and leave the alternate screen and hide the cursor. The user's own lines stay
 * as they were.
 */
const ENTER = '\u001B[?1049h\u001B[?25l';
const LEAVE = '\u001B[?25h\u001B[?1049l';
const CLEAR = '\u001B[H\u001B[J';
const TICK_MS = 250;
/**
 * How many moves the screen may lag behind. Each tick shows one move, since hand-overs are too quick for the
 * eye.
 */
const MAX_MOVES_BEHIND = 16;
/** The rows that are left free for the last lines of `dev` and the prompt. */
const ROWS_AFTER_END = 4;

/** Draws on a terminal, in place and at its present size. */
export class Screen implements Display {
  readonly #environment: CliEnvironment;
  readonly #setting: Setting;
  /** The steps since the last frame. They take the place of that frame, which they may have made untrue. */
  #steps: string[] = [];
  #frame: Frame | null = null;
  #movesShown = 0;
  #drawn = '';
  /** The timer of the next tick, or `null` after the end. */
  #timer: Timer | null = null;

  constructor(environment: CliEnvironment, setting: Setting) {
    this.#environment = environment;
    this.#setting = setting;
    environment.out(ENTER);
    this.#tick();
  }

  step(text: string): void {
    this.#steps.push(text);
    this.#draw();
  }

  show(frame: Frame): void {
    this.#frame = frame;
    this.#steps = [];
    this.#draw();
  }

  end(): void {
    const { clock, out, size } = this.#environment;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    this.#timer = null;
    out(LEAVE);
    if (this.#frame === null) return;
    const { columns, rows } = size();
    const setting = { ...this.#setting, banner: [], consoleUrl: undefined, warnings: [] };
    out(`${this.#text(picture(this.#frame, setting, { columns, rows: rows - ROWS_AFTER_END }, false))}\n`);
  }

  #tick(): void {
    this.#timer = this.#environment.clock.setTimeout(() => this.#tick(), TICK_MS);
    const done = this.#frame?.finished.length ?? 0;
    this.#movesShown = Math.min(done, Math.max(this.#movesShown + 1, done - MAX_MOVES_BEHIND));
    this.#draw();
  }

  #draw(): void {
    if (this.#timer === null) return;
    const size = this.#environment.size();
    const lines =
      this.#frame === null || this.#steps.length > 0
        ? startPicture(this.#steps, this.#setting, size)
        : picture(rewound(this.#frame, this.#movesShown), this.#setting, size);
    // An unchanged screen is not drawn again, since that would clear the user's text selection.
    const drawn = JSON.stringify([size, lines]);
    if (drawn !== this.#drawn) this.#environment.out(CLEAR + this.#text(lines));
    this.#drawn = drawn;
  }

  #text(lines: readonly string[]): string {
    return painted(printableLines(lines.join('\n')), hasColour(this.#environment));
  }
}
