import type { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type Step } from '../../../../placement/index.ts';
import { InlinePlanner, type OpenPlan, type WorkerPlanner } from '../../../../src/control/index.ts';
import { STEPS_PER_MESSAGE, type FromPlanner } from '../../../../src/control/planner/messages.ts';
import { unpackSteps, type PackedSteps } from '../../../../src/control/planner/packed.ts';
import { spawnPlanner } from '../../../../src/control/planner/thread.ts';
import { about, brokersOf, Fixture, input, plain, wholePlan, workerFor, type Whole } from './fixture.ts';
import { replicated } from '../../../support/rows.ts';

/** The slice in use, and the one that is fetched meanwhile. */
const MOST_STEPS_HELD = 2 * STEPS_PER_MESSAGE;
const SHARDS = 1_900;

/** Reads the slices of a plan one by one. */
class Reader {
  readonly #slices: AsyncIterator<readonly Step[]>;
  readonly read: Step[] = [];

  constructor({ slices, close }: OpenPlan) {
    // This lets the thread take other jobs meanwhile, as it does while a pass is read.
    close?.();
    this.#slices = slices[Symbol.asyncIterator]();
  }

  /** Reads the next slice. Returns whether there was one. */
  async next(): Promise<boolean> {
    const { done, value } = await this.#slices.next();
    if (done === true) return false;
    this.read.push(...value);
    return true;
  }

  async rest(): Promise<readonly Step[]> {
    while (await this.next());
    return this.read;
  }
}

describe('a plan that is read in slices from the worker thread', () => {
  let f: Fixture;
  let worker: WorkerPlanner;
  let expected: Whole;
  const threads: Worker[] = [];
  /** Steps that the worker has sent to this thread. */
  let received: number;

  beforeEach(async () => {
    f = new Fixture();
    f.importAll(brokersOf(3), 10, () => ['b00', 'b01']);
    f.write({ type: 'createResource', resource: replicated('new', SHARDS) });
    expected = await wholePlan(new InlinePlanner(f.state));
    expect(expected.steps.length).toBeGreaterThanOrEqual(SHARDS);
    received = 0;
    worker = workerFor(f, {
      spawn: () => {
        const thread = spawnPlanner();
        const posted = vi.spyOn(thread, 'postMessage');
        thread.on('message', (message: FromPlanner) => {
          const asked = posted.mock.calls.find(([sent]) => sent.id === message.id)?.[0];
          if (message.type === 'answered' && asked?.call.params?.list === 'steps')
            received += unpackSteps((message.answer as { rows: PackedSteps }).rows).length;
        });
        threads.push(thread);
        return thread;
      },
    });
    worker.start();
  });

  afterEach(() => worker.close());

  /** Waits until the worker has answered all earlier calls. */
  const answered = (): Promise<unknown> => worker.call('explain', about('stream:big/0'));

  it('has at most two slices in the main thread', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await answered();
    expect(received).toBe(0);
    let used = 0;
    while (await reader.next()) {
      await answered();
      await answered();
      expect(received - used).toBeLessThanOrEqual(MOST_STEPS_HELD);
      used = reader.read.length;
    }
    expect(reader.read).toEqual(expected.steps);
    expect(received).toBe(expected.steps.length);
  });

  it('does not change when the state does', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await reader.next();
    f.write({ type: 'setDrain', broker: 'b00', drain: true });
    f.write({ type: 'deleteResource', kind: 'stream', name: 'big', expectedRevision: null });
    f.machine.restore(f.machine.snapshot(), f.state.appliedIndex);
    // This call waits until the worker has the current state.
    const inline = new InlinePlanner(f.state);
    expect(await worker.call('explain', about('stream:big/0'))).toBeNull();
    expect(await reader.rest()).toEqual(expected.steps);
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
  });

  it('can be read while the worker makes a full plan or answers a question', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await reader.next();
    const inline = new InlinePlanner(f.state);
    f.write({ type: 'setDrain', broker: 'b00', drain: true });
    const now = await worker.call('fullPlan', input);
    expect(plain(now)).toEqual(plain(await inline.call('fullPlan', input)));
    expect(now.steps).not.toEqual(expected.steps);
    const question = ['explain', about('stream:new/7')] as const;
    expect(await worker.call(...question)).toEqual(await inline.call(...question));
    expect(await reader.rest()).toEqual(expected.steps);
  });

  it('rejects when the leader term ends between two slices; the next term makes a new plan', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await reader.next();
    worker.stop();
    await expect(reader.rest()).rejects.toMatchObject({ code: 'no_leader' });
    expect(reader.read.length).toBeLessThanOrEqual(MOST_STEPS_HELD);
    worker.start();
    expect(await wholePlan(worker)).toEqual(expected);
  });

  it('rejects when its thread dies between two slices; a new thread makes the next plan', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await reader.next();
    await threads.at(-1)?.terminate();
    await expect(reader.rest()).rejects.toThrow(/thread ended/);
    expect(reader.read.length).toBeLessThanOrEqual(MOST_STEPS_HELD);
    expect(await wholePlan(worker)).toEqual(expected);
  });

  it('rejects once the worker has made another plan', async () => {
    const reader = new Reader(await worker.call('layOut', input));
    await reader.next();
    expect(await wholePlan(worker)).toEqual(expected);
    await expect(reader.rest()).rejects.toThrow(/a newer plan has replaced/);
  });
});
