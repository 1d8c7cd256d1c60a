import { once } from 'node:events';
import {
  request,
  type Agent,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import { quote } from '../platform/text/printable.ts';
import { HOOK_PATHS, PROGRAM_HOST, type Answer } from './contract.ts';

export type Hook = keyof typeof HOOK_PATHS;

/** Only so much of an answer is kept. */
const MOST_CHARACTERS = 1_000_000;

/** Begins the call of a hook. The caller ends the request. */
export function hookRequest(
  hook: Hook,
  { port, agent }: { readonly port: number; readonly agent: Agent },
  headers: OutgoingHttpHeaders = {},
): ClientRequest {
  return request({
    host: PROGRAM_HOST,
    port,
    agent,
    method: methodOf(hook),
    path: HOOK_PATHS[hook],
    headers,
  });
}

/** Resolves once the request is over, and its connection is free or closed. */
export async function answerOf(sent: ClientRequest): Promise<Answer> {
  const closed = new Promise((resolve) => sent.on('error', () => {}).on('close', resolve));
  const [received] = (await once(sent, 'response')) as [IncomingMessage];
  let text = '';
  for await (const more of received.setEncoding('utf8')) text = `${text}${more}`.slice(0, MOST_CHARACTERS);
  await closed;
  return { status: received.statusCode ?? 0, text, server: received.headers['server']?.toString() };
}

/** Describes a hook's answer for a message. */
export function describeAnswer(hook: Hook, { status, text }: Answer): string {
  const body = text.trim() === '' ? '' : ` ${quote(text.trim().slice(0, 200))}`;
  return `${methodOf(hook)} ${HOOK_PATHS[hook]} has answered ${status}${body}`;
}

function methodOf(hook: Hook): string {
  return hook === 'health' ? 'GET' : 'POST';
}
