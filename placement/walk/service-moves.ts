// Turns the moves that the rules in `placement/service/moves/` yield into steps.
import type { Assignment } from '../model/index.ts';
import { suspectMoves, type ServiceMove } from '../service/index.ts';
import { handOver } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { mayLead, promote } from './promote.ts';

export function handOverAll(pass: Pass, moves: Iterable<ServiceMove>): void {
  for (const { row, to, rule, detail } of moves)
    handOver(
      pass,
      row,
      { to, reason: rule === 'handler_failed' ? 'failover' : 'balance' },
      byRule(rule, detail),
    );
}

/** Gives owners to the vacant shards that are suspected of crashing workers, and removes those shards from `vacant`. */
export function spreadSuspects(pass: Pass, vacant: Map<string, Assignment>): void {
  for (const { row, to, rule, detail } of suspectMoves(pass, vacant, (...choice) =>
    mayLead(pass, ...choice),
  )) {
    promote(pass, row, { to, keeps: [] }, byRule(rule, detail));
    vacant.delete(row.shard);
  }
}
