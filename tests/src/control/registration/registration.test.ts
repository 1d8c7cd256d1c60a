import { expect, test } from 'vitest';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { Harness } from '../../apply/harness.ts';
import { leaseWithMarginsMs } from '../../../../src/control/leases/timings.ts';
import { COMMAND_VERSION, type Command, type Proposed } from '../../../../src/command/index.ts';
import { heartbeat } from '../../../../src/control/leases/heartbeats.ts';
import { register } from '../../../../src/control/registration/register.ts';
import { DEFAULT_BROKER_TIMINGS, type ControlOptions } from '../../../../src/control/index.ts';
import { LeaderTerm } from '../../../../src/control/leader-term.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { registration } from '../../../support/rows.ts';

/** A leader whose log accepts entries, but applies none until `goOn` is called. */
function stalledLeader() {
  const timings = DEFAULT_BROKER_TIMINGS;
  const clock = new VirtualClock();
  const h = new Harness();
  h.ok({ type: 'raiseVersion', to: COMMAND_VERSION });
  h.ok({ type: 'setLongestLease', ms: leaseWithMarginsMs(timings) });
  const { incarnation } = h.register('b1', { storeId: 'old' });
  const log: Command[] = [];
  let isStalled = true;
  let refusal: EvenkeelError | null = null;
  const node = {
    ...{ state: h.state, feed: h.ring },
    leadership: () => ({ term: 1, leaderId: 'n1', established: true }),
    clusterTimeMs: () => clock.now(),
    confirmLeadership: () => Promise.resolve(),
    propose: async (command: Command, { deadlineMs }: { deadlineMs: number }): Promise<Proposed> => {
      if (refusal !== null) throw refusal;
      log.push(command);
      if (isStalled) {
        await new Promise<void>((resolve) => void clock.setTimeout(resolve, deadlineMs));
        throw new EvenkeelError('deadline_exceeded', 'not applied in time', { outcome: 'unknown' });
      }
      goOn();
      const row = command.type === 'registerBroker' ? h.state.brokers.get(command.broker.id) : undefined;
      return { revision: h.state.revision, value: row ? { incarnation: row.incarnation } : null };
    },
  };
  let applied = 0;
  const goOn = (): void => {
    isStalled = false;
    for (; applied < log.length; applied++) h.ok(log[applied] as Command);
  };
  const leaderTerm = new LeaderTerm(
    { node, clock, timings, planner: null, log: SILENT_LOGGER } as unknown as ControlOptions,
    1,
    null as never,
  );
  leaderTerm.leases.liveness.disconnected('b1', incarnation, { term: 1, n: 0 });
  const registerAs = (storeId: string | null, weight = 1, starts: number | null = null) => {
    return register(leaderTerm, h.state, timings, {
      broker: registration('b1', { weight, storeId, starts }),
      incarnation: null,
    });
  };
  const beat = (of: number): Promise<unknown> => {
    const session = leaderTerm.nextSession();
    return heartbeat(leaderTerm, h.state, timings, { broker: 'b1', incarnation: of, session });
  };
  const registrations = (): number => log.filter(({ type }) => type === 'registerBroker').length;
  const refuse = (error: EvenkeelError | null): void => void (refusal = error);
  return {
    ...{ h, clock, timings, incarnation, leaderTerm },
    ...{ goOn, refuse, registerAs, beat, registrations },
  };
}

/** Waits until a call has timed out. */
async function late(clock: VirtualClock, call: Promise<unknown>): Promise<void> {
  const failed = expect(call).rejects.toMatchObject({ code: 'deadline_exceeded' });
  await clock.advance(10_000);
  await failed;
}

test('a broker whose registration timed out adopts it by retrying: the log gets one entry', async () => {
  const { clock, goOn, registerAs, beat, registrations, incarnation, timings } = stalledLeader();
  for (let n = 0; n < 5; n++) await late(clock, registerAs('new'));
  expect(registrations()).toBe(1);
  const asked = registerAs('new');
  goOn();
  await clock.advance(10_000);
  expect(await asked).toMatchObject({ incarnation: incarnation + 1 });
  expect(registrations()).toBe(1);
  await expect(beat(incarnation + 1)).resolves.toMatchObject({ leaseMs: timings.leaseMs });
  // The broker has its answer, so another registration comes from another process.
  expect(await registerAs('new')).toMatchObject({ incarnation: incarnation + 2 });
});

