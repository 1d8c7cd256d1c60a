import { isSlow, quickestFirst, SLOW, usualBeside } from '../model/broker/standing-out.ts';
import { compareStrings, isServing, type Broker, type WorkerTraffic } from '../model/index.ts';
import { failsNearlyAll } from './failing-requests.ts';
import { resourcesOf } from './services.ts';

/** A failed share stands out if it is `times` the usual one, at least `share`, and at least `failed` requests. */
const FAILING = { times: 5, share: 0.2, failed: 10 };
/** A worker sets the usual failed share only if it has had this many requests. */
const LEAST_REQUESTS = 20;

/** A worker that is far slower than its peers, or fails far more. Each pair of figures is present if it stands out. */
export interface Outlier {
  readonly broker: string;
  readonly time?: { readonly typicalMs: number; readonly usualMs: number };
  readonly failures?: { readonly requests: number; readonly failed: number; readonly usualShare: number };
}

/** Compares each worker with those that serve the same resources. Failures of nearly all requests have a check of their own. */
export function findOutliers(
  brokers: ReadonlyMap<string, Broker>,
  traffic: readonly WorkerTraffic[],
): Outlier[] {
  const running = traffic.filter(({ broker }) => isServing(brokers.get(broker)));
  const fleets = Map.groupBy(running, ({ broker }) => resourcesOf(brokers.get(broker)).toSorted().join());
  return [...fleets.values()].flatMap(outliersAmong).sort((a, b) => compareStrings(a.broker, b.broker));
}

function outliersAmong(peers: readonly WorkerTraffic[]): Outlier[] {
  const times = peers
    .flatMap(({ time }) => (time && time.count >= SLOW.count ? time : []))
    .sort(quickestFirst);
  const busy = peers
    .filter(({ requests }) => requests >= LEAST_REQUESTS)
    .sort((a, b) => shareOf(a) - shareOf(b));
  return peers.flatMap((own): Outlier[] => {
    const { broker, requests, failed, time } = own;
    const usualMs = time && time.count >= SLOW.count ? usualBeside(times, time)?.typicalMs : undefined;
    const usual = failed >= FAILING.failed ? usualBeside(busy, own) : undefined;
    const fails =
      usual !== undefined &&
      !failsNearlyAll(own) &&
      shareOf(own) >= Math.max(FAILING.share, FAILING.times * shareOf(usual));
    const found = {
      ...(time &&
        isSlow(time.typicalMs, usualMs) && { time: { typicalMs: time.typicalMs, usualMs: usualMs! } }),
      ...(fails && { failures: { requests, failed, usualShare: shareOf(usual) } }),
    };
    return (found.time ?? found.failures) ? [{ broker, ...found }] : [];
  });
}

function shareOf({ requests, failed }: WorkerTraffic): number {
  return failed / requests;
}
