// Waits for the program, and refuses one that could not keep the contract.
import { networkInterfaces } from 'node:os';
import { EvenkeelError } from '../errors.ts';
import type { Clock } from '../platform/clock.ts';
import { tryListening } from '../platform/net/free-port.ts';
import { sleep, within } from '../platform/waits.ts';
import { Connection } from './connection.ts';
import { CONTRACT, HOOK_PATHS, PROGRAM_HOST, readHealth, type Answer, type Health } from './contract.ts';
import { findReuse, type Reuse } from './reuse.ts';
import { answerOf, describeAnswer, hookRequest } from './hook-call.ts';

const ONE_PROCESS =
  'One process must get all hooks and requests: use threads, as in gunicorn --workers 1 --threads 8, and run more sidecars';
export const NEEDS_HOOKS =
  'Without its three hooks, a program would keep stale state (docs/guides/sidecar.md)';
const NEEDS_CONTRACT =
  `but it must state "contract": ${CONTRACT}. Under that contract, the hook close only frees a shard, and gets no header ` +
  'Evenkeel-Save. Make sure that the program stores each change before it answers, and then add that key (docs/guides/sidecar.md)';

const RETRY_MS = 50;
/** Several connections at once reach several processes, if there are any. Those start one after the other, hence the rounds. */
const SURVEY = { rounds: 4, connections: 4, pauseMs: 100 };

/** What the program has shown of itself. */
export interface Greeting {
  readonly health: Health;
  readonly reuse: Reuse;
}

/** @throws {EvenkeelError} `deadline_exceeded` or `invalid_argument` */
export async function greet(port: number, clock: Clock, startMs: number): Promise<Greeting> {
  let problem = `nothing listens on ${PROGRAM_HOST}:${port}, which is the program's $PORT`;
  const endMs = clock.now() + startMs;
  const late = (): Promise<never> => {
    const message = `the program has not started within ${startMs / 1_000} s (--start-timeout): ${problem}`;
    return Promise.reject(new EvenkeelError('deadline_exceeded', message));
  };
  const inTime = <T>(work: Promise<T>): Promise<T> => within(clock, endMs - clock.now(), work, late);
  let answer: Answer | null;
  for (; ; await inTime(sleep(clock, RETRY_MS))) {
    const asked = askHealth(port, () => (problem = `GET ${HOOK_PATHS.health} gets no answer`));
    answer = await inTime(asked);
    // A server may listen before its application is ready. 501 is the answer to a method that it lacks.
    if (answer !== null && (answer.status < 500 || answer.status === 501)) break;
    if (answer !== null) problem = describeAnswer('health', answer);
  }
  const health = readHealth(answer);
  if (health === null) {
    const wanted = `it must answer 200 with JSON such as {"contract": ${CONTRACT}, "pid": 7, "started": 1767225600.25}`;
    throw invalid(`${describeAnswer('health', answer)}, but ${wanted}. ${NEEDS_HOOKS}`);
  }
  if (health.contract !== CONTRACT) throw invalid(`${describeAnswer('health', answer)}, ${NEEDS_CONTRACT}`);
  await refuseExposed(port);
  await inTime(refuseSeveral(port, clock, health));
  return { health, reuse: await inTime(findReuse(port, clock, answer)) };
}

async function askHealth(port: number, onConnect = (): unknown => null): Promise<Answer | null> {
  const request = hookRequest('health', { port, agent: new Connection(port) }, { connection: 'close' });
  request.on('socket', (socket) => socket.once('connect', onConnect));
  return answerOf(request.end()).catch(() => null);
}

async function refuseExposed(port: number): Promise<void> {
  const outer = Object.values(networkInterfaces())
    .flat()
    .find((each) => each?.internal === false && each.family === 'IPv4');
  if (outer === undefined || (await tryListening(outer.address, port)) !== 'EADDRINUSE') return;
  throw invalid(
    `the program also listens on ${outer.address}:${port}, where anybody could call its hooks: let it listen only on ${PROGRAM_HOST}`,
  );
}

async function refuseSeveral(port: number, clock: Clock, first: Health): Promise<void> {
  for (let round = 0; round < SURVEY.rounds; round++) {
    if (round > 0) await sleep(clock, SURVEY.pauseMs);
    const answers = await Promise.all(Array.from({ length: SURVEY.connections }, () => askHealth(port)));
    for (const other of answers.flatMap((answer) => (answer && readHealth(answer)) ?? [])) {
      if (other.pid !== first.pid)
        throw invalid(
          `several processes answer on the program's port (${first.pid}, ${other.pid}). ${ONE_PROCESS}`,
        );
      if (other.process !== first.process)
        throw invalid(
          `"started" changes in the answers to GET ${HOOK_PATHS.health}: read the time once, at the start`,
        );
    }
  }
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
