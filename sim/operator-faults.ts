import type { PlacementView } from './kit.ts';
import type { OperatorAction } from './plan.ts';

/** The deadline of an operator's request. */
const OPERATOR_MS = 5_000;

export interface OperatorHost {
  /** Sends a request that may be refused or time out. */
  ask(request: (placement: PlacementView) => Promise<void>): void;
  during(forMs: number, begin: () => void, end: () => void): void;
}

/** Carries out what operators do, except drains. */
export function operate(action: OperatorAction, host: OperatorHost): void {
  switch (action.type) {
    case 'reimport':
      host.ask((placement) => placement.reimport(action.byMs, OPERATOR_MS));
      break;
    case 'rename':
      host.ask((placement) => placement.rename(action, OPERATOR_MS));
      break;
    case 'mode': {
      const { broker, mode, forMs } = action;
      host.ask((placement) =>
        placement.operate({ type: 'setMode', broker, mode, forMs, reason: '' }, OPERATOR_MS),
      );
      break;
    }
    case 'weigh': {
      const { broker, weight } = action;
      host.ask((placement) =>
        placement.operate({ type: 'overrideBroker', broker, change: { weight } }, OPERATOR_MS),
      );
      break;
    }
    case 'pauseMoves': {
      const { scope, name, forMs } = action;
      host.ask((placement) =>
        placement.operate({ type: 'setPause', scope, name, forMs, reason: '' }, OPERATOR_MS),
      );
      break;
    }
    case 'cancelMoves':
      host.ask((placement) => placement.cancelMoves(OPERATOR_MS));
      break;
    case 'handOver':
      host.ask((placement) => placement.handOver(action.shard, action.to, OPERATOR_MS));
      break;
    case 'policy':
      host.during(
        action.forMs,
        () => host.ask((placement) => placement.setPolicy(action.changes, OPERATOR_MS)),
        () => host.ask((placement) => placement.setPolicy(null, OPERATOR_MS)),
      );
  }
}

export type Revert = (placement: PlacementView, deadlineMs: number) => Promise<void>;

/** Returns the requests that end what these actions may have left behind. */
export function revertsOf(done: ReadonlySet<OperatorAction['type']>): Revert[] {
  const reverts: Revert[] = [];
  if (done.has('policy')) reverts.push((placement, deadlineMs) => placement.setPolicy(null, deadlineMs));
  if (done.has('cancelMoves')) reverts.push((placement, deadlineMs) => placement.rebalance(deadlineMs));
  return reverts;
}
