import { describe, expect, it } from 'vitest';
import { LoadReporter, type MeasuredShard } from '../../../../src/client/session/load-reporter.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { readRequest } from '../../../../src/wire/broker/requests.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const read = (loads: unknown) => readRequest('report', { incarnation: 1, shards: [], loads });

/** A reporter whose reports pass the checks of a node. */
function rig() {
  const clock = new VirtualClock({ thorough: true });
  const served: MeasuredShard[] = [{ shard: 's/0', leadership: {}, sizeBytes: 7 }];
  const sent: unknown[] = [];
  const refusals: string[] = [];
  const reporter = new LoadReporter({
    clock,
    served: () => served,
    async send(loads) {
      read(loads);
      sent.push(loads);
    },
    onRefused: ({ message }) => refusals.push(message),
  });
  return { clock, served, sent, refusals, reporter };
}

describe('the reporter of loads', () => {
  it('sends the work a second at the interval of the cluster, until it is closed', async () => {
    const { clock, served, sent, reporter } = rig();
    reporter.beat(10_000);
    for (const amount of [25, 0]) {
      reporter.add(served[0]!.leadership, amount);
      reporter.beat(10_000);
      await clock.advance(10_000);
    }
    reporter.close();
    await clock.advance(60_000);
    expect(sent).toEqual([2.5, 0].map((load) => [{ shard: 's/0', load, sizeBytes: 7 }]));
  });

  it('leaves out a shard that it has not led for the whole interval', async () => {
    const { clock, served, sent, reporter } = rig();
    reporter.beat(1_000);
    served[0] = { shard: 's/0', leadership: {} };
    for (const amount of [1, 9]) {
      reporter.add(served[0].leadership, amount);
      await clock.advance(1_000);
    }
    expect(sent).toEqual([[{ shard: 's/0', load: 9 }]]);
  });

  it('sends nothing to a cluster that does not ask for it', async () => {
    const { clock, sent, reporter } = rig();
    reporter.beat(undefined);
    await clock.advance(600_000);
    expect(sent).toEqual([]);
  });

  it('says once why its values are refused', async () => {
    const { clock, served, refusals, reporter } = rig();
    served[0] = { ...served[0]!, sizeBytes: -1 };
    reporter.beat(1_000);
    await clock.advance(5_000);
    expect(refusals).toEqual(['the sizeBytes of "s/0" must be an integer from 0 to 10^15']);
  });
});

describe('the loads of a report', () => {
  it.each([-1, 1e13, NaN, Infinity, '5', true, {}])('are refused with a load of %o', (load) => {
    expect(() => read([{ shard: 's/0', load }])).toThrow(
      new EvenkeelError('invalid_argument', 'the load of "s/0" must be a number from 0 to 10^12'),
    );
  });

  it.each([-1, 1.5, 1e16, NaN, '5'])('are refused with a size of %o', (sizeBytes) => {
    expect(() => read([{ shard: 's/0', sizeBytes }])).toThrow('the sizeBytes of "s/0" must be an integer');
  });

  it('may lack either value', () => {
    const loads = [
      { shard: 'a', load: null, sizeBytes: 1 },
      { shard: 'b', load: 0.5 },
    ];
    expect(read(loads)).toHaveProperty('loads', [{ shard: 'a', sizeBytes: 1 }, loads[1]]);
  });
});
