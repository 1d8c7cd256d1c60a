import { exactBytesText } from '../../../platform/text/byte-sizes.ts';
import { ascending } from '../../model.ts';
import { brokersText, listed } from '../../words.ts';
import { LISTS, RATES } from './settings.ts';
import type { Rate } from './broker-rates.ts';

export const rateText = (bytes: number): string => `${exactBytesText(bytes)}/s`;

export function brokersOf(rates: readonly Rate[]): number[] {
  return ascending(new Set(rates.map(({ name }) => Number(name))));
}

/** Returns notes that say how the run treats the throttle rates that others have set. */
export function foreignRateNotes(limits: readonly Rate[], throttleBytes: number): string[] {
  const alike = Map.groupBy(limits, ({ owner, bytes, before }) => [owner, bytes, before].join());
  return [...alike.values()].flatMap((rates) => {
    const { owner, bytes, before } = rates[0]!;
    const brokers = brokersText(brokersOf(rates));
    const found = `somebody else has set a replication throttle on ${brokers}`;
    if (owner === 'hidden') return hiddenRateText(rates);
    if (owner === 'other')
      return `another reassignment has set the throttle of ${brokers} to ${rateText(bytes)}, which also applies to the copies of this run that are in flight there`;
    if (bytes < throttleBytes && before === undefined)
      return `the cluster has a default replication throttle of ${rateText(bytes)}. It is lower than --throttle, so it applies`;
    if (bytes < throttleBytes)
      return `${found}. Its ${rateText(bytes)} is lower than --throttle, so it applies. If it is left over, stop with --cancel, and then ${deletionText(rates)}`;
    return Number(before) > bytes
      ? `${found}. The run lowers it from ${rateText(Number(before))}, and puts it back when it no longer copies there`
      : [];
  });
}

/** Says which reassignment owns these rates, and what frees the brokers if it seems abandoned. */
export function takenText(rates: readonly Rate[]): string {
  const partitions = [...new Set(rates.flatMap(({ use }) => use?.partitions ?? []))];
  const brokers = brokersText(brokersOf(rates));
  if (partitions.length > 0)
    return `another reassignment (${listed(partitions)}) owns the throttle of ${brokers}, and two runs never share a broker`;
  const topics = [...new Set(rates.flatMap(({ use }) => use?.topics ?? []))];
  const topic = topics.length === 1 ? topics[0] : 'TOPIC';
  const owner = `another reassignment has its throttle on ${brokers}, in ${listed(topics)}`;
  if (!rates.some(({ use }) => use?.seemsAbandoned)) return `${owner}, and may be between two batches`;
  return (
    `${owner}, but has copied nothing there for minutes. ` +
    'If it is an abandoned run, evenkeel kafka run DIR --cancel with its directory removes the throttle. ' +
    `If it was started by hand, remove the lists with kafka-configs --bootstrap-server HOST:PORT --alter --entity-type topics --entity-name ${topic} --delete-config ${LISTS.join()}. For the rate, ${deletionText(rates)}`
  );
}

/** @param moving The partitions in flight. */
export function turnsText(moving: readonly string[]): string {
  return `a list of throttled replicas is *, so runs cannot tell each other which brokers they use. This one starts once no other reassignment has been in flight for two minutes${moving.length === 0 ? '' : ` (${listed(moving)})`}`;
}

export function hiddenRateText(rates: readonly Rate[]): string {
  return `Kafka hides the value of somebody else's replication throttle on ${brokersText(brokersOf(rates))}, so the run can neither keep to --throttle nor put that rate back: ${deletionText(rates)}`;
}

function deletionText(rates: readonly Rate[]): string {
  const keys = RATES.filter((key) => rates.some((rate) => rate.key === key));
  return `delete it on each, with kafka-configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-name ID --delete-config ${keys.join()}`;
}
