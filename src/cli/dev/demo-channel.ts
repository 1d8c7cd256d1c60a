// How a node that `dev` has started passes the console's requests to `dev`, over the channel between the two processes.
import type { ChildProcess } from 'node:child_process';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { messageOf } from '../../platform/thrown.ts';
import type { Demo, DemoRequest } from '../../wire/index.ts';

/**
 * The environment variable that marks a child of `dev`. An IPC channel alone does not show that, since
 * process managers also open one.
 */
export const CHILD_VARIABLE = 'CHILD_OF_EVENKEEL_DEV';

interface Question {
  readonly id: number;
  readonly request: DemoRequest;
}

interface Answer {
  readonly id: number;
  readonly ok: boolean;
  readonly text: string;
}

/** In a node: returns the demo of the `dev` that has started this process, if one has. */
export function demoOfParent(): Demo | undefined {
  if (process.env[CHILD_VARIABLE] === undefined || process.send === undefined) return undefined;
  const waiting = new Map<number, (answer: Answer) => void>();
  let lastId = 0;
  process.on('message', (answer: Answer) => waiting.get(answer.id)?.(answer));
  return async (request) => {
    const id = ++lastId;
    const { ok, text } = await new Promise<Answer>((resolve) => {
      waiting.set(id, resolve);
      process.send?.({ id, request } satisfies Question, (error: Error | null) => {
        if (error !== null) resolve({ id, ok: false, text: 'evenkeel dev has ended' });
      });
    });
    waiting.delete(id);
    if (!ok) throw new EvenkeelError('refused', text);
    return text;
  };
}

/** In `dev`: answers the requests of one child. */
export function serveDemo(child: ChildProcess, demo: Demo): void {
  const answer = async ({ id, request }: Question): Promise<void> => {
    const outcome = await demo(request).then(
      (text) => ({ ok: true, text }),
      (error: unknown) => ({ ok: false, text: messageOf(error) }),
    );
    // A failed send is ignored, since the child may have ended meanwhile.
    child.send({ id, ...outcome } satisfies Answer, () => {});
  };
  child.on('message', (question: Question) => unawaited(answer(question)));
}
