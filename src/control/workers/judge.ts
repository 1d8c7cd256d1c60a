import type { Parked, StuckSaves, WorkerKeyLoads, WorkerTraffic } from '../../../placement/model/index.ts';
import {
  isCrash,
  releasesThatCannotSave,
  TIMES,
  type ServiceRelease,
} from '../../../placement/service/index.ts';
import type { BrokerRow, Change } from '../../state/index.ts';
import type { Unserved } from '../outages/unserved-shards.ts';
import type { Facts } from './facts.ts';
import { ofKind, type Incident, type Memory, type Ruling } from './incidents.ts';
import { judgeKeyLoads, type KeyLoadRuling } from './rules/failing-key-loads.ts';
import { judgeRollouts } from './rules/halted-rollouts.ts';
import { judgeHandlers } from './rules/handler-failures.ts';
import { judgeTrials } from './rules/idle-trials.ts';
import { judgeReach } from './rules/never-reached.ts';
import { planRetries } from './rules/parked-retries.ts';
import { expiredSuspects, judgeCrash, judgeResumption } from './rules/parking.ts';
import type { Reach } from './traffic.ts';

interface Tick {
  readonly kind: 'tick';
  readonly unserved: readonly Pick<Unserved, 'shard' | 'cause' | 'sinceMs'>[];
  readonly traffic: readonly WorkerTraffic[];
  readonly reach?: readonly Reach[];
  readonly keyLoads?: readonly WorkerKeyLoads[];
  readonly stuckSaves?: readonly StuckSaves[];
  /** Whether an earlier command is still in flight. */
  readonly isProposing: boolean;
}

/**
 * The reason for which the judge is called. For a crash, `worker` is the row from before the crash, and
 * `atMs` is the worker's last sign of life.
 */
export type Occasion =
  | Tick
  | { readonly kind: 'crash'; readonly worker: BrokerRow; readonly atMs: number | null }
  | { readonly kind: 'resumption'; readonly shard: string; readonly parked: Parked };

export interface Judgement extends Ruling {
  /** The failing shards that should go to another worker. Only a tick sets this field. */
  readonly mayLeave?: ReadonlySet<string>;
  /**
   * The workers that cannot load keys, and the releases that are halted for that. Only a tick sets this
   * field.
   */
  readonly loads?: Pick<KeyLoadRuling, 'cannotLoad' | 'halted'>;
  /** The releases that are halted because they cannot save keys. Only a tick sets this field. */
  readonly cannotSave?: readonly ServiceRelease[];
  /** The workers whose shards should leave, because nobody has ever reached them. Only a tick sets this field. */
  readonly neverReached?: readonly string[];
}

/**
 * Returns the commands that follow from the incidents, and the next list of incidents. The function is pure:
 * it changes nothing, and reads no clock.
 */
export function judge(facts: Facts, memory: Memory, occasion: Occasion): Judgement {
  switch (occasion.kind) {
    case 'tick':
      return { ...judgeTick(facts, memory.incidents, occasion), cleared: expiredSuspects(facts, memory) };
    case 'crash':
      return judgeCrash(facts, memory, occasion.worker, occasion.atMs ?? facts.nowMs);
    case 'resumption':
      return judgeResumption(facts, memory, occasion.shard, occasion.parked);
  }
}

/** Returns the occasion to judge a change at once, or `null` if the change can wait for the next tick. */
export function findOccasion(change: Change): Occasion | null {
  if (change.kind === 'assignment' && change.previous?.parked && !change.assignment.parked)
    return { kind: 'resumption', shard: change.assignment.shard, parked: change.previous.parked };
  if (change.kind === 'broker' && change.previous && isCrash(change.previous, change.broker))
    return { kind: 'crash', worker: change.previous, atMs: change.broker.downSinceMs };
  return null;
}

function judgeTick(
  facts: Facts,
  incidents: readonly Incident[],
  { unserved, traffic, reach = [], keyLoads = [], stuckSaves = [], isProposing }: Tick,
): Judgement {
  const loads = judgeKeyLoads(facts, ofKind(incidents, 'outdone'), keyLoads);
  const cannotSave = releasesThatCannotSave(stuckSaves, facts.state.brokers);
  const byKeys = { halted: [...loads.halted, ...cannotSave], retried: loads.retried };
  const rollouts = judgeRollouts(facts, incidents, traffic, byKeys);
  const handlers = judgeHandlers(facts, incidents, unserved);
  const trials = judgeTrials(facts, ofKind(incidents, 'idleTrial'));
  const { neverReached, commands } = judgeReach(facts, reach, ofKind(rollouts.incidents, 'halt'));
  const dampings = [...rollouts.commands, ...handlers.commands, ...loads.commands, ...commands];
  const parked = unserved.filter(({ cause }) => cause === 'parked').map(({ shard }) => shard);
  // Try no parked shard while a command is in flight. The state does not show that command yet, so the same
  // step could be taken on a second worker.
  const retries = isProposing || dampings.length > 0 ? [] : planRetries(facts, parked);
  return {
    commands: [...dampings, ...retries, ...trials.commands],
    mayLeave: handlers.mayLeave,
    loads,
    cannotSave,
    neverReached,
    incidents: [
      ...[rollouts, handlers, trials, loads].flatMap((ruling) => ruling.incidents),
      ...ofKind(incidents, 'crashes'),
      ...ofKind(incidents, 'replacement'),
      ...ofKind(incidents, 'excuse').filter(({ atMs }) => facts.nowMs - atMs < TIMES.restartMs),
    ],
  };
}
