// Learns that a route of Fastify has returned without an answer. Fastify skips the answer to a caller who has
// left, so the response never ends. Its diagnostics channel is the only evidence that the work is over.
import { subscribe } from 'node:diagnostics_channel';
import type { ServerResponse } from 'node:http';

/** What Fastify publishes for a route. */
interface Published {
  readonly reply: Record<'send' | 'then', (...args: unknown[]) => unknown> & { readonly raw: ServerResponse };
}

/** A route is `answering` once it has begun its reply, or waits for other code to send it. */
const routes = new WeakMap<ServerResponse, 'running' | 'answering' | 'returned'>();
let isSubscribed = false;

/** Call this before the request reaches the framework. Fastify publishes nothing until somebody subscribes. */
export function watchRoute(response: ServerResponse): void {
  routes.set(response, 'running');
  if (isSubscribed) return;
  isSubscribed = true;
  subscribe('tracing:fastify.request.handler:start', (message) => noteAnswers(message as Published));
  subscribe('tracing:fastify.request.handler:asyncEnd', (message) => {
    const { raw } = (message as Published).reply;
    // A route that has begun the raw response ends it itself, perhaps long after its return.
    if (routes.get(raw) === 'running' && !raw.headersSent) routes.set(raw, 'returned');
  });
}

export function hasReturned(response: ServerResponse): boolean {
  return routes.get(response) === 'returned';
}

/** After `send` the hooks still run, and after `return reply` the work goes on elsewhere. Both end the response later. */
function noteAnswers({ reply }: Published): void {
  const { raw } = reply;
  if (!routes.has(raw)) return;
  for (const name of ['send', 'then'] as const) reply[name] = asAnswer(raw, reply[name].bind(reply));
  // Once the caller has left, `write` no longer sets `headersSent`, so only the call shows that an answer has begun.
  raw.write = asAnswer(raw, raw.write.bind(raw)) as ServerResponse['write'];
}

/** Wraps a method whose call means that the route is answering. */
function asAnswer<Args extends unknown[], Result>(
  response: ServerResponse,
  method: (...args: Args) => Result,
): (...args: Args) => Result {
  return (...args) => (routes.set(response, 'answering'), method(...args));
}
