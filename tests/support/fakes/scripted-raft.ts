import { FLOOR_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import type {
  ConfigurationChange,
  ProgressStatus,
  RaftNode,
  RaftState,
  RaftStatus,
} from '../../../raft/index.ts';
import { nextConfiguration } from '../../../raft/core/configuration.ts';
import type { Applicant, ControlNode } from '../../../src/node/index.ts';
import { groupOf } from '../../raft/support/core-cluster.ts';
import { VirtualClock } from './virtual-clock.ts';
import { SILENT_LOGGER, type Logger } from '../../../src/platform/logging/logger.ts';
import type { Command, ProposeOptions } from '../../../src/command/index.ts';

export function peerOf(change: Partial<ProgressStatus> = {}): ProgressStatus {
  return {
    state: 'replicate',
    match: 9,
    next: 10,
    inflightMessages: 0,
    inflightBytes: 0,
    active: true,
    lost: false,
    ...change,
  };
}

/** A logger that adds the level and the message of each line to `lines`. */
export function levelsInto(lines: string[]): Logger {
  const note = (level: string) => (_: object, message: string) => void lines.push(`${level}: ${message}`);
  return { ...SILENT_LOGGER, info: note('info'), warn: note('warn'), error: note('error') };
}

/** Member a, the leader of a, b and c, without a log or peers: the test says what Raft reports and how requests end. */
export class ScriptedLeader {
  readonly clock = new VirtualClock();
  readonly logged: string[] = [];
  readonly logger = levelsInto(this.logged);
  readonly status: { -readonly [K in keyof RaftState | 'id' | 'configuration' | 'progress']: RaftStatus[K] } =
    {
      ...{ id: 'a', role: 'leader', term: 3, leaderId: 'a', noopApplied: true },
      ...{ configuration: groupOf(['a', 'b', 'c']), progress: { b: peerOf(), c: peerOf() } },
    };
  readonly policy = { rejoinLost: 'manual' };
  readonly state = { policy: this.policy, clusterVersion: FLOOR_CLUSTER_VERSION };
  readonly waiting: Applicant[] = [];
  readonly admitted: string[] = [];
  /** What Raft was asked for, with the ms until the deadline. */
  readonly asked: [what: unknown, ms: number][] = [];
  readonly proposed: [Command, ProposeOptions][] = [];
  readonly #services = new Map<string, (params: unknown) => Promise<unknown>>();

  onTransfer = (to: string): void =>
    void Object.assign(this.status, { role: 'follower', leaderId: to, term: 4 });
  onChange = (): void => {};
  onBarrier = (): void => {};

  readonly raft = {
    state: this.status,
    status: () => ({ ...this.status }),
    readBarrier: async () => this.onBarrier(),
    transferLeadership: async (to: string, deadlineMs: number) => {
      this.asked.push([to, deadlineMs - this.clock.now()]);
      this.onTransfer(to);
    },
    changeConfiguration: async (changes: ConfigurationChange[], deadlineMs: number) => {
      this.asked.push([changes[0], deadlineMs - this.clock.now()]);
      this.onChange();
      return nextConfiguration(this.status.configuration, changes);
    },
  } as unknown as RaftNode;

  readonly node = {
    nodeId: 'a',
    state: this.state,
    leadership: () => this.status,
    propose: async (command: Command, options: ProposeOptions) => void this.proposed.push([command, options]),
    serve: (name: string, run: (params: unknown) => Promise<unknown>) => void this.#services.set(name, run),
  } as unknown as ControlNode;

  readonly applicants = (): Applicant[] => this.waiting;
  readonly runsAt = (): null => null;
  readonly newcomers = (): string[] => this.admitted;

  call(service: string, params: unknown): Promise<unknown> {
    return this.#services.get(service)?.(params) ?? Promise.reject(new Error(`${service} is not served`));
  }
}
