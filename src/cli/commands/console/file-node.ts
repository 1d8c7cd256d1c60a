import { MAX_STATE_BYTES } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import {
  Activity,
  NO_CLOCKS,
  type ClockStatus,
  type AnswerOf,
  type ControlNode,
  type LeaderServices,
  type LeaderStatus,
  type ParamsOf,
  type RaftStatusView,
  type Services,
} from '../../../node/index.ts';
import type { StateView } from '../../../state/index.ts';
import { ChangeRing } from '../../../watch/index.ts';

const TERM = 1;

/** A node whose state is a cluster file. It is its own leader, has no members, and its time stands still. */
export class FileNode implements ControlNode {
  readonly nodeId = 'file';
  readonly clusterId = 'file';
  readonly file: string;
  readonly state: StateView;
  readonly feed = new ChangeRing();
  readonly activity = new Activity();
  readonly maxStateBytes = MAX_STATE_BYTES;
  readonly #services: Partial<Services> = {};

  constructor(file: string, state: StateView) {
    this.file = file;
    this.state = state;
    this.feed.reset(state.revision);
  }

  leadership(): LeaderStatus {
    return { term: TERM, leaderId: this.nodeId, established: true };
  }

  onLeadership(): () => void {
    return () => {};
  }

  async propose(): Promise<never> {
    throw new EvenkeelError('refused', `${this.file} is only shown: nothing can be changed`);
  }

  async readBarrier(): Promise<void> {}

  async confirmLeadership(): Promise<void> {}

  async askLeader<K extends keyof LeaderServices>(service: K, params: ParamsOf<K>): Promise<AnswerOf<K>> {
    const run = this.#services[service] as ((params: ParamsOf<K>) => Promise<AnswerOf<K>>) | undefined;
    if (run === undefined) throw new EvenkeelError('refused', `${service} needs a running cluster`);
    return run(params);
  }

  async askMember(member: string): Promise<never> {
    throw new EvenkeelError('not_found', `there is no member ${member}: a cluster file has no nodes`);
  }

  serve<K extends keyof Services>(service: K, run: Services[K]): void {
    this.#services[service] = run;
  }

  wallClocks(): ClockStatus {
    return NO_CLOCKS;
  }

  clusterTimeMs(): number {
    return this.state.timeMs;
  }

  raftStatus(): RaftStatusView {
    const { appliedIndex } = this.state;
    return {
      role: 'leader',
      term: TERM,
      leaderId: this.nodeId,
      commitIndex: appliedIndex,
      appliedIndex,
      lastIndex: appliedIndex,
      members: [],
      applicants: [],
      ready: true,
    };
  }
}
