import { painted } from '../framework/output/colour.ts';
import { printableLines } from '../framework/output/output.ts';
import { levelsText } from '../commands/placement/levels-text.ts';
import { loadText } from '../commands/placement/load-text.ts';
import { countText, type Display, type Frame, type Setting } from './screen/frame.ts';
import { busiestText } from './screen/load-bars.ts';
import { suggestions } from './suggestions.ts';

/** Prints a line for each event, for a pipe or a file. */
export class EventLog implements Display {
  readonly #out: (text: string) => void;
  readonly #setting: Setting;
  #maySuggest: boolean;
  #frame: Frame | null = null;
  #ended = false;

  constructor(out: (text: string) => void, setting: Setting, maySuggest: boolean) {
    this.#out = out;
    this.#setting = setting;
    this.#maySuggest = maySuggest;
    for (const line of [...setting.warnings, ...setting.banner]) this.step(line);
  }

  step(text: string): void {
    if (!this.#ended) this.#out(`${painted(printableLines(text), false)}\n`);
  }

  show(frame: Frame): void {
    const last = this.#frame;
    this.#frame = frame;
    const { state, term, leaderId, troubles, finished, minimum } = frame;
    if (last?.term !== term || last.leaderId !== leaderId)
      this.step(`raft leader ${leaderId ?? 'none'}, term ${term}`);
    for (const trouble of troubles) if (last?.troubles.includes(trouble) !== true) this.step(trouble);
    let done = last?.finished.length ?? 0;
    for (const { shard, from, to } of finished.slice(done)) {
      done += 1;
      this.step(`moved the leadership of ${shard} from ${from} to ${to} (${countText(done, minimum)})`);
    }
    const busiest = busiestText(frame);
    if (busiest !== null && busiest !== (last && busiestText(last))) this.step(`load: ${busiest}`);
    if (state === last?.state || state === 'starting' || state === 'balancing') return;
    // Scripts that start a cluster for their tests wait for a line that begins with `state: level`.
    this.step(`state: ${state === 'balanced' ? 'level (balanced)' : state}`);
    if (this.#maySuggest)
      this.step(['try in another terminal:', ...suggestions(frame, this.#setting)].join('\n  '));
    this.#maySuggest = false;
  }

  end(): void {
    if (this.#frame !== null) {
      const { levels, finished, minimum, load } = this.#frame;
      if (load !== undefined) this.step(`\n${loadText(load.now)}`);
      const proven = minimum === null ? 'minimum not proven' : `proven minimum ${minimum}`;
      this.step(`\n${levelsText(levels)}\nleadership moves done ${finished.length}, ${proven}`);
    }
    this.#ended = true;
  }
}
