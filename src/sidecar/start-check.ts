// Waits for the program, and refuses one that could not keep the contract.
import { networkInterfaces } from 'node:os';
import { EvenkeelError } from '../errors.ts';
import type { Clock } from '../platform/clock.ts';
import { tryListening } from '../platform/net/free-port.ts';
import { sleep, within } from '../platform/waits.ts';
import { Connection } from './connections.ts';
import { HOOK_PATHS, PROGRAM_HOST, readHealth, type Answer, type Health } from './contract.ts';
import { answerOf, describeAnswer, hookRequest } from './hook-call.ts';

const ONE_PROCESS =
  'One process must get all hooks and requests: use threads, as in gunicorn --workers 1 --threads 8, and run more sidecars';
export const NEEDS_HOOKS =
  'Without its three hooks, a program would keep stale state (docs/guides/sidecar.md)';

const RETRY_MS = 50;
/** Several connections at once reach several processes, if there are any. Those start one after the other, hence the rounds. */
const SURVEY = { rounds: 4, connections: 4, pauseMs: 100 };

/** What the program has shown of itself. */
export interface Greeting {
  readonly health: Health;
  readonly leavesBodies: boolean;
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
    const wanted = 'it must answer 200 with JSON such as {"pid": 7, "started": 1767225600.25}';
    throw invalid(`${describeAnswer('health', answer)}, but ${wanted}. ${NEEDS_HOOKS}`);
  }
  await refuseExposed(port);
  await inTime(refuseSeveral(port, clock, health));
  return { health, leavesBodies: await inTime(leavesBodies(port)) };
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

/**
 * Whether the server takes a body that its route has not read for the next request, as Python's `http.server` does. A caller
 * could then write a hook into a body.
 */
async function leavesBodies(port: number): Promise<boolean> {
  const to = { port, agent: new Connection(port) };
  const body = 'this line tests whether the server skips an unread body\r\n\r\n';
  try {
    await answerOf(hookRequest('health', to, { 'content-length': body.length }).end(body));
    return readHealth(await answerOf(hookRequest('health', to).end())) === null;
  } catch {
    return true;
  } finally {
    to.agent.destroy();
  }
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
