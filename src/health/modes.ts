import type { Clock } from '../platform/clock.ts';
import { compareStrings, hasWorkerLabel, isServing } from '../../placement/model/index.ts';
import type { Concerns } from '../node/index.ts';
import type { BrokerRow, StateView } from '../state/index.ts';
import { countLoads, drainLines, emptyLoad, ledAloneText, modeLines, stopObstacles } from '../views/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact, type Fact } from './facts.ts';
import type { Finding } from './check.ts';

/** The most findings in one check. */
const MAX_LINES = 5;

type Line = Pick<Finding, 'ok' | 'detail'> & { readonly fact?: Fact };

/**
 * Returns the checks `modes` and `settings`, each only if it has something to say. Modes and overrides are reminders.
 * A broker fails if it is in maintenance but cannot stop without harm, or if it is above its cap.
 */
export async function modeChecks(
  state: StateView,
  clock: Clock,
  concerns: Concerns | null,
): Promise<Finding[]> {
  const loads = await countLoads(state, clock);
  const nowMs = concerns?.nowMs ?? null;
  const silent = new Set(concerns?.unheard.map(({ broker }) => broker));
  const checking = new Set(concerns?.vitals?.flatMap((each) => (each.checking ? each.broker : [])));
  const modes: Line[] = [];
  const settings: Line[] = [];
  for (const broker of [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id))) {
    const { id, maxShards, maintenance, registered } = broker;
    const { copies, ledAlone } = loads.get(id) ?? emptyLoad();
    const isGoneWorker = hasWorkerLabel(broker.labels) && !isServing(broker);
    modes.push(...drainLines(broker, copies).map((detail) => ({ ok: true, detail })));
    if (!isGoneWorker || (maintenance ?? broker.cordon) !== undefined)
      modes.push(...modeLines(broker, nowMs).map((detail) => ({ ok: true, detail })));
    // Each search for obstacles visits every shard, so the searches stop once the check has no room for more
    // lines.
    if (maintenance !== undefined && isServing(broker) && modes.filter(({ ok }) => !ok).length <= MAX_LINES) {
      const obstacles =
        ledAlone.count > 0
          ? [ledAloneText(id, ledAlone)]
          : (
              await stopObstacles(state, clock, id, silent, {
                brokers: checking,
                waitingToStop: concerns?.waitingToStop,
              })
            ).map(({ detail }) => `do not stop ${id}: ${detail}`);
      modes.push(
        ...obstacles.map((detail) => ({
          ok: false,
          detail,
          fact: fact('broker_cannot_stop', { broker: id }),
        })),
      );
    }
    if (registered !== undefined)
      settings.push({
        ok: true,
        detail: `an operator has set ${Object.keys(registered).sort().join(', ')} of ${id}`,
      });
    if (copies > (maxShards ?? Infinity)) {
      const advice = 'if its copies have nowhere to go, add a broker or raise a cap';
      settings.push({
        ok: false,
        detail: `${id} has ${copies} of maxShards ${maxShards}: ${advice}`,
        fact: fact('broker_over_cap', { broker: id, copies, maxShards }),
      });
    }
  }
  const title = modes.every(({ ok }) => ok) && modesTitle(state);
  return [
    ...findingOfLines('modes', modes).map((check) => ({ ...check, ...(title && { title }) })),
    ...findingOfLines('settings', settings),
  ];
}

/** Returns `A broker is cordoned`, or `Some workers are draining or damped`. */
function modesTitle({ brokers, copies }: StateView): string | undefined {
  const wordsOf = (row: BrokerRow): string[] =>
    [
      drainLines(row, copies.get(row.id) ?? 0).length > 0 && 'draining',
      row.cordon && 'cordoned',
      row.damping && (isServing(row) || !hasWorkerLabel(row.labels)) && 'damped',
      row.maintenance && 'in maintenance',
    ].filter((word) => typeof word === 'string');
  const rows = [...brokers.values()].filter((row) => wordsOf(row).length > 0);
  if (rows.length === 0) return undefined;
  const noun = rows.every(({ labels }) => hasWorkerLabel(labels)) ? 'worker' : 'broker';
  const words = [...new Set(rows.flatMap(wordsOf))].sort();
  return rows.length === 1
    ? `A ${noun} is ${words.join(' and ')}`
    : `Some ${noun}s are ${words.join(' or ')}`;
}

function findingOfLines(name: Finding['name'], lines: readonly Line[]): Finding[] {
  if (lines.length === 0) return [];
  const details = lines.toSorted((a, b) => Number(a.ok) - Number(b.ok)).map(({ detail }) => detail);
  return [
    {
      name,
      ok: lines.every(({ ok }) => ok),
      // A mode ends, while an override is meant to stay.
      isNote: name === 'modes',
      detail: firstLines(details, MAX_LINES).join('; '),
      facts: lines.flatMap((line) => line.fact ?? []),
    },
  ];
}
