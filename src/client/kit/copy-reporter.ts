import { isServing } from '../../../placement/model/broker/broker.ts';
import { awaitedCopies } from '../../../placement/model/shard/row.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { CopyReportMessage } from '../../protocol/index.ts';
import type { ShardLogs } from './storage/shard-logs.ts';

/**
 * Reports this broker's copies of shards that have no in-sync copy left to serve them, or only an uncompared one.
 * No leader reports such a shard, and an operator may need the offsets to adopt a copy.
 */
export class CopyReporter {
  readonly #client: BrokerClient;
  readonly #records: ShardLogs;
  /** For each shard, the last report that was sent to the Raft leader. */
  #sent = new Map<string, CopyReportMessage>();

  constructor(client: BrokerClient, records: ShardLogs) {
    this.#client = client;
    this.#records = records;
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
    let aside: ReadonlySet<string> | undefined;
    for (const row of assignments.values()) {
      const { shard, generation, inSync, resourceRevision } = row;
      if (inSync.some(serves) && awaitedCopies(row, serves).length === 0) continue;
      const log = this.#records.get(shard);
      const end = log?.resourceRevision === resourceRevision && !log.isEmpty ? log.end : 0;
      aside ??= new Set(this.#records.dropped.map((each) => `${each.shard} ${each.resourceRevision}`));
      const setAside = end === 0 && aside.has(`${shard} ${resourceRevision}`);
      copies.push({
        shard,
        generation,
        end,
        lastEpoch: log?.epochBefore(end) ?? 0,
        ...(setAside && { setAside }),
      });
    }
    return copies;
  }
}
