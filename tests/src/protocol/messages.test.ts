import { expect, it } from 'vitest';
import { brokerCodec, JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL } from '../../../src/protocol/index.ts';

const [json, msgpack] = [brokerCodec(JSON_SUBPROTOCOL), brokerCodec(MSGPACK_SUBPROTOCOL)];

it('each encoding refuses a frame of the other kind, whatever is in it', () => {
  expect(() => json.decode(Buffer.from('{}'))).toThrow(/binary frame/);
  expect(() => msgpack.decode('{}')).toThrow(/text frame/);
});

it('a 64-bit integer of another MessagePack library is read as a number', () => {
  expect(msgpack.decode(Uint8Array.of(0x81, 0xa1, 0x6e, 0xcf, 0, 0, 0, 1, 0, 0, 0, 2))).toEqual({
    n: 2 ** 32 + 2,
  });
});

it('a MessagePack frame is a plain map in a buffer of its own', () => {
  const frame = msgpack.encode({ n: 1 }) as Uint8Array;
  expect([...new Uint8Array(frame.buffer)].slice(-3)).toEqual([0xa1, 0x6e, 1]);
  expect(frame.buffer.byteLength).toBe(frame.length);
});
