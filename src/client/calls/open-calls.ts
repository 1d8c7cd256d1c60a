import { EvenkeelError } from '../../errors.ts';
import { CALL_LIMITS } from './options.ts';

/** Limits the calls that a worker has open to each shard of a resource. A limit for all shards would let one slow owner stop the rest. */
export class OpenCalls {
  readonly #byShard = new Map<number, { calls: number; bytes: number }>();

  /**
   * Counts a call until `end`.
   *
   * @throws {EvenkeelError} `unavailable`
   */
  begin(shard: number, bytes: number): void {
    const open = this.#byShard.get(shard) ?? { calls: 0, bytes: 0 };
    if (open.calls >= CALL_LIMITS.open || open.bytes + bytes > CALL_LIMITS.openBytes) {
      const message = `${open.calls} calls with ${open.bytes} bytes wait for the shard of this key already; this one has not begun`;
      throw new EvenkeelError('unavailable', message, { reason: 'queue_full' });
    }
    this.#byShard.set(shard, open);
    open.calls++;
    open.bytes += bytes;
  }

  end(shard: number, bytes: number): void {
    const open = this.#byShard.get(shard)!;
    open.calls--;
    open.bytes -= bytes;
  }
}
