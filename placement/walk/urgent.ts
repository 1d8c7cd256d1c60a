// The parts of a pass that need no layout.
import type { Assignment } from '../model/index.ts';
import {
  failingMoves,
  movesOffFailingWorkers,
  retrialMoves,
  spareMoves,
  trialMoves,
} from '../service/index.ts';
import { advanceMove } from './moves.ts';
import type { Pass } from './pass.ts';
import { mayLead } from './promote.ts';
import { handOverAll } from './service-moves.ts';
import { handOverForShutdown } from './shutdown.ts';

export function advanceMovesInFlight(pass: Pass, vacant: ReadonlyMap<string, Assignment>): void {
  for (const row of pass.cluster.moving) {
    // A promotion ends or keeps the shard's move in its own write.
    const awaitsPromotion = vacant.has(row.shard) && row.replicas.some((id) => mayLead(pass, row, id));
    if (!awaitsPromotion) advanceMove(pass, row);
  }
}

/** Starts the hand-overs of services that no pause, approval or layout may delay, the most urgent first. */
export function startUrgentHandOvers(pass: Pass): void {
  handOverAll(pass, trialMoves(pass));
  handOverForShutdown(pass, 'workers');
  handOverAll(pass, failingMoves(pass));
  handOverAll(pass, movesOffFailingWorkers(pass));
  handOverAll(pass, spareMoves(pass));
  handOverAll(pass, retrialMoves(pass));
}
