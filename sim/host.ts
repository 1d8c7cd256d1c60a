import { quietLine, type BrokerLine } from './broker-net.ts';
import type { RunningBroker } from './copy-checks.ts';
import { SimDisk } from './disk.ts';
import type { Member } from './kit.ts';
import type { CrashPoint } from './taps.ts';
import type { SimProcess, SimWorld } from './world.ts';

/** A machine with one disk, on which a node or a broker runs. */
export interface Host {
  readonly id: string;
  readonly disk: SimDisk;
  readonly line: BrokerLine;
  lives: number;
  process: SimProcess | null;
  member: Member | null;
  broker: RunningBroker | null;
  /** The process is killed after passing the point `skip` more times. */
  armed: { point: CrashPoint; skip: number; powerCut: boolean; downMs: number } | null;
  /** Chunks of snapshots that it sends have a wrong bit. */
  lies: boolean;
  /** A bit of its disk was flipped, so it may refuse to start. */
  rotten: boolean;
  /** It must stay down. */
  banned: boolean;
}

export function newHost(world: SimWorld, id: string): Host {
  const nothingRuns = { lives: 0, process: null, member: null, broker: null, armed: null };
  const nothingIsWrong = { lies: false, rotten: false, banned: false };
  return { id, disk: new SimDisk(world, id), line: quietLine(), ...nothingRuns, ...nothingIsWrong };
}
