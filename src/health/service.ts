// This file has the checks of what clients see. They decide nothing themselves, but put the conditions of the
// shards into words.
import {
  compareStrings,
  hasFailingHandlers,
  hasWorkerLabel,
  isServing,
  type Observations,
  type ShardCause,
  type StuckSaves,
} from '../../placement/model/index.ts';
import { keyLoadErrorOf, releasesThatCannotSave } from '../../placement/service/index.ts';
import { counted } from '../platform/text/counted.ts';
import { firstLines, firstOf } from '../platform/text/lists.ts';
import type { StateView } from '../state/index.ts';
import { maintenanceText } from '../views/broker-modes.ts';
import { compareWaits, type CauseCount } from '../views/condition-counts.ts';
import { causeText } from '../views/condition-text.ts';
import { deployText, listDeploys, listTrials, serviceReleaseText, trialText } from '../views/deploys.ts';
import { durationText } from '../views/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_LINES = 5;

type Rows = Pick<StateView, 'brokers' | 'assignments' | 'timeMs'>;
/** The rows, with the brokers whose disks are full, and those that some other broker cannot reach. */
type Advised = Pick<Rows, 'brokers'> & {
  readonly full?: ReadonlySet<string>;
  readonly cutOff?: ReadonlySet<string>;
};

/** What the checks of services read. */
export interface Observed {
  readonly state: Rows;
  readonly observed: Observations | null;
}

const readTheLog = ({ broker }: CauseCount): string => `check the log of ${broker}`;
const startOrWait = ({ broker }: CauseCount, { brokers }: Advised): string =>
  hasWorkerLabel(brokers.get(broker ?? '')?.labels)
    ? 'another worker takes over, within seconds unless the nodes lack CPU'
    : `start ${broker}, or another broker with a copy in sync`;

/** The advice to the operator, by cause. */
const ADVICE: Partial<Record<ShardCause, (count: CauseCount, state: Advised) => string>> = {
  not_placed: () => 'evenkeel placement plan says what it waits for',
  no_worker: () => 'start a worker',
  awaits_disks: () => 'see the check restore',
  owner_down: startOrWait,
  owner_silent: startOrWait,
  owner_lacks_records: () => 'start a broker with a copy in sync',
  owner_cut_off: ({ broker, error }) =>
    error === undefined
      ? `start ${broker}, or check its way to the nodes`
      : `check the --advertise and the firewall of ${broker}`,
  not_confirmed: (count) =>
    count.error === undefined
      ? readTheLog(count)
      : `start such a broker. If none can return, run evenkeel shard adopt ${count.shard} --from ${count.broker}, and add brokers or lower minInSync`,
  not_drained: (count, { brokers }) =>
    readTheLog(count) +
    (hasWorkerLabel(brokers.get(count.broker ?? '')?.labels)
      ? '; it may still be saving keys to a slow store'
      : ''),
  slow_activation: readTheLog,
  slow_load: ({ broker }) => `wait, or check the log of ${broker}`,
  copy_failed: ({ shard }) =>
    `repair that copy, or start another broker with a copy in sync. If neither is possible, run evenkeel shard adopt ${shard} --from BROKER`,
  unreported: readTheLog,
  parked: ({ shard }) => `fix the cause, then run evenkeel shard resume ${shard}`,
  too_few_in_sync: ({ broker }, { cutOff }) =>
    cutOff?.has(broker ?? '') === true
      ? `other brokers cannot reach ${broker}: see the check links`
      : 'start missing brokers, or lower minInSync',
  appends_stall: ({ broker }, { full }) =>
    full?.has(broker ?? '') === true
      ? `free some space. If the copies with room are enough for minInSync, one of them can lead: evenkeel broker maintenance ${broker} on --wait`
      : `check the disks and links of ${broker} and its followers`,
};

