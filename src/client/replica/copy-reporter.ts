import { isServing } from '../../../placement/model/broker/broker.ts';
import { soundCopies } from '../../../placement/model/shard/copy-facts.ts';
import type { LogPosition } from '../../../placement/model/shard/newest.ts';
import { awaitedCopies } from '../../../placement/model/shard/row.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { CopyReportMessage, WatchedAssignment } from '../../protocol/index.ts';

/** Returns where this broker's copy of a shard ends and whether it has set an earlier one aside, or `null` if that is not known yet. */
export type PositionOf = (row: WatchedAssignment) => (LogPosition & { readonly hasAside: boolean }) | null;

/**
 * Reports this broker's copies of shards that have no in-sync copy left to serve them, or only an uncompared one.
 * No leader reports such a shard, and an operator may need the offsets to adopt a copy.
 */
export class CopyReporter {
  readonly #client: BrokerClient;
  readonly #readPositions: () => PositionOf;
  /** For each shard, the last report that was sent to the Raft leader. */
  #sent = new Map<string, CopyReportMessage>();

  constructor(client: BrokerClient, readPositions: () => PositionOf) {
    this.#client = client;
    this.#readPositions = readPositions;
  }

  /** Called with every heartbeat that got a response. */
  beat(isNewTerm: boolean): void {
    const copies = this.#unserved();
    const due = copies.filter(({ shard, generation, end }) => {
      const sent = this.#sent.get(shard);
      return isNewTerm || sent?.generation !== generation || sent.end !== end;
    });
    this.#sent = new Map(copies.map((copy) => [copy.shard, copy]));
    // After a failure, the record of what was sent is cleared, so that the next heartbeat reports all copies
    // again.
    if (due.length > 0) this.#client.reportCopies(due).catch(() => this.#sent.clear());
  }

  #unserved(): CopyReportMessage[] {
    const { assignments, brokers } = this.#client.view;
    const serves = (id: string): boolean => isServing(brokers.get(id));
    const copies: CopyReportMessage[] = [];
    const positionOf = this.#readPositions();
    for (const row of assignments.values()) {
      const { shard, generation } = row;
      if (soundCopies(row).some(serves) && awaitedCopies(row, serves).length === 0) continue;
      const position = positionOf(row);
      if (position === null) continue;
      const { end, lastEpoch, hasAside } = position;
      copies.push({ shard, generation, end, lastEpoch, ...(end === 0 && hasAside && { setAside: true }) });
    }
    return copies;
  }
}
