import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import { splitShard, type Assignment } from '../../../placement/model/index.ts';
import { BrokerClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { judgeKeys } from './keys.ts';
import { Violation } from './rules.ts';
import type { Subject } from './subject.ts';
import { LEASE_MS, type Trial } from './trial.ts';

/** How much longer than a lease the answers to heartbeats are delayed, ms. */
const BEYOND_LEASE_MS = 250;

/** The two processes of the checked program. The faults are applied to the first, until it shuts down. */
export interface Pair {
  first: Subject;
  readonly second: Subject;
}

interface Step {
  readonly name: string;
  readonly shows: string;
  /** Resolves with a reason if the step was skipped. */
  run(trial: Trial, pair: Pair): Promise<string | void>;
}

/** The steps of `broker check`, in order. After each, the first process serves a shard, until it shuts down. */
export const STEPS: readonly Step[] = [
  { name: 'join', shows: 'two processes register, confirm their shards and serve them', run: join },
  { name: 'keys', shows: 'keys belong to the same shards as in every other client', run: keys },
  { name: 'move', shows: 'a shard is fenced, drained and handed over, in both directions', run: move },
  { name: 'reconnect', shows: 'a process returns after its node has closed the connection', run: reconnect },
  { name: 'lease', shows: 'answers that come after the lease do not renew it', run: delay },
  {
    name: 'pause',
    shows: 'a process that was paused past its lease serves nothing, and joins again',
    run: pause,
  },
  { name: 'restart', shows: 'a process that was killed joins again', run: restart },
  {
    name: 'outage',
    shows: 'a process serves non-exclusive shards while it is cut off, and then gives them up',
    run: outage,
  },
  { name: 'shutdown', shows: 'a process hands its shards over at SIGTERM', run: shutDown },
  { name: 'duplicate', shows: 'a process gives up once another has registered with its id', run: duplicate },
];

async function join(trial: Trial, { first, second }: Pair): Promise<void> {
  await trial.until(() => notJoined(trial, first) ?? notJoined(trial, second));
  const { labels, storeId } = first.witness.registration ?? {};
  if (!hasWorkerLabel(labels)) {
    const durable = Boolean(storeId);
    await trial.create({ name: 'check', shards: 4, durable, replicationFactor: durable ? 2 : 1 });
  }
  await trial.until(() => notServed(trial));
  // Placement is paused, so that from here on only the check moves shards.
  await trial.admin.call('placement.policy.set', { paused: true });
  await give(trial, first);
}

async function keys(_: Trial, { first }: Pair): Promise<string | void> {
  const shards = first.program?.shardsOfKeys ?? null;
  if (shards === null) return 'the program has printed no line "shards-of-keys" (docs/spec/broker-check.md)';
  judgeKeys(first.id, shards);
}

async function move(trial: Trial, { first, second }: Pair): Promise<void> {
  await give(trial, second);
  await give(trial, first);
}

async function reconnect(trial: Trial, { first }: Pair): Promise<void> {
  const { sessions } = first.witness;
  const leaseEndMs = trial.environment.clock.now() + LEASE_MS;
  first.proxy.disconnect();
  await trial.until(() => {
    if (first.witness.sessions === sessions)
      return new Violation('register', first.id, 'did not connect again');
    return first.witness.leaseEndMs > leaseEndMs
      ? null
      : new Violation('heartbeat', first.id, 'sent no more heartbeats');
  });
  await give(trial, first);
}

async function delay(trial: Trial, { first }: Pair): Promise<void> {
  const { proxy } = first;
  const { clock } = trial.environment;
  const silent = new Violation('heartbeat', first.id, 'sent no more heartbeats');
  proxy.heartbeatDelayMs = first.witness.leaseMs + BEYOND_LEASE_MS;
  await trial.until(() => (proxy.delayed.ended > 0 ? null : silent));
  const lateMs = clock.now() + BEYOND_LEASE_MS;
  await trial.until(() => notAnswered(first, lateMs));
  proxy.heartbeatDelayMs = 0;
  // The check waits for all delayed answers, since the next step needs a lease that no late answer can
  // shorten.
  await trial.until(() => (proxy.delayed.ended === proxy.delayed.begun ? null : silent));
  const calmMs = clock.now() + BEYOND_LEASE_MS;
  await trial.until(() => notAnswered(first, calmMs));
  await give(trial, first);
}

async function pause(trial: Trial, { first }: Pair): Promise<void> {
  const release = first.proxy.hold();
  first.program?.signal('SIGSTOP');
  await trial.until(() => notServed(trial, first));
  // The question is put into the paused process's input, so that it must answer before any news from the
  // cluster arrives.
  const askedAtMs = trial.environment.clock.now();
  unawaited(first.ask());
  first.program?.signal('SIGCONT');
  await trial.until(() => notAnswered(first, askedAtMs));
  release();
  await trial.until(() => notJoined(trial, first));
  await give(trial, first);
}

async function restart(trial: Trial, pair: Pair): Promise<void> {
  const killed = pair.first;
  await killed.kill();
  await trial.until(() => notEnded(killed));
  pair.first = await trial.start(killed.id);
  await trial.until(() => notJoined(trial, pair.first));
  await give(trial, pair.first);
}

async function outage(trial: Trial, { first }: Pair): Promise<string | void> {
  const { id, proxy, witness } = first;
  if (!witness.statesNonExclusive) return 'the program does not register with nonExclusive';
  // A program may insist on a lease for some of its resources, so it gets a shard of each.
  const samples = new Map(trial.rows.map(({ shard }) => [splitShard(shard).resource, shard]));
  for (const shard of samples.values()) await give(trial, first, shard);
  for (const { kind, name } of (await trial.admin.call('resource.list')).items)
    await trial.admin.call('resource.alter', { kind, name, exclusive: false });
  await trial.until(() =>
    samples.values().every((shard) => witness.needsNoLease(shard))
      ? null
      : new Violation('watch', id, 'was sent no changed row'),
  );
  const releases = [proxy.hold(), proxy.holdRequests()];
  await trial.until(() => notServed(trial, first));
  const afterLeaseMs = Math.max(trial.environment.clock.now(), witness.leaseEndMs + BEYOND_LEASE_MS);
  const stopped = new Violation('outage', id, 'served no shard once its lease had ended');
  await trial.until(() => notAnswered(first, afterLeaseMs) ?? (first.serving?.size ? null : stopped));
  for (const release of releases) release();
  await trial.until(
    () => stillServing(first, 'after the cluster had told it of a newer owner') ?? notJoined(trial, first),
  );
  await give(trial, first);
}

async function shutDown(trial: Trial, { first }: Pair): Promise<void> {
  await trial.admin.call('placement.policy.set', { paused: false });
  first.mayEnd = true;
  first.program?.signal('SIGTERM');
  await trial.until(() => notEnded(first));
  const { hasSentStopping, stoppedAtMs } = first.witness;
  if (!hasSentStopping) throw new Violation('shutdown', first.id, 'ended without sending stopping');
  if (stoppedAtMs === Infinity)
    throw new Violation('shutdown', first.id, 'ended without sending stopped or leave');
  await trial.until(() => notServed(trial, first));
}

/**
 * Registers under the process's id while it is disconnected, as a second process with a copied configuration
 * would.
 */
async function duplicate(trial: Trial, { second }: Pair): Promise<void> {
  const { id, proxy, witness } = second;
  const { net, clock } = trial.environment;
  const { duplicateRefusals } = witness;
  const release = proxy.holdRequests();
  const twin = new BrokerClient({
    net,
    clock,
    endpoints: [trial.node],
    registration: { id, addresses: {} },
    handlers: {},
  });
  proxy.disconnect();
  twin.start();
  try {
    await trial.until(() =>
      twin.isReady ? null : new Violation('register', 'the check', `could not register as ${id}`),
    );
    second.mayEnd = true;
    release();
    await trial.until(() =>
      witness.duplicateRefusals > duplicateRefusals
        ? null
        : new Violation('register', id, 'did not connect again'),
    );
    const calmMs = clock.now() + LEASE_MS;
    await trial.until(() => {
      if (witness.hasFoughtBack)
        throw new Violation('replaced', id, 'registered again after stale_incarnation');
      return second.program?.end
        ? null
        : (notAnswered(second, calmMs) ?? stillServing(second, 'after its registration was refused'));
    });
  } finally {
    twin.stop();
  }
}

/** Moves a shard, by default the first, to this process, and waits until all shards are served. */
async function give(trial: Trial, { id }: Subject, shard?: string): Promise<void> {
  await trial.until(async () => {
    const row = trial.rows.find((each) => each.shard === (shard ?? each.shard));
    const violation = notServed(trial);
    if (violation !== null || row === undefined || row.leader === id) return violation;
    try {
      await trial.admin.call('move.start', { shard: row.shard, to: id });
      return new Violation('confirm', id, `did not take ${row.shard}`);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      return new Violation('register', id, `could not be given ${row.shard}: ${error.message}`);
    }
  });
}

function notJoined({ environment }: Trial, subject: Subject): Violation | null {
  const { id, witness } = subject;
  if (witness.sessions === 0) return new Violation('register', id, 'did not register');
  if (witness.leaseEndMs === -Infinity)
    return new Violation('heartbeat', id, 'sent no heartbeat that was accepted');
  if (witness.leaseEndMs < environment.clock.now())
    return new Violation('register', id, 'has no lease, and got no new one');
  if (!witness.hasWatch) return new Violation('watch', id, 'did not start a watch');
  return notAnswered(subject, environment.clock.now() - LEASE_MS);
}

function notAnswered({ id, askedAtMs }: Subject, sinceMs: number): Violation | null {
  return askedAtMs >= sinceMs ? null : new Violation('answer', id, 'did not say what it serves');
}

function stillServing({ id, serving }: Subject, when: string): Violation | null {
  const [shard] = serving?.keys() ?? [];
  return shard === undefined ? null : new Violation('outage', id, `kept serving ${shard} ${when}`);
}

function notEnded({ id, program }: Subject): Violation | null {
  return program?.end ? null : new Violation('shutdown', id, 'did not exit');
}

/**
 * Returns why some shard is not served with all its copies in sync, or `null`. A process that is `away` must
 * lead no shard.
 */
function notServed(trial: Trial, away?: Subject): Violation | null {
  if (trial.rows.length === 0) return new Violation('register', 'the cluster', 'could place no shard');
  for (const row of trial.rows) {
    const violation = findProblem(trial, row, away);
    if (violation !== null) return violation;
  }
  return null;
}

function findProblem(trial: Trial, row: Assignment, away?: Subject): Violation | null {
  const { shard, leader, state, epoch, move: moving, inSync, replicas } = row;
  const subject = trial.subjects.get(leader);
  if (subject === undefined || subject === away)
    return new Violation('copy', leader, `still leads ${shard}: no other process could take it`);
  const absent = notJoined(trial, subject);
  if (absent !== null) return absent;
  if (state === 'assigning') return new Violation('confirm', leader, `did not confirm ${shard}`);
  if (state === 'draining') return new Violation('fence', leader, `did not report ${shard} as drained`);
  if (subject.serving?.get(shard) !== epoch)
    return new Violation('active', leader, `does not serve ${shard} at epoch ${epoch}`);
  if (away === undefined && (moving !== null || inSync.length < replicas.length))
    return new Violation('copy', leader, `did not bring the other copy of ${shard} in sync`);
  return null;
}
