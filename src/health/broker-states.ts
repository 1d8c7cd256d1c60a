import { compareStrings, isServing } from '../../placement/model/index.ts';
import { evictionProblem } from '../command/index.ts';
import type { Concerns } from '../node/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import type { StateView } from '../state/index.ts';
import { diskState } from '../views/broker-state.ts';
import { fact, type Fact } from './facts.ts';
import type { Finding } from './check.ts';

/** The most brokers named in one line. */
const MAX_NAMED = 5;

/** A health check passes if it has only these facts. */
const HARMLESS: ReadonlySet<string> = new Set(['broker_stopping', 'broker_checking']);

/** Returns the checks of evictions, brokers' disks and shutdowns. Each is listed only while it applies. */
export function brokerStateChecks(state: StateView, concerns: Concerns | null): Finding[] {
  const brokers = [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id));
  const nowMs = concerns?.nowMs ?? state.timeMs;
  const space = new Map(concerns?.vitals?.map(({ broker, diskSpace }) => [broker, diskSpace]));
  const found: Record<'evicted' | 'unresponsive' | 'storage' | 'stopping', [Fact, string][]> = {
    evicted: brokers
      .filter(({ evicted }) => evicted !== undefined)
      .map((row) => [
        fact('broker_evicted', { broker: row.id }),
        `${evictionProblem(row, nowMs)?.message ?? `broker ${row.id} was evicted and has not returned: start it`}, or remove it`,
      ]),
    unresponsive: (concerns?.spared ?? []).map(({ broker, why }) => [
      fact('broker_unresponsive', { broker }),
      `${broker} does not confirm or drain its shards, and is not evicted: ${why}`,
    ]),
    storage: [
      ...brokers
        .map((row) => ({ id: row.id, disk: diskState({ ...row, diskSpace: space.get(row.id) }) }))
        // The check `space` names a disk that is full or low.
        .filter(({ disk }) => disk === 'failed' || disk === 'slow')
        .map(({ id, disk }): [Fact, string] => [
          fact('broker_disk', { broker: id, disk }),
          `${id} reports a ${disk === 'slow' ? 'disk that is slow or was full a moment ago,' : 'failed disk'} and gets no leaderships: check the disk`,
        ]),
      ...checkingNotes(state, concerns),
    ],
    stopping: brokers
      .filter(({ id, shutdown }) => shutdown === 'stopping' || concerns?.waitingToStop?.includes(id))
      .map(({ id, shutdown }) => [
        fact('broker_stopping', { broker: id }),
        shutdown === 'stopping'
          ? `${id} hands its leaderships over before it stops`
          : `${id} stops once another broker has checked its records`,
      ]),
  };
  return (Object.keys(found) as (keyof typeof found)[])
    .filter((name) => found[name].length > 0)
    .map((name) => ({
      name,
      ok: found[name].every(([{ code }]) => HARMLESS.has(code)),
      detail: firstLines(
        found[name].map(([, text]) => text),
        MAX_NAMED,
      ).join('; '),
      facts: found[name].map(([each]) => each),
    }));
}

function checkingNotes({ brokers }: StateView, concerns: Concerns | null): [Fact, string][] {
  return (concerns?.vitals ?? [])
    .filter(({ broker, checking }) => checking === true && isServing(brokers.get(broker)))
    .map(({ broker }) => broker)
    .sort(compareStrings)
    .map((broker) => [
      fact('broker_checking', { broker }),
      `${broker} is checking its records after a start, and until then acknowledges none as the only copy in sync of a replicated shard`,
    ]);
}
