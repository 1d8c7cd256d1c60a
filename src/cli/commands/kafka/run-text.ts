import type { Note, RunEvent, RunResult, Step, Steps } from '../../../kafka/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { counted } from '../../../platform/text/counted.ts';
import { durationText } from '../../../views/duration.ts';
import { noteLines } from './inputs.ts';

export function eventText(event: RunEvent, plan: Steps): string {
  if (event.type === 'note') return event.text;
  const name = stepText(event.step, plan);
  if (event.type === 'step') {
    const { isRejoined, partitions, throttleBytes, step } = event;
    const unthrottled =
      step.kind === 'restore' ? 'no throttle, since they lack a replica' : 'nothing to copy';
    const speed = throttleBytes === null ? unthrottled : `throttle ${bytesText(throttleBytes)}/s`;
    return `${name}: ${isRejoined ? 'rejoining' : 'starting'} ${counted(partitions, 'partition')}, ${speed}`;
  }
  const { step, arrived, bytes, leftMs } = event;
  return [
    `${name}: ${arrived} of ${step.moves.length} arrived`,
    ...(bytes === null ? [] : [`in all ${bytesText(bytes.copied)} of ${bytesText(bytes.total)}`]),
    ...(leftMs === null ? [] : [`about ${durationText(leftMs)} left`]),
  ].join(', ');
}

function stepText({ name }: Step, { steps }: Steps): string {
  return `step ${name} of ${steps.filter(({ kind }) => kind !== 'election').length}`;
}

export function resultText({ moved, alreadyDone, skipped, emptied, demoted, notes }: RunResult): string {
  const counts = [
    `${counted(moved, 'partition')} moved`,
    ...(alreadyDone === 0 ? [] : [`${alreadyDone} in place already`]),
    ...(skipped === 0 ? [] : [`${skipped} skipped`]),
  ];
  return [
    ...noteLines(notes),
    ...emptied.map((id) => `broker ${id} has no replica left in any topic`),
    ...demoted.map((id) => `broker ${id} leads no partition`),
    `done: ${counts.join(', ')}`,
  ].join('\n');
}

export function cancelText(result: { cancelled: readonly string[]; notes: readonly Note[] }): string {
  const { length } = result.cancelled;
  const verdict =
    length === 0 ? 'no partition of this plan is in flight' : `cancelled ${counted(length, 'partition')}`;
  return [...noteLines(result.notes), verdict].join('\n');
}
