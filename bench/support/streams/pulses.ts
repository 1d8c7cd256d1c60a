import { setTimeout as sleep } from 'node:timers/promises';

const EVERY_MS = 20;
/** A producer gives up an append after this time, and tries again at whoever leads then, ms. */
export const PATIENCE_MS = 500;

/** One producer for each shard, which appends every 20 ms, and notes the longest time without an acknowledgement. */
export class Pulses {
  readonly #shards = new Map<string, { ackedAtMs: number; gapMs: number }>();
  readonly #running: Promise<void>[];
  #isOn = true;

  /** @param append Resolves with whether the record was acknowledged. */
  constructor(shards: readonly string[], append: (shard: string) => Promise<boolean>) {
    this.#running = shards.map(async (shard) => {
      const own = { ackedAtMs: performance.now(), gapMs: 0 };
      this.#shards.set(shard, own);
      while (this.#isOn) {
        if (await Promise.race([append(shard), sleep(PATIENCE_MS, false)])) {
          own.gapMs = Math.max(own.gapMs, performance.now() - own.ackedAtMs);
          own.ackedAtMs = performance.now();
        }
        await sleep(EVERY_MS);
      }
    });
  }

  /** Runs `fault`, and returns each shard's longest gap in seconds once all have taken appends after `forMs`. */
  async gapsAfter(fault: () => void, forMs: number): Promise<Map<string, number>> {
    await sleep(2_000);
    const all = [...this.#shards.values()];
    for (const own of all) own.gapMs = 0;
    const untilMs = performance.now() + forMs;
    fault();
    while (all.some(({ ackedAtMs }) => ackedAtMs < untilMs)) {
      if (performance.now() > untilMs + 60_000) throw new Error('some shards never took appends again');
      await sleep(100);
    }
    return new Map([...this.#shards].map(([shard, { gapMs }]) => [shard, gapMs / 1_000]));
  }

  async stop(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#running);
  }
}
