import { fieldOf } from '../../src/platform/thrown.ts';
import type { Store } from '../stores/store.ts';

/** One call, as the caller and the handlers have seen it. Times are those of the world, ms. */
export interface Entry {
  readonly id: number;
  readonly key: string;
  readonly caller: string;
  readonly atMs: number;
  begun: number;
  end: { readonly atMs: number; readonly code: unknown; readonly why: string } | null;
}

/** Records all calls of a play, and checks the promises that hold under every fault. */
export class Ledger {
  readonly entries: Entry[] = [];
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Makes a call. Its handler must answer with the id. */
  async call(caller: string, key: string, send: (id: number) => Promise<unknown>): Promise<void> {
    const entry: Entry = { id: this.entries.length, key, caller, atMs: this.#nowMs(), begun: 0, end: null };
    this.entries.push(entry);
    const outcome = await send(entry.id).then(
      (answer) => ({ code: answer === entry.id ? 'answered' : 'confused', why: '' }),
      (error: unknown) => ({ code: fieldOf(error, 'code'), why: String(error) }),
    );
    entry.end = { atMs: this.#nowMs(), ...outcome };
  }

  begin(id: number): void {
    this.entries[id]!.begun++;
  }

  check(store: Store): void {
    for (const { id, key, begun, end } of this.entries) {
      if (begun > 1) throw new Error(`unsafe: call ${id} has begun ${begun} times`);
      if (end?.code === 'confused') throw new Error(`unsafe: call ${id} has got another call's answer`);
      if (end?.code === 'unavailable' && begun > 0)
        throw new Error(`unsafe: call ${id} has begun, and was called unavailable: ${end.why}`);
      if (end?.code === 'answered' && !store.has(key, id))
        throw new Error(`unsafe: call ${id} was answered, and its change is lost`);
    }
  }
}
