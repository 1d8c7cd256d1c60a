import { bytesText } from '../../platform/text/byte-sizes.ts';
import { ascending, groupBy } from '../model.ts';
import { brokersText } from '../words.ts';
import { RATES } from './settings.ts';
import type { Rate } from './broker-rates.ts';

export const rateText = (bytes: number): string => `${bytesText(bytes)}/s`;

export function brokersOf(rates: readonly Rate[]): number[] {
  return ascending(new Set(rates.map(({ name }) => Number(name))));
}

/** Returns notes that say how the run treats the throttle rates that others have set. */
export function foreignRateNotes(limits: readonly Rate[]): string[] {
  return [
    ...groupBy(limits, ({ source, bytes, before, overrules }) =>
      [source, bytes, before, overrules].join(),
    ).values(),
  ].flatMap((rates) => {
    const { source, bytes, before, overrules } = rates[0]!;
    const found = `somebody else has set a replication throttle on ${brokersText(brokersOf(rates))}`;
    if (source === 'hidden') return hiddenRateText(rates);
    if (source === 'shared')
      return `another reassignment copies under the throttle of ${rateText(bytes)} on ${brokersText(brokersOf(rates))}, so the run raises it only once that has ended`;
    if (overrules !== undefined)
      return `Kafka cannot tell whose the throttle of ${rateText(overrules)} on ${brokersText(brokersOf(rates))} is, so --throttle wins, and the run raises it to ${rateText(bytes)}. Another run that wants less will lower it again`;
    if (source === 'unclear')
      return `${found}. Its ${rateText(bytes)} applies, but may be left from another reassignment. To raise it, interrupt the run and resume it with --throttle`;
    if (source === 'default')
      return `the cluster has a default replication throttle of ${rateText(bytes)}. It is lower than --throttle, so it applies`;
    if (source === 'broker')
      return `${found}. Its ${rateText(bytes)} is lower than --throttle, so it applies. If it is left over, stop with --cancel, and then ${deletionText(rates)}`;
    return Number(before) > bytes
      ? `${found}. The run lowers it from ${rateText(Number(before))}, and puts it back at its end`
      : [];
  });
}

export function hiddenRateText(rates: readonly Rate[]): string {
  return `Kafka hides the value of somebody else's replication throttle on ${brokersText(brokersOf(rates))}, so the run can neither keep to --throttle nor put that rate back: ${deletionText(rates)}`;
}

function deletionText(rates: readonly Rate[]): string {
  const keys = RATES.filter((key) => rates.some((rate) => rate.key === key));
  return `delete it on each, with kafka-configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-name ID --delete-config ${keys.join()}`;
}
