import type { RegisterInput, RegisterOperation, RegisterOutput } from '../checks/register.ts';

/** Records calls and returns in their order. */
export class CallHistory {
  readonly #records: RegisterOperation[] = [];
  readonly #open = new Set<Omit<RegisterOperation, 'returned'>>();
  #instant = 0;

  call(client: string, key: string, input: RegisterInput): HistoryCall {
    const call = { client, key, input, calledAt: ++this.#instant };
    this.#open.add(call);
    return {
      returned: (output) => {
        if (this.#open.delete(call))
          this.#records.push({ ...call, returned: { at: ++this.#instant, output } });
      },
      hadNoEffect: () => this.#open.delete(call),
    };
  }

  /** All operations. Those without a return have an unknown outcome. */
  get records(): RegisterOperation[] {
    const open = [...this.#open].map((call) => ({ ...call, returned: null }));
    return [...this.#records, ...open.filter((call) => call.input.type !== 'read')];
  }

  get acknowledged(): number {
    return this.#records.length;
  }
}

export interface HistoryCall {
  returned(output: RegisterOutput): void;
  /** The operation certainly had no effect, so it is removed from the history. */
  hadNoEffect(): void;
}