test('only an equal registration adopts the pending one', async () => {
  const { clock, goOn, registerAs, registrations, incarnation } = stalledLeader();
  await late(clock, registerAs('new'));
  goOn();
  await clock.advance(20_000);
  expect(await registerAs('new')).toMatchObject({ incarnation: incarnation + 1 });
  expect(registrations()).toBe(1);

  const other = stalledLeader();
  await late(other.clock, other.registerAs('new'));
  other.goOn();
  await other.clock.advance(20_000);
  expect(await other.registerAs('new', 2)).toMatchObject({ incarnation: other.incarnation + 2 });
  // A registration that differs has ended the pending one.
  expect(await other.registerAs('new')).toMatchObject({ incarnation: other.incarnation + 3 });
});

test('a broker without a store cannot adopt a pending registration', async () => {
  const { clock, goOn, registerAs, incarnation } = stalledLeader();
  await late(clock, registerAs(null));
  goOn();
  await clock.advance(20_000);
  await expect(registerAs(null)).rejects.toMatchObject({
    message: expect.stringContaining(`incarnation ${incarnation + 1}`),
    code: 'broker_connected',
  });
});

test('while a registration is pending, the incarnation before it gets no lease', async () => {
  const { h, clock, goOn, registerAs, beat, incarnation, timings } = stalledLeader();
  await late(clock, registerAs('new'));
  await expect(beat(incarnation)).rejects.toThrow('is being registered');
  await clock.advance(20_000);
  await expect(beat(incarnation)).rejects.toThrow('is being registered');
  goOn();
  await clock.advance(20_000);
  await expect(beat(incarnation)).rejects.toMatchObject({ code: 'stale_incarnation' });
  await expect(beat(incarnation + 1)).resolves.toMatchObject({ leaseMs: timings.leaseMs });
  expect(h.state.appliedIndex).toBeLessThan(10);
});

test.each(['down', 'left'] as const)(
  'a broker gets no lease once `%s` is proposed for it, and must register once that is applied',
  async (lifecycle) => {
    const { clock, goOn, leaderTerm, beat, incarnation, timings } = stalledLeader();
    await expect(beat(incarnation)).resolves.toMatchObject({ leaseMs: timings.leaseMs });
    const declared = leaderTerm.declare('b1', incarnation, lifecycle);
    await expect(beat(incarnation)).rejects.toMatchObject({ code: 'unavailable' });
    await late(clock, declared);
    // The entry may still be applied.
    await expect(beat(incarnation)).rejects.toMatchObject({ code: 'unavailable' });
    goOn();
    await clock.advance(20_000);
    await expect(beat(incarnation)).rejects.toMatchObject({ code: 'must_register' });
  },
);

test.each(['down', 'left'] as const)(
  'a broker gets leases again if the log refuses its `%s`',
  async (lifecycle) => {
    const { h, refuse, leaderTerm, beat, incarnation, timings } = stalledLeader();
    refuse(new EvenkeelError('overloaded', '16384 proposals are already waiting; try again later'));
    const declared = leaderTerm.declare('b1', incarnation, lifecycle);
    await expect(declared).rejects.toMatchObject({ code: 'overloaded' });
    await expect(beat(incarnation)).resolves.toMatchObject({ leaseMs: timings.leaseMs });
    expect(h.broker('b1').lifecycle).toBe('live');
  },
);

test('a retry adopts the pending registration if its store counts one more start, not if the count is equal', async () => {
  const { h, clock, goOn, registerAs, registrations, incarnation } = stalledLeader();
  await late(clock, registerAs('new', 1, 3));
  goOn();
  await clock.advance(20_000);
  expect(await registerAs('new', 1, 4)).toMatchObject({ incarnation: incarnation + 1 });
  expect(registrations()).toBe(1);
  expect(h.broker('b1')).toMatchObject({ storeId: 'new', starts: 3 });

  const other = stalledLeader();
  await late(other.clock, other.registerAs('new', 1, 3));
  other.goOn();
  await other.clock.advance(20_000);
  await expect(other.registerAs('new', 1, 3)).rejects.toMatchObject({ code: 'broker_connected' });
});

test('while a broker is connected, an older copy of its store is refused and a newer start is accepted', async () => {
  const { goOn, registerAs, incarnation } = stalledLeader();
  goOn();
  const of = (starts: number) => registerAs('new', 1, starts);
  expect(await of(5)).toMatchObject({ incarnation: incarnation + 1 });
  for (const starts of [4, 5]) {
    await expect(of(starts)).rejects.toMatchObject({
      code: 'broker_connected',
      message: expect.stringContaining('with a newer copy of this store'),
    });
  }
  expect(await of(6)).toMatchObject({ incarnation: incarnation + 2 });
});
