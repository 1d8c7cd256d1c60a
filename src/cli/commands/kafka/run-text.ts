import {
  brokersText,
  type Note,
  type RatesInForce,
  type RunEvent,
  type RunResult,
  type Step,
  type Steps,
} from '../../../kafka/index.ts';
import { bytesText, exactBytesText } from '../../../platform/text/byte-sizes.ts';
import { counted } from '../../../platform/text/counted.ts';
import { durationText } from '../../../views/duration.ts';
import { noteLines } from './inputs.ts';

export function eventText(event: RunEvent, plan: Steps): string {
  if (event.type === 'note') return event.text;
  const name = stepText(event.step, plan);
  if (event.type === 'step') {
    const { isRejoined, partitions, repairs, rates } = event;
    const unthrottled =
      repairs > 0 ? 'no throttle, since they lack a replica (see --throttle-repairs)' : 'nothing to copy';
    const except =
      repairs > 0 ? `, except for ${repairs} that ${repairs === 1 ? 'lacks' : 'lack'} a replica` : '';
    const without = event.isUnthrottled === true ? 'no throttle' : unthrottled;
    const speed = rates.length === 0 ? without : `throttle ${ratesText(rates)}${except}`;
    return `${name}: ${isRejoined ? 'rejoining' : 'starting'} ${counted(partitions, 'partition')}, ${speed}`;
  }
  const { step, arrived, bytes, leftMs } = event;
  return [
    `${name}: ${arrived} of ${step.moves.length} arrived`,
    ...(bytes === null ? [] : [`of the whole plan ${bytesText(bytes.copied)} of ${bytesText(bytes.total)}`]),
    ...(leftMs === null ? [] : [`about ${durationText(leftMs)} left`]),
  ].join(', ');
}

function ratesText(rates: RatesInForce): string {
  const rateText = ({ bytes }: RatesInForce[number]): string =>
    bytes === null ? 'unknown' : `${exactBytesText(bytes)}/s`;
  const lower = rates.slice(0, -1).map((rate) => `${rateText(rate)} on ${brokersText(rate.brokers)}`);
  const usual = rateText(rates.at(-1)!);
  return lower.length === 0 ? usual : `${lower.join(', ')}, and ${usual} on the others`;
}

function stepText({ name }: Step, { steps }: Steps): string {
  return `step ${name} of ${steps.filter(({ kind }) => kind !== 'election').length}`;
}

export function resultText(
  { moved, alreadyDone, skipped, emptied, demoted, notes }: RunResult,
  { step, rollback }: { readonly step?: string | undefined; readonly rollback?: boolean },
): string {
  const counts = [
    `${counted(moved, 'partition')} moved`,
    ...(alreadyDone === 0 ? [] : [`${alreadyDone} in place already`]),
    ...(skipped === 0 ? [] : [`${skipped} skipped`]),
  ];
  return [
    ...noteLines(notes),
    ...emptied.map((id) => `broker ${id} has no replica left in any topic`),
    ...demoted.map((id) => `broker ${id} leads no partition`),
    ...(step === undefined ? [] : [`only step ${step} was run`]),
    ...(rollback === true && step === undefined && skipped === 0 ? ['the plan is rolled back'] : []),
    `done: ${counts.join(', ')}`,
  ].join('\n');
}

export function cancelText(result: { cancelled: readonly string[]; notes: readonly Note[] }): string {
  const { length } = result.cancelled;
  const verdict =
    length === 0 ? 'no partition of this plan is in flight' : `cancelled ${counted(length, 'partition')}`;
  const throttle = result.notes.some(({ code }) => code === 'throttle_left')
    ? []
    : ['no throttle of this plan is left'];
  return [
    ...noteLines(result.notes),
    ...throttle,
    'finished batches stay; --rollback without --cancel undoes them',
    verdict,
  ].join('\n');
}
