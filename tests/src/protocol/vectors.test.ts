import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { decode } from '../../support/clients/frames.ts';
import { RawBroker } from '../../support/clients/raw-broker.ts';

const VECTORS = JSON.parse(
  readFileSync(new URL('../../../docs/protocol-vectors.json', import.meta.url), 'utf8'),
) as {
  readonly why: string;
  readonly request: { readonly id: number };
  readonly msgpack: string;
  readonly answer: object;
  readonly row: object;
}[];

it.each(['json', 'msgpack'] as const)('a node answers the published vectors in %s', async (encoding) => {
  const w = new BrokerWorld({});
  await w.node('n1');
  w.quorum.elect('n1');
  const raw = await RawBroker.open(w, 'n1', encoding);
  for (const { why, request, msgpack, answer, row } of VECTORS) {
    const bytes = Buffer.from(msgpack, 'hex');
    expect(decode(bytes), why).toEqual(request);
    raw.sendFrame(encoding === 'json' ? JSON.stringify(request) : bytes);
    expect(await raw.answer(request.id), why).toMatchObject(answer);
    const { lifecycle, shutdown, disk } = w.quorum.machine.view.brokers.get('b1')!;
    expect({ lifecycle, shutdown, disk }, why).toEqual(row);
  }
});
