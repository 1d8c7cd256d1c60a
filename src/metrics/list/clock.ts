import { gauge } from '../metric.ts';

export const CLOCK_METRICS = [
  gauge(
    'clock_offset_seconds',
    "How far a member's wall clock is ahead of the time that this node goes by; negative if it is behind",
    ({ node }) =>
      Array.from(node.wallClocks().offsetsMs, ([member, ms]) => [{ member }, ms / 1_000] as const),
    { member: [] },
  ),
  gauge(
    'clock_differs',
    '1 while the wall clock of this node is not within 5 s of those of a majority',
    ({ node }) => Number(node.wallClocks().wrong.includes(node.nodeId)),
  ),
];
