// This file handles the buttons that the console shows under `evenkeel dev`. No other node has this path, and
// it is not part of the API.
import * as z from 'zod';
import { EvenkeelError } from '../../errors.ts';
import { parseStrictJson } from '../../platform/encoding/strict-json.ts';
import { idSchema } from '../rpc/schemas/common.ts';

export const DEMO_PATH = '/demo';

const requestSchema = z.union([
  z.strictObject({ action: z.enum(['describe', 'brokers', 'unbalance']) }),
  z.strictObject({ action: z.enum(['kill', 'start']), broker: idSchema }),
]);

/** What a button asks of `dev`. */
export type DemoRequest = z.output<typeof requestSchema>;

/** Carries out a request, and resolves with a sentence on what happens next, or for `brokers` with the ids of the
 * demo's own brokers, separated by spaces. Rejects with an `EvenkeelError`. */
export type Demo = (request: DemoRequest) => Promise<string>;

/** @throws EvenkeelError `invalid_argument` */
export function parseDemoRequest(body: string): DemoRequest {
  const parsed = requestSchema.safeParse(parseStrictJson(body, 'the body'));
  if (parsed.success) return parsed.data;
  throw new EvenkeelError(
    'invalid_argument',
    'give the action describe, brokers or unbalance, or kill or start with a broker',
  );
}
