import { compareStrings, hasFailingHandlers } from '../../placement/model/index.ts';
import { failingReleases, failsNearlyAll, releasesThatCannotLoad } from '../../placement/service/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { SERVICE_ADDRESS } from '../protocol/index.ts';
import { serviceReleaseText } from '../views/deploys.ts';
import { fact, type Fact } from './facts.ts';
import { keyLoadLines } from './key-loads.ts';
import type { Observed } from './service.ts';
import type { Finding } from './check.ts';

/** Fails while an owner is unreachable, a worker or release fails nearly all of its requests, or keys cannot be loaded. */
export function requestChecks({ state, observed }: Observed): Finding[] {
  const traffic = observed?.traffic ?? [];
  const backsOff = (id: string): boolean =>
    state.brokers.has(id) && hasFailingHandlers(state.brokers.get(id)!);
  const unreachable = traffic
    .filter(
      ({ broker, isUnreachable, wasNeverReached }) => isUnreachable || (wasNeverReached && backsOff(broker)),
    )
    .map(({ broker }) => broker)
    .sort(compareStrings);
  const releases = failingReleases(state.brokers.values(), traffic);
  const failing = releases.filter(({ failsRequests }) => failsRequests);
  const byKeyLoads = new Set(
    releasesThatCannotLoad(observed?.keyLoads ?? [], state.brokers).map(serviceReleaseText),
  );
  const halted = releases.filter((each) => each.isHalted && !byKeyLoads.has(serviceReleaseText(each)));
  const sick = traffic.filter(failsNearlyAll).sort((a, b) => compareStrings(a.broker, b.broker));
  const keyLoads = keyLoadLines({ state, observed });
  const places = [...failing.map(serviceReleaseText), ...sick.map(({ broker }) => `worker ${broker}`)];
  const lines = [
    ...keyLoads.map(({ text }) => text),
    unreachable.length > 0 &&
      `no other worker can reach ${firstOf(unreachable)}: check the address of each, and the network`,
    places.length > 0 && `nearly all requests fail on ${firstOf(places)}: read the workers' logs`,
    halted.length > 0 &&
      `the rollout of ${firstOf(halted.map(serviceReleaseText))} is halted: roll back, or deploy a fix`,
  ].filter(Boolean);
  const facts = [
    ...halted.map((row) => fact('rollout_halted', row)),
    ...failing.map((row) => fact('requests_fail', row)),
    ...sick.map((row) => fact('worker_requests_fail', row)),
    ...unreachable.map((broker) =>
      fact('owner_unreachable', {
        broker,
        address: state.brokers.get(broker)?.addresses[SERVICE_ADDRESS] ?? null,
      }),
    ),
  ];
  const ok = facts.length === 0 && keyLoads.every(({ isNote }) => isNote);
  const allFacts = [...facts, ...keyLoads.flatMap((line) => line.facts)];
  return allFacts.length === 0 ? [] : [{ name: 'requests', ok, detail: lines.join('; '), facts: allFacts }];
}

/** Keeps the check `deploy` from calling a halted deploy under way if the halt has damped nobody, as with a `dampForMs` of 0. */
export function withHalts(checks: readonly Finding[]): Finding[] {
  const facts = checks.flatMap((check) => check.facts ?? []);
  const halted = facts.filter(({ code }) => code === 'rollout_halted');
  const isHalted = ({ fields }: Fact): boolean =>
    halted.some((halt) => ['resource', 'release'].every((name) => halt.fields[name] === fields[name]));
  return checks.map((check) =>
    check.name === 'deploy' && check.facts?.some(isHalted) === true
      ? { ...check, title: 'A deploy is halted', level: 'risk' }
      : check,
  );
}
