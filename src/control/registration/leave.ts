import { delaysShutdown } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { LeaveAnswer, LeaveParams, ParamsOf } from '../../node/index.ts';
import { logGiveUp, timedOut } from '../../platform/give-up.ts';
import { rowsWithCopyOn, type StateView } from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import type { ControlLog } from '../options.ts';
import { firstOf } from '../../platform/text/lists.ts';
import { recordContact } from '../leases/contact.ts';

/**
 * How long a `leave` waits for the broker's hand-overs, ms. It is half of the time after which the calling
 * node gives up.
 */
const HAND_OVER_MS = 5_000;
const POLL_MS = 50;
/** How long one request waits for the checks of other brokers, ms. A `shutdown` then tells its broker to ask again. */
const CHECK_WAIT_MS = 2_000;

/**
 * Lets a broker leave once its leaderships are handed over, or with `drain`, once no assignment names the
 * broker. A repeated call returns how far the broker has come.
 */
export async function leave(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: LeaveParams,
  log: ControlLog,
): Promise<LeaveAnswer> {
  const { broker, incarnation } = params;
  const before = state.brokers.get(broker);
  if (before?.incarnation === incarnation && before.lifecycle === 'left') return { lifecycle: 'left' };
  const row = recordContact(leaderTerm, state, params);
  const isNamed = leaderTerm.isNamed(broker);
  if (params.drain && isNamed) {
    if (!row.drain) await leaderTerm.propose({ type: 'setDrain', broker, drain: true });
    leaderTerm.registrations.leaving.set(broker, incarnation);
  } else {
    if (isNamed && params.leaseEnded !== true) await handOver(leaderTerm, state, params, log);
    await leaderTerm.declare(broker, incarnation, 'left', params);
  }
  return { lifecycle: state.brokers.get(broker)?.lifecycle ?? 'left' };
}

/**
 * Marks the broker as stopping, and waits until its leaderships are handed over. The wait ends early if the
 * broker disconnects, and after `HAND_OVER_MS` at the latest.
 */
async function handOver(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: LeaveParams,
  log: ControlLog,
): Promise<void> {
  const { broker } = params;
  await leaderTerm.delayedStops.wait({ ...params, timeoutMs: CHECK_WAIT_MS });
  const untilMs = leaderTerm.nowMs() + HAND_OVER_MS;
  await takeStep(leaderTerm, state, { ...params, step: 'stopping' });
  const led = rowsWithCopyOn(state, broker).filter(
    ({ leader, move }) => leader === broker || move?.to === broker,
  );
  const isAwaited = ({ shard }: { shard: string }): boolean => {
    const row = state.assignments.get(shard);
    return row !== undefined && delaysShutdown(row, broker, state.brokers);
  };
  const isConnected = (): boolean => {
    const row = state.brokers.get(broker);
    return row?.incarnation === params.incarnation && leaderTerm.leases.liveness.sessionLives(row);
  };
  while (leaderTerm.nowMs() < untilMs && isConnected() && led.some(isAwaited)) {
    await leaderTerm.sleep(POLL_MS);
    leaderTerm.assertLeading();
  }
  const needing = led.filter(isAwaited).map(({ shard }) => shard);
  if (needing.length === 0 || !isConnected()) return;
  const wait = {
    until: 'every shard can do without it',
    undone: `${broker} is still needed by ${firstOf(needing)}`,
    afterwards: 'it leaves, and its leaderships fail over',
  };
  logGiveUp(log, timedOut(wait, HAND_OVER_MS));
}

/** Takes a step of a controlled shutdown. The first step may have to wait for the checks of other brokers. */
export async function shutdown(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ParamsOf<'broker.shutdown'>,
): Promise<{ revision: number }> {
  if (params.step === 'stopping' && state.brokers.get(params.broker)?.shutdown === undefined) {
    recordContact(leaderTerm, state, params);
    const awaited = await leaderTerm.delayedStops.wait(params, CHECK_WAIT_MS);
    if (awaited.length > 0) {
      const cause = `a shard would be left alone with ${firstOf(awaited)}, which is still checking its records`;
      throw new EvenkeelError('unavailable', `${params.broker} cannot begin to stop yet: ${cause}; retry`);
    }
  }
  return takeStep(leaderTerm, state, params);
}

/** A repeated step writes nothing. */
async function takeStep(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ParamsOf<'broker.shutdown'>,
): Promise<{ revision: number }> {
  const { broker, incarnation, step } = params;
  const row = state.brokers.get(broker);
  if (row?.incarnation !== incarnation || row.shutdown !== step) {
    recordContact(leaderTerm, state, params);
    if (step === 'stopped') await leaderTerm.declare(broker, incarnation, 'down', { leaseEnded: true });
    else await leaderTerm.proposeShared({ type: 'setCondition', broker, incarnation, stopping: true });
  }
  return { revision: state.revision };
}
