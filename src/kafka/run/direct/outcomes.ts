// The ways in which a request can fail.
import { API, API_ERROR } from 'kafka-ts';
import { fieldOf } from '../../../platform/thrown.ts';
import { CallFailure, Refusal } from '../call-failure.ts';

/** Kafka's own client asks again after these. A broker that is stopping, starting or no longer the controller gives them. */
const PASSING: readonly number[] = [
  API_ERROR.NOT_CONTROLLER,
  API_ERROR.REQUEST_TIMED_OUT,
  API_ERROR.LEADER_NOT_AVAILABLE,
  API_ERROR.NETWORK_EXCEPTION,
  API_ERROR.THROTTLING_QUOTA_EXCEEDED,
];
const REFUSALS: readonly number[] = [
  API_ERROR.CLUSTER_AUTHORIZATION_FAILED,
  API_ERROR.TOPIC_AUTHORIZATION_FAILED,
];
const MAX_MESSAGE_CHARS = 300;

/** A response, or one of its rows. */
export interface Outcome {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** A request has had no response. */
export class NoResponse extends Error {
  /** `login` means that the broker has refused the login or has not proved who it is, and `api` that it lacks the call. */
  readonly stage: 'connection' | 'login' | 'api' | 'request';

  constructor(stage: NoResponse['stage'], reason: string) {
    super(reason);
    this.stage = stage;
  }
}

/** The cluster has not answered, but may well do so in a moment. */
export class Unanswered extends CallFailure {}

/** The cluster does not offer a call. */
export class MissingApi extends Refusal {}

export function errorText({ errorCode, errorMessage }: Outcome): string {
  const name = Object.entries(API_ERROR).find(([, code]) => code === errorCode)?.[0] ?? `error ${errorCode}`;
  return errorMessage ? `${name}: ${errorMessage.slice(0, MAX_MESSAGE_CHARS)}` : name;
}

/** Whether the authorizer may have denied the request or a part of it. For two calls, a denial looks like an empty list. */
export function mayBeDenial(apiKey: number, request: unknown, response: unknown): boolean {
  const isEmpty = (name: string): boolean => fieldOf(fieldOf(response, name), 'length') === 0;
  if (apiKey === API.METADATA.apiKey && fieldOf(request, 'topics') === null) return isEmpty('topics');
  if (apiKey === API.DESCRIBE_LOG_DIRS.apiKey && isEmpty('results')) return true;
  return [response, ...Object.values(response as object).flat()].some((row) =>
    REFUSALS.includes(fieldOf(row, 'errorCode') as number),
  );
}

/** @param right The ACL that the call needs, as in `Alter on the cluster`. */
export function failureOf(call: string, right: string, failed: Outcome): CallFailure {
  const { errorCode } = failed;
  // The message of a controller's refusal is a dump of the request.
  if (REFUSALS.includes(errorCode))
    return new Refusal(
      call,
      `${errorText({ errorCode })}. The user of --command-config needs the ACL for ${right}`,
    );
  return new (PASSING.includes(errorCode) ? Unanswered : CallFailure)(call, errorText(failed));
}

/** @throws CallFailure for the first outcome that is an error */
export function check(call: string, right: string, outcomes: readonly Outcome[]): void {
  const failed = outcomes.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw failureOf(call, right, failed);
}