/** Returns the checks `leaders`, `appends`, `workers` and `deploy`. All but the first are listed only while they apply. */
export function serviceChecks(
  conditions: Observed,
  counts: readonly CauseCount[],
  full: ReadonlySet<string> = new Set(),
  cutOff: ReadonlySet<string> = new Set(),
): Finding[] {
  const { state, observed } = conditions;
  const refusing = counts.filter(({ condition }) => condition === 'refusing_appends');
  const deploys = listDeploys(state.brokers.values(), observed?.nowMs ?? state.timeMs);
  const isHalted = deploys.some((row) => row.isHalted);
  const trials = listTrials(state.brokers.values());
  const appends: Finding = {
    name: 'appends',
    ok: false,
    detail: describeCauses(refusing, { brokers: state.brokers, full, cutOff }).join('; '),
    shards: countShards(refusing),
    facts: refusing.map(factOf),
  };
  const deploy: Finding = {
    name: 'deploy',
    ok: true,
    ...(trials.length > 0 && { title: 'A new release has not served a shard yet' }),
    ...(isHalted && { title: 'A deploy is halted' }),
    level: isHalted || trials.some(({ damped }) => damped > 0) ? 'risk' : 'planned',
    detail: firstLines([...trials.map(trialText), ...deploys.map(deployText)], MAX_LINES).join('; '),
    facts: [
      ...trials.map((row) => fact('release_untried', row)),
      ...deploys.map((row) => fact('deploy', row)),
    ],
  };
  return [
    leadersCheck(counts, state),
    ...[appends, workersCheck(conditions, counts), deploy].filter(({ detail }) => detail !== ''),
  ];
}

function leadersCheck(counts: readonly CauseCount[], state: Rows): Finding {
  const among = (...wanted: string[]): CauseCount[] =>
    counts.filter(({ condition }) => wanted.includes(condition));
  const unserved = among('unserved');
  const unknown = among('unknown');
  const moving = among('starting', 'handing_over');
  const leaderless = countShards(unserved) + countShards(moving);
  const parts = [
    ...(leaderless > 0 ? [`${counted(leaderless, 'shard')} without a serving leader`] : []),
    ...(moving.length > 0 ? [`${countShards(moving)} of them moving to a leader`] : []),
    ...(unknown.length > 0 ? [`${counted(countShards(unknown), 'shard')} may not be served`] : []),
    ...describeCauses([...unserved, ...unknown], state),
  ];
  const parked = unserved.find(({ cause }) => cause === 'parked');
  const all = among('unwanted').length === 0 ? 'every shard' : 'every shard that is wanted';
  return {
    name: 'leaders',
    ok: unserved.length + unknown.length === 0,
    ...(unserved.length === 0 &&
      unknown.length > 0 && {
        unknown: true,
        title: `${counted(countShards(unknown), 'shard')} may not be served`,
      }),
    remedy: parked && `evenkeel shard resume ${parked.shard}`,
    detail: parts.join('; ') || `${all} has a serving leader`,
    shards: countShards(unserved.length > 0 ? unserved : unknown),
    facts: [...unserved, ...unknown].map(factOf),
  };
}

