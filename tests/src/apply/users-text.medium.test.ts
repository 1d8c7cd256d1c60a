import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { commandProblem, type Command } from '../../../src/command/index.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { importedBroker, registration, replicated } from '../../support/rows.ts';
import { scaled } from '../../support/scale.ts';
import { Harness, importOf } from './harness.ts';

const INHERITED = ['toJSON', 'then', 'length', ...Object.getOwnPropertyNames(Object.prototype)];

const text = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 30 }),
  fc.string({ unit: 'grapheme', maxLength: 8 }),
  fc.nat(80).map((length) => `\uFEFF${'x'.repeat(length)}`),
  fc.constantFrom(...INHERITED, '\uFFFD', '\uD800', 'a\uDC00', '\uFFFF', '\u{10FFFF}'),
);
const key = fc.oneof(
  fc.constantFrom(...INHERITED),
  fc.constantFrom('0', '9', '10', '007', '-1', '4294967295'),
  text,
);
const mapOf = (value) =>
  fc.array(fc.tuple(key, value), { maxLength: 4 }).map((pairs) => Object.fromEntries(pairs));
const labels = mapOf(text);
const patch = mapOf(fc.option(text));
const id = fc.constantFrom('constructor', 'toJSON', '10', '9');

const commands: fc.Arbitrary<Command[]> = fc.oneof(
  fc
    .record({ id, labels, storeId: text, address: id })
    .map(({ id, address, ...rest }) => [
      { type: 'registerBroker', broker: registration(id, { ...rest, addresses: { [address]: 'host:1' } }) },
    ]),
  fc.tuple(id, patch).map(([broker, labels]) => [{ type: 'overrideBroker', broker, change: { labels } }]),
  fc
    .tuple(id, text)
    .map(([broker, reason]) => [{ type: 'setMode', broker, mode: 'cordon', forMs: 60_000, reason }]),
  fc
    .tuple(id, labels)
    .map(([name, labels]) => [{ type: 'createResource', resource: replicated(name, 1, { labels }) }]),
  fc
    .tuple(id, patch)
    .map(([name, labels]) => [
      { type: 'alterResource', kind: 'stream', name, expectedRevision: null, labels },
    ]),
  fc
    .tuple(id, labels)
    .map(([name, notBrokers]) => [
      { type: 'alterResource', kind: 'stream', name, expectedRevision: null, constraints: { notBrokers } },
    ]),
  fc.tuple(id, labels, text, fc.nat(1)).map(([name, labels, importId, commits]) => {
    const rows = {
      brokers: [importedBroker(name, { labels })],
      resources: [replicated(name, 1, { labels })],
    };
    return importOf(rows, { importId, overwrite: true }).slice(0, 1 + commits);
  }),
);

it('any accepted text gives one hash through log, snapshot and restore', async () => {
  const accepted = new Set<string>();
  await fc.assert(
    fc.property(fc.array(commands, { minLength: 30, maxLength: 30 }), text, (script, by) => {
      const running = new Harness();
      const restarting = new Harness();
      running.stamp = { wallMs: 2 ** 41, by };
      running.ok({ type: 'openSession' });
      restarting.append('command', running.log[0].data);
      for (const [n, command] of script.flat().entries()) {
        if (commandProblem(command) !== null) continue;
        const result = running.do(command, { session: 1, n: n + 1 });
        if (result.ok) accepted.add(command.type);
        expect(restarting.append('command', running.log.at(-1).data)).toEqual(result);
        restarting.machine.restore(restarting.machine.snapshot(), restarting.state.appliedIndex);
        expect(restarting.state.stateHash).toBe(running.state.stateHash);
        if (result.ok && command.type === 'createResource') {
          const stored = restarting.state.resources.get(`stream:${command.resource.name}`).labels;
          expect(new Map(Object.entries(stored))).toEqual(new Map(Object.entries(command.resource.labels)));
        }
      }
      expect(Buffer.compare(restarting.machine.snapshot(), running.machine.snapshot())).toBe(0);
    }),
    { numRuns: scaled(400) },
  );
  expect(accepted.size).toBe(7);
});

it('a state with the labels `constructor` and `toJSON` has a snapshot', () => {
  const h = new Harness();
  h.create('orders', { labels: { constructor: 'a' } });
  h.ok({
    type: 'alterResource',
    kind: 'stream',
    name: 'orders',
    expectedRevision: null,
    labels: { toJSON: 'b' },
  });
  const { labels } = decodeSnapshot(h.machine.snapshot()).resources.get('stream:orders');
  expect(JSON.stringify(labels)).toBe('{"constructor":"a","toJSON":"b"}');
});

it('half of a surrogate pair is refused, because the log would change it', () => {
  const resource = replicated('orders', 1, { labels: { note: 'cut \uD83D' } });
  expect(commandProblem({ type: 'createResource', resource })?.message).toContain('half of a surrogate pair');
});
