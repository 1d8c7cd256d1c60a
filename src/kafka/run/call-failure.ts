import { EvenkeelError } from '../../errors.ts';

export const UNREACHABLE =
  'Check --bootstrap-server, which may list several brokers, and whether the port needs TLS or SASL settings in --command-config';
export const BROKER_SILENT = 'Probably a broker has just died, or cannot be reached from this machine';
export const NO_TOPIC =
  'it lists no topic. Either the cluster has none, or the user of --command-config lacks the ACL for Describe on the topics';
/** A note names a call that has had no answer for this long. A tool needs a few seconds just to start. */
export const SLOW_MS = 15_000;

/** A call to Kafka has failed, or has had an unexpected answer. Another try may succeed. */
export class CallFailure extends EvenkeelError {
  constructor(call: string, reason: string) {
    super('unavailable', `${call} failed: ${reason.replace(/\.$/, '')}`);
  }
}

/** Kafka has refused the login, a setting, or a call that the user may not make or the cluster lacks, so another try would fail too. */
export class Refusal extends CallFailure {}

/** For `catch`: turns the failure of a call into `null`. */
export function unlessCallFailure(error: unknown): null {
  if (error instanceof CallFailure) return null;
  throw error;
}

/** For `catch`: turns the failure of a call into a result. */
export function returnCallFailure(error: unknown): CallFailure {
  if (error instanceof CallFailure) return error;
  throw error;
}