function workersCheck({ state, observed }: Observed, counts: readonly CauseCount[]): Finding {
  const errors = new Map(observed?.reports.map(({ broker, lastError }) => [broker, lastError]));
  // The check `requests` names the workers that back off because nobody has reached them.
  const missed = new Set(
    observed?.traffic?.flatMap(({ broker, wasNeverReached }) => (wasNeverReached ? broker : [])),
  );
  const sick = [...state.brokers.values()]
    .filter((row) => isServing(row) && hasFailingHandlers(row) && !missed.has(row.id))
    .map(({ id }) => ({ broker: id, error: errors.get(id) ?? null }))
    .sort((a, b) => compareStrings(a.broker, b.broker));
  const failing = counts.filter(({ cause }) => cause === 'handler_fails');
  const crashed = counts.filter(({ cause }) => cause === 'no_worker');
  const unused = counts.filter(({ cause }) => cause === 'scaled_to_zero');
  const stuck = observed?.stuckSaves ?? [];
  const halted = releasesThatCannotSave(stuck, state.brokers);
  const keyLoadErrors = new Map(observed?.keyLoads?.map((loads) => [loads.broker, keyLoadErrorOf(loads)]));
  for (const worker of sick) worker.error ??= keyLoadErrors.get(worker.broker) ?? null;
  const example = sick.find(({ error }) => error !== null);
  const problems = [
    ...stuck.map(stuckText),
    ...halted.map(
      (release) =>
        `the rollout of ${serviceReleaseText(release)} is halted, because it cannot save keys: roll back, or deploy a fix`,
    ),
    ...failing.map((count) => failingText(count, state)),
    ...crashed.map(
      ({ resource }) => `no worker of ${resource} runs, and the last did not stop cleanly: start a worker`,
    ),
  ];
  if (sick.length > 0) {
    // A restart would lose unsaved keys, and a worker that cannot load keys is tried again without one.
    const needsRestart =
      stuck.length === 0 && sick.some(({ broker }) => keyLoadErrors.get(broker) === undefined);
    const error = example ? ` (on ${example.broker}: ${example.error})` : '';
    problems.push(
      `handlers have failed on ${firstOf(sick.map(({ broker }) => broker))}${error}: read the log of each${needsRestart ? ', and restart it once it is fixed' : ''}`,
    );
  }
  const notes = unused.map(({ resource }) => `${resource} has no workers, and none has crashed`);
  return {
    name: 'workers',
    ok: problems.length === 0,
    // A service may be scaled to zero for good.
    isNote: false,
    detail: firstLines([...problems, ...notes], MAX_LINES).join('; '),
    facts: [
      ...[...failing, ...crashed, ...unused].map(factOf),
      ...sick.map((row) => fact('worker_failing', row)),
      ...stuck.map((row) => fact('saves_stuck', row)),
      ...halted.map((row) => fact('rollout_halted', row)),
    ],
  };
}

function stuckText({ broker, shards, shard, keys, key, error }: StuckSaves): string {
  const example = key === undefined ? '' : ` (${keys === 1 ? 'the key is' : 'one of the keys is'} ${key})`;
  return (
    `${broker} cannot save ${counted(keys, 'key')} (${error}), so ${shards === 1 ? shard : `${shards} of its shards`} cannot move${example}: ` +
    `fix the cause, because a stop of the worker would lose their changes, or give those up with \`evenkeel shard discard-unsaved ${shard}\``
  );
}

function failingText({ resource, shards, shard, broker }: CauseCount, { assignments }: Rows): string {
  if (shards > 1) return `the handlers of ${shards} shards of ${resource} fail`;
  const on = assignments.get(shard)?.failed?.on ?? [];
  return on.length > 1
    ? `the handler of ${shard} has failed on ${on.join(', ')}, so the fault may be the shard's`
    : `the handler of ${shard} fails on ${broker}`;
}

/** Returns a line for each cause, which names the shard that has waited longest. */
function describeCauses(counts: readonly CauseCount[], state: Advised): string[] {
  const longestFirst = counts.toSorted(compareWaits);
  // Parked shards get a line for each resource, because each was parked for a reason of its own.
  const lineOf = ({ cause, resource }: CauseCount): string => (cause === 'parked' ? resource : cause);
  const lines = [...new Set(longestFirst.map(lineOf))].map((line) => {
    const same = longestFirst.filter((count) => lineOf(count) === line);
    const first = same[0]!;
    const where = [
      first.broker && `on ${first.broker}${maintenanceText(state.brokers.get(first.broker))}`,
      first.forMs !== null && `for ${durationText(first.forMs)}`,
    ].filter(Boolean);
    const resources = [...new Set(same.map(({ resource }) => resource))].sort(compareStrings);
    const among = resources.length > 1 ? ` of ${firstOf(resources)}` : '';
    const subject =
      first.shard +
      (where.length > 0 ? ` (${where.join(', ')})` : '') +
      (countShards(same) > 1 ? `, like ${countShards(same) - 1} more${among}` : '');
    return [subject, causeText(first), ADVICE[first.cause]?.(first, state) ?? []].flat().join(': ');
  });
  return firstLines(lines, MAX_LINES);
}

function factOf(count: CauseCount): ReturnType<typeof fact> {
  return fact(count.cause, count);
}

function countShards(counts: readonly CauseCount[]): number {
  return counts.reduce((all, { shards }) => all + shards, 0);
}
