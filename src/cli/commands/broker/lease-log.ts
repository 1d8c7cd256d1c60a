import type { Clock } from '../../../platform/clock.ts';
import type { Logger } from '../../../platform/logging/logger.ts';

const CHECK_MS = 100;
/** How long a broker may try to reach its cluster before the log says that it has no lease, ms. */
const PATIENCE_MS = 2_000;

export interface LeaseLog {
  /** Resolves once the broker has a lease, or the log says that it has none. */
  readonly known: Promise<void>;
  stop(): void;
}

/** Logs when a broker cannot serve for lack of a lease, and when it can again. */
export function logLease(
  broker: { readonly hasLease: boolean },
  { clock, endpoints }: { readonly clock: Clock; readonly endpoints: readonly string[] },
  log: Pick<Logger, 'info' | 'warn'>,
): LeaseLog {
  const patientUntil = clock.now() + PATIENCE_MS;
  let had: boolean | null = null;
  const { promise: known, resolve: onKnown } = Promise.withResolvers<void>();
  const check = (): void => {
    timer = clock.setTimeout(check, CHECK_MS);
    const has = broker.hasLease;
    if (has === had || (had === null && !has && clock.now() < patientUntil)) return;
    if (!has)
      log.warn(
        { endpoints },
        'the broker has no lease and serves only streams that are not exclusive: check --endpoints and the quorum',
      );
    else if (had === false) log.info({}, 'the broker has a lease');
    had = has;
    onKnown();
  };
  let timer = clock.setTimeout(check, CHECK_MS);
  return { known, stop: () => clock.clearTimeout(timer) };
}
