import type { Batchable, Command, Proposed } from '../../command/index.ts';
import type { Change } from '../../state/index.ts';
import type { Leases } from '../leases/leases.ts';
import { LinkBook } from '../links/link-book.ts';
import { LoadRecorder } from '../load/recorder.ts';
import type { ControlOptions } from '../options.ts';
import type { PassesOptions } from '../passes/runner.ts';
import { CopyMarks } from './copy-marks.ts';
import { CopyStates } from './copy-states.ts';
import { CutOvers } from './cut-over.ts';
import { FollowerWaitBook } from './follower-wait-book.ts';
import { FreeSpace } from './free-space.ts';
import { OwnerReports } from './owner-reports.ts';
import { OwnersWork } from './owners-work.ts';
import { Recovery } from './recovery.ts';
import { OffsetBook } from './offset-book.ts';
import { UnsavedShards } from './unsaved-shards.ts';
import { Vitals } from './vitals.ts';

interface Term {
  readonly leases: Leases;
  readonly passes: { wake(): void };
  propose(command: Command): Promise<Proposed>;
  proposeShared(command: Batchable): Promise<Proposed>;
}

/** Everything that brokers have reported to the Raft leader in one term. */
export class TermReports {
  readonly shards: OffsetBook;
  readonly copies: CopyStates;
  readonly marks: CopyMarks;
  readonly owners = new OwnerReports();
  readonly freeSpace = new FreeSpace();
  readonly vitals = new Vitals();
  readonly links: LinkBook;
  readonly waits: FollowerWaitBook;
  readonly unsaved: UnsavedShards;
  readonly loads: LoadRecorder;
  readonly recovery: Recovery;
  readonly work = new OwnersWork();
  /** Writes quick cut-overs. It is `null` in a dry run, which takes no step of a move. */
  readonly cutOvers: CutOvers | null;

  constructor(term: Term, options: ControlOptions, writing: PassesOptions) {
    this.copies = new CopyStates(options.node.state);
    this.marks = new CopyMarks(options.node.state, (command) => term.propose(command));
    this.shards = new OffsetBook(writing.nowMs(), (row) => this.copies.progressAtMs(row));
    this.links = new LinkBook(options.node.state, term.leases.liveness, writing.nowMs);
    this.unsaved = new UnsavedShards(options.node.state, () => term.passes.wake());
    this.waits = new FollowerWaitBook(options.node.state);
    this.recovery = new Recovery(options.node.state);
    this.loads = new LoadRecorder({
      ...options,
      propose: (command) => term.propose(command),
      onWritten: () => term.passes.wake(),
    });
    this.cutOvers =
      options.isDryRun === true
        ? null
        : new CutOvers({
            ...writing,
            liveness: term.leases.liveness,
            reports: this.shards,
            propose: (command) => term.proposeShared(command),
          });
  }

  note(change: Change): void {
    if (change.kind === 'assignment') {
      this.shards.catchUps.changed(change.assignment);
      this.marks.changed(change.assignment);
      if (change.assignment.move === null) this.copies.forgetMove(change.assignment.shard);
      this.freeSpace.changed(change.assignment, change.previous);
    } else if (change.kind === 'removed') {
      this.shards.forget(change.shard, change.renamedTo);
      this.copies.forgetMove(change.shard);
      this.loads.forget(change.shard, change.renamedTo);
    } else if (change.kind === 'brokerRemoved') {
      this.copies.forgetBroker(change.id);
      this.marks.forget(change.id);
      this.owners.forget(change.id);
      this.freeSpace.forget(change.id);
      this.vitals.forget(change.id);
      this.links.forget(change.id);
      this.waits.forget(change.id);
      this.unsaved.forget(change.id);
    }
  }

  close(): void {
    this.loads.close();
  }
}
