import { gauge } from '../metric.ts';

export const CPU_METRICS = [
  gauge(
    'cpu_late_ratio',
    'Part of the last ten seconds in which timers ran at least 50 ms late',
    ({ cpu }) => cpu.status.latePart,
  ),
  gauge(
    'cpu_short',
    '1 while this node lacks CPU. A Raft leader then slows placement and failovers down',
    ({ cpu }) => Number(cpu.status.isShort),
  ),
];
