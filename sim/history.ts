/** What a client saw of a register, as the linearizability checker needs it. */
export interface SimOperationRecord {
  readonly client: string;
  readonly key: string;
  readonly input:
    | { readonly type: 'read' }
    | { readonly type: 'write'; readonly value: string }
    | { readonly type: 'cas'; readonly from: string; readonly to: string };
  readonly calledAt: number;
  readonly returned: { readonly at: number; readonly output: SimOutput } | null;
}

export type SimOutput =
  | { readonly type: 'read'; readonly value: string | null }
  | { readonly type: 'write' }
  | { readonly type: 'cas'; readonly swapped: boolean };

/** Records calls and returns in their order. */
export class History {
  readonly #records: SimOperationRecord[] = [];
  readonly #open = new Set<Omit<SimOperationRecord, 'returned'>>();
  #instant = 0;

  call(client: string, key: string, input: SimOperationRecord['input']): HistoryCall {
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
  get records(): SimOperationRecord[] {
    const open = [...this.#open].map((call) => ({ ...call, returned: null }));
    return [...this.#records, ...open.filter((call) => call.input.type !== 'read')];
  }

  get acknowledged(): number {
    return this.#records.length;
  }
}

export interface HistoryCall {
  returned(output: SimOutput): void;
  /** The operation certainly had no effect, so it is removed from the history. */
  hadNoEffect(): void;
}
