import { patched, type Constraints, type Broker, type ClusterFile } from '../../../placement/model/index.ts';

type Roll = (below: number) => number;

/** A mode that no simulation waits out. */
export const MODE = { untilMs: Infinity, reason: '' };

const CONSTRAINTS: readonly (Constraints | null)[] = [
  null,
  null,
  { brokers: { disk: 'ssd' } },
  { notBrokers: { disk: 'ssd' } },
  { notBrokers: { age: 'old' } },
  { zones: ['z0', 'z1'] },
  { brokers: { disk: 'ssd' }, notZones: ['z1'] },
];
const LEADER_ZONES = [null, null, null, null, [], ['z0'], ['z1', 'z0'], ['z3', 'z2', 'z1']];

/** Draws labels, modes, constraints and leader zones again: all of them, or with `oneIn` above 1 only some. */
export function withRules(
  file: ClusterFile,
  roll: Roll,
  { oneIn, modes }: { oneIn: number; modes: readonly string[] },
): ClusterFile {
  const pick = <T>(list: readonly T[]): T => list[roll(1_009) % list.length]!;
  const some = <T>(row: T, draw: (row: T) => T): T => (roll(1_009) % oneIn === 0 ? draw(row) : row);
  const labelled = (row: Broker): Broker => ({
    ...row,
    labels: { disk: pick(['ssd', 'ssd', 'hdd']), age: pick(['old', 'new', 'new', 'new']) },
  });
  const inMode = ({ maintenance: _a, cordon: _b, damping: _c, ...row }: Broker): Broker =>
    modes.length > 0 && roll(5) === 0 ? { ...row, [pick(modes)]: MODE } : row;
  return {
    ...file,
    brokers: file.brokers.map((row) => some(some(row, labelled), inMode)),
    resources: file.resources.map((each) =>
      some(each, (row) => patched(row, { constraints: pick(CONSTRAINTS), leaderZones: pick(LEADER_ZONES) })),
    ),
    policy: some(file.policy, (row) => patched(row, { leaderZones: pick([null, null, null, ['z1']]) })),
  };
}
