import type { Clock, Random } from '../clock.ts';
import type { RaftLimits } from '../limits.ts';
import type { StateMachine } from '../state-machine.ts';
import type { RaftStorage } from '../storage.ts';
import type { Transport } from '../transport.ts';
import type { Configuration, MemberId } from '../types.ts';

/** What one member is built from. The node owns the storage, the transport and the state machine from its start on. */
export interface RaftNodeOptions {
  readonly id: MemberId;
  /**
   * The id of the data directory behind `storage`: random, and created with it. A configuration names it, so
   * that a member which lost its data is not taken for the one before.
   */
  readonly directory: string;
  /**
   * The initial members (`newGroup`). Used only if the storage has no configuration. A member that joins later
   * starts without voters; `members` then says where the group is.
   */
  readonly configuration: Configuration;
  /** The node loads it at start and closes it at stop. */
  readonly storage: RaftStorage;
  /** The node binds, starts and stops it. */
  readonly transport: Transport;
  /** Must be empty at start: the node restores the snapshot and replays the log. */
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits?: Partial<RaftLimits>;
}
