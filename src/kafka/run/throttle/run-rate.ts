import { z } from 'zod';
import { newerFormat } from '../../../errors.ts';
import { Paste } from '../../input/paste.ts';
import type { Claims } from './claims.ts';
import { rateText } from './rate-text.ts';
import { isList } from './settings.ts';
import type { Workspace } from '../directory/workspace.ts';

const FORMAT = 1;

/**
 * The throttle rate of a run: that of `--throttle`, or else that of the run which it resumes, or else that of
 * the plan. The rate has its own file, because a run that stops between two batches removes its throttle
 * settings.
 */
export class RunRate {
  readonly bytes: number;
  /** A note that tells the operator which rate applies, or `null` if the rate is the expected one. */
  readonly note: string | null = null;
  readonly #workspace: Workspace;
  #stored: number | undefined;

  /**
   * Chooses the rate, and reads the record of an earlier run for that.
   * @throws EvenkeelError `invalid_argument` if the record is damaged, or `newer_format`
   */
  constructor(workspace: Workspace, claims: Claims, asked: number | undefined, planned: number) {
    this.#workspace = workspace;
    this.#stored = storedRate(workspace);
    const earlier = this.#stored ?? claimedRate(claims);
    this.bytes = asked ?? earlier ?? planned;
    if (earlier !== undefined && earlier !== this.bytes)
      this.note = `--throttle changes the throttle from ${rateText(earlier)} to ${rateText(this.bytes)}`;
    else if (asked === undefined && this.bytes !== planned)
      this.note = `the run keeps the throttle of ${rateText(this.bytes)} from the run before it. --throttle changes it`;
  }

  /** Stores the rate for a later run. Call it before a batch starts, is rejoined or begins to wait. */
  async save(): Promise<void> {
    if (this.#stored === this.bytes) return;
    await this.#workspace.writeRate(`${JSON.stringify({ format: FORMAT, throttleBytes: this.bytes })}\n`);
    this.#stored = this.bytes;
  }

  /** Deletes the stored rate. Call it once nothing is left to resume. */
  async forget(): Promise<void> {
    if (this.#stored !== undefined) await this.#workspace.writeRate(null);
    this.#stored = undefined;
  }
}

function storedRate(workspace: Workspace): number | undefined {
  const stored = workspace.readRate();
  if (stored === null) return undefined;
  const paste = new Paste(stored.text, stored.source);
  const document = paste.documents('format')[0]?.value ?? {};
  const { format } = paste.checked(z.object({ format: z.int().min(1) }), document, 'rate JSON');
  if (format > FORMAT) throw newerFormat(stored.source, format, FORMAT);
  return paste.checked(z.object({ throttleBytes: z.number().positive() }), document, 'rate JSON')
    .throttleBytes;
}

/**
 * Guesses the rate of an unfinished run from its claims, since releases up to 0.5.0 stored no rate. Claims on
 * topic lists show that the run is unfinished, and the lowest claimed rate is the safe guess.
 */
function claimedRate({ all, topics }: Claims): number | undefined {
  const rates = all
    .filter((claim) => !isList(claim))
    .map(({ values }) => Number(values.at(-1)))
    .filter((bytes) => bytes > 0);
  return topics.length > 0 && rates.length > 0 ? Math.min(...rates) : undefined;
}
