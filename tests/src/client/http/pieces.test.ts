import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseOrigin } from '../../../../src/client/http/worker-address.ts';
import { FrameEnds } from '../../../../src/client/http/web-socket.ts';

function frameOf(length: number): Buffer {
  const size = Buffer.alloc(8);
  size.writeBigUInt64BE(BigInt(length));
  const header = length < 126 ? [length] : length < 65_536 ? [126, ...size.subarray(6)] : [127, ...size];
  return Buffer.concat([Buffer.from([0x82, ...header]), Buffer.alloc(length, 0x7f)]);
}

it('a tunnel knows where frames end, however the bytes are cut', async () => {
  const lengths = fc.array(fc.constantFrom(0, 1, 125, 126, 300, 65_535, 65_536), { maxLength: 6 });
  const cuts = fc.iterator(fc.constantFrom(1, 2, 3, 127, 130, 65_540), { minLength: Infinity });
  const property = fc.property(lengths, cuts, (drawn, steps) => {
    const frames = drawn.map(frameOf);
    const ends = frames.map((_, n) => Buffer.concat(frames.slice(0, n + 1)).length);
    const [bytes, reader] = [Buffer.concat(frames), new FrameEnds()];
    for (let at = 0; at < bytes.length;) {
      const chunk = bytes.subarray(at, at + steps.next().value);
      reader.read(chunk);
      at += chunk.length;
      expect(reader.isBetweenFrames).toBe(ends.includes(at));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

it.each([
  ['http://10.0.0.7:8080/', 'http: 10.0.0.7 8080 '],
  ['10.0.0.7:8080', 'http: 10.0.0.7 8080 '],
  ['wss://w1.example.org', 'https: w1.example.org  w1.example.org'],
  ['http://[::1]:81', 'http: ::1 81 '],
  ['grpc://w1:1', ''],
  ['', ''],
])('the address %j is the origin %j', (address, origin) => {
  expect(Object.values(parseOrigin(address) ?? {}).join(' ')).toBe(origin);
});
