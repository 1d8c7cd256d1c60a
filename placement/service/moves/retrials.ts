// A halted release may be sound, since the shard of its trial may fail in every release. So that shard goes back, and the
// release gets another if it has none left. The Raft leader says which shards have been tried.
import { releaseOf, whyNoNewCopies, type Assignment, type Broker, type Retrial } from '../../model/index.ts';
import { Successors } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import type { ServicePass } from '../service.ts';
import { isTrusted, pickBest } from '../tiers.ts';
import { suitsTrial } from '../trial.ts';

/** Yields the hand-overs that take tried shards from each halted release. It gets the next one only once they have left. */
export function* retrialMoves(pass: ServicePass): Iterable<ServiceMove> {
  const { assignments, resources } = pass.cluster;
  for (const retrial of pass.reports.retrials ?? []) {
    if (!resources.has(retrial.resource)) continue;
    const service = pass.service(retrial.resource);
    const own = service.workers.filter((worker) => releaseOf(worker) === retrial.release);
    const isOwn = ({ leader }: Assignment): boolean => own.some(({ id }) => id === leader);
    const old = retrial.tried.flatMap((shard) => assignments.get(shard) ?? []).filter(isOwn);
    if (old.length > 0) yield* takeBack(pass, retrial, new Set(old));
    else if (own.every(({ id }) => service.shardsOf(id) === 0)) yield* giveAnother(pass, retrial, own);
  }
}

function* takeBack(
  pass: ServicePass,
  { resource }: Retrial,
  old: ReadonlySet<Assignment>,
): Iterable<ServiceMove> {
  const successors = new Successors(pass);
  for (const row of pass.service(resource).movable()) {
    if (pass.ephemeralSlots.isSpent) return;
    const to = old.has(row) ? successors.choose(row, undefined) : undefined;
    if (to === undefined || !isTrusted(pass.cluster.brokers.get(to)!)) continue;
    yield {
      row,
      to,
      rule: 'trial',
      detail: `the release of ${row.leader} is halted, and tries another shard`,
    };
  }
}

function* giveAnother(pass: ServicePass, retrial: Retrial, own: readonly Broker[]): Iterable<ServiceMove> {
  const able = own.filter(
    (worker) => pass.isHeard(worker.id) && whyNoNewCopies(worker) === null && pass.hasCapacity(worker.id),
  );
  const tried = new Set(retrial.tried);
  const untried = [...pass.service(retrial.resource).movable()].filter(
    (row) =>
      (retrial.next === undefined ? !tried.has(row.shard) : row.shard === retrial.next) &&
      suitsTrial(row, pass.cluster.brokers) &&
      able.some(({ id }) => pass.mayHold(row, id)),
  );
  // Only a shard with requests can tell anything, and the least busy of those costs the fewest callers.
  const row = pickBest(untried, ({ load = 0 }) => [Number(load === 0), load]);
  const to = row && able.find(({ id }) => pass.mayHold(row, id))?.id;
  if (row === undefined || to === undefined) return;
  yield { row, to, rule: 'trial', detail: `the release of ${to} is halted, and tries this shard` };
}
