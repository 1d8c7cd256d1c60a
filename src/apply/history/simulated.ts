import { splitShard, type ClusterFile } from '../../../placement/model/index.ts';
import type { WhatIfChange, WhatIfObserver } from '../../../placement/what-if/index.ts';
import type { HistoryRow } from '../../state/index.ts';
import type { Fact } from './fact.ts';
import { stored } from './record.ts';
import { renameFacts, rowChanges } from './rows.ts';
import { layoutFact, stepFacts, syncFacts } from './shards.ts';
import { stopChanges } from './stops.ts';

/**
 * A history row of a simulation, which has no log, wall clock or principals. `virtualMs` counts from the
 * simulation's start.
 */
type SimulatedRow = Omit<HistoryRow, 'id' | 'revision' | 'timeMs' | 'wallMs' | 'by'> & {
  readonly virtualMs: number;
};

/** Returns an observer for the simulation of a file, and the list in which it records what a live cluster would. */
export function simulatedHistory(file: ClusterFile): {
  observer: WhatIfObserver;
  rows: readonly SimulatedRow[];
} {
  const rows: SimulatedRow[] = [];
  let layout = file.layout?.id ?? 0;
  const observer: WhatIfObserver = (change, timeMs) => {
    if (change.kind === 'layout') layout = change.layout.id;
    for (const fact of collectFacts(change, { timeMs, layout })) {
      const shard = fact.shard === undefined ? null : splitShard(fact.shard);
      rows.push({
        virtualMs: timeMs - (file.timeMs ?? 0),
        event: fact.event,
        brokers: fact.brokers ?? [],
        resource: shard?.resource ?? fact.resource ?? null,
        shards: shard === null ? [] : [shard.number],
        detail: stored(fact.detail),
        because: stored(fact.because),
      });
    }
  };
  return { observer, rows };
}

function collectFacts(change: WhatIfChange, state: { timeMs: number; layout: number }): Iterable<Fact> {
  switch (change.kind) {
    case 'step': {
      const { rule, detail } = change.step.why;
      return stepFacts({ ...change.step, rule, detail }, change.previous?.move?.to, state.layout);
    }
    case 'report':
      return syncFacts(change.previous, change.inSync);
    case 'layout':
      return [layoutFact(change.layout)];
    case 'renamed':
      return renameFacts(change.previous, change.to);
    case 'approve':
      return [{ event: 'layout_approved', detail: ['layout', state.layout] }];
    case 'discard':
      return [{ event: 'layout_discarded', detail: ['layout', state.layout] }];
    case 'rebalance':
      return [{ event: 'rebalance' }];
    case 'stops':
      return stopChanges({ changes: [change], state });
    case 'broker':
    case 'brokerRemoved':
    case 'resource':
    case 'resourceRemoved':
    case 'policy':
      return rowChanges({ changes: [change], state });
  }
}
