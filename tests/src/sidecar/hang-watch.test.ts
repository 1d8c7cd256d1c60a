import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { HangWatch } from '../../../src/sidecar/hang-watch.ts';

function setUp() {
  const watch = new HangWatch(5_000);
  const open = (limitMs: number) => {
    const call = Object.assign(new EventEmitter(), { isCut: false });
    const cutIfStalled = () => ((call.isCut = true), call.emit('close'));
    return call.on('close', watch.add(limitMs === 0 ? { limitMs } : { limitMs, cutIfStalled }));
  };
  /** Returns after how many seconds the program hangs, or `null` if it has not within these. */
  const pass = (seconds: number, each = (): unknown => null) => {
    for (let second = 1; second <= seconds; second++, each()) if (watch.advance(1_000)) return second;
    return null;
  };
  return { open, pass, heard: watch.heard };
}

it('a program that is asked nothing never hangs', () => expect(setUp().pass(1_000)).toBeNull());

it('an idle program hangs soon after its limit', () => {
  const { open, pass } = setUp();
  open(0);
  expect(pass(100)).toBe(6);
});

it('slow calls in a row are no hang, while each keeps its own limit', () => {
  const { open, pass, heard } = setUp();
  open(0);
  const calls = Array.from({ length: 5 }, () => open(30_000));
  for (const call of calls) {
    expect(pass(30)).toBeNull();
    heard();
    call.emit('close');
  }
  expect(calls.filter(({ isCut }) => isCut)).toEqual([]);
});

it('a stream of new requests does not put the verdict off', () => {
  const { open, pass } = setUp();
  expect(pass(100, () => open(30_000))).toBe(37);
});

it('requests are cut off before the verdict, which frees a thread that waits for its caller', () => {
  const { open, pass, heard } = setUp();
  const [health, request] = [open(0), open(30_000)];
  expect(pass(33)).toBeNull();
  expect([request.isCut, health.isCut]).toEqual([true, false]);
  heard();
  health.emit('close');
  expect(pass(100)).toBeNull();
});
