import type { Policy, Resource } from '../../../placement/index.ts';
import { brokerNet, quietLine, type BrokerLine } from '../../../sim/world/broker-net.ts';
import { RecordChecks, type SeenRecord } from '../../../sim/checks/records.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../../src/state/index.ts';
import { BrokerWorld, type WorldBroker } from './broker-world.ts';
import { DataClient } from './data-client.ts';
import { resource } from '../rows.ts';
import type { ControlNode } from '../../../src/node/index.ts';

/** Reference brokers with the stream `s` in virtual time, and writers that retry. Two brokers must never serve one shard. */
export class LoadedWorld extends BrokerWorld {
  /** The longest time between two acknowledgements of a shard, ms. */
  longestGapMs = 0;
  /** Copies that were added to placed shards. */
  copiesMade = 0;
  /** Appends that were answered with `outcome_unknown`: a client that repeats them may store a record twice. */
  unknownAppends = 0;
  readonly #running = new Map<string, WorldBroker & { line: BrokerLine; client?: DataClient }>();
  readonly #records = new RecordChecks();
  #writers: Promise<void>[] = [];
  #isWriting = false;

  static async start(
    brokers: number,
    stream: Partial<Resource>,
    policy: Partial<Policy> = {},
  ): Promise<LoadedWorld> {
    const w = new LoadedWorld({ plans: true });
    const { node } = await w.node('n1');
    await w.node('n2');
    w.quorum.elect('n1');
    for (let n = 1; n <= brokers; n++) w.add(`b${n}`);
    await w.until('the brokers register', () => w.state.brokers.size === brokers);
    await w.write({ type: 'createResource', resource: resource('s', 1, stream) });
    await w.calm();
    await w.advance(10_000);
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: policy });
    node.feed.subscribe(
      w.state.revision,
      ({ changes }) => {
        for (const change of changes) {
          if (
            change.kind === 'assignment' &&
            change.assignment.replicas.some((id) => change.previous?.replicas.includes(id) === false)
          )
            w.copiesMade++;
        }
      },
      () => {},
    );
    w.world.afterStep = () => {
      const served = [...w.#running.values()].flatMap(({ broker, process }) =>
        process.alive ? broker.serving : [],
      );
      if (new Set(served).size < served.length) throw new Error('two brokers serve one shard');
    };
    return w;
  }

  get state(): StateView {
    return this.quorum.machine.view;
  }

  get rows(): readonly AssignmentRow[] {
    return this.state.assignments.list();
  }

  row(id: string): BrokerRow {
    return this.state.brokers.get(id)!;
  }

  ledBy(id: string): string[] {
    return this.rows.filter(({ leader }) => leader === id).map(({ shard }) => shard);
  }

  of(id: string): WorldBroker & { line: BrokerLine } {
    return this.#running.get(id)!;
  }

  add(id: string): void {
    const line = quietLine();
    const started = this.broker(id, {}, (net, process) => brokerNet(net, process, line, () => {}));
    this.#running.set(id, { ...started, line });
  }

  /** Calls a service of the Raft leader. */
  ask: ControlNode['askLeader'] = (service, params) =>
    this.outcome(this.quorum.leader!.askLeader(service, params));

  /** Runs until every shard is active, stands still and has all its copies in sync. */
  calm(): Promise<void> {
    const isCalm = (row: AssignmentRow): boolean =>
      row.state === 'active' && row.move === null && row.inSync.length === row.replicas.length;
    return this.until(
      'calm',
      () => this.rows.length === this.state.resources.get('stream:s')?.shards && this.rows.every(isCalm),
    );
  }

  /** Sends one request to the leader of a shard. */
  async request(type: string, shard: string, fields: object): Promise<Readonly<Record<string, unknown>>> {
    const leader = this.state.assignments.get(shard)?.leader;
    if (leader === undefined) return {};
    const host = this.#running.get(leader)!;
    return (host.client ??= new DataClient(this, `${leader}:1`))
      .request(type, { shard, ...fields })
      .catch(() => {
        delete host.client;
        return {};
      });
  }

  startLoad(pauseMs: number): void {
    this.#isWriting = true;
    this.#writers = this.rows.map(({ shard }) => this.#write(shard, pauseMs));
  }

  /** Ends the load once each writer's last record is acknowledged, and looks for all of them. */
  async verify(): Promise<void> {
    this.#isWriting = false;
    await this.outcome(Promise.all(this.#writers));
    await this.advance(500);
    for (const { shard } of this.rows) {
      const end = this.#records.acknowledgedEnd(shard);
      for (let from = 0; from < end; from += 1_000) {
        const answer = await this.outcome(this.request('read', shard, { from }));
        this.#records.read(shard, answer as { records: SeenRecord[]; end: number }, end, 'the leader');
      }
    }
  }

  async #write(shard: string, pauseMs: number): Promise<void> {
    const sleep = (ms: number): Promise<null> =>
      new Promise((resolve) => void this.world.schedule(ms, 'writer', () => resolve(null)));
    for (let n = 0, servedAtMs = this.world.nowMs; ; await sleep(pauseMs)) {
      const answer = await Promise.race([this.request('append', shard, { records: [`${n}`] }), sleep(1_000)]);
      if ((answer?.['error'] as { code: string } | undefined)?.code === 'outcome_unknown')
        this.unknownAppends++;
      if (answer?.['type'] !== 'append.ok') continue;
      this.#records.acknowledged(shard, Number(answer['offset']), `${n++}`, 'the leader');
      this.longestGapMs = Math.max(this.longestGapMs, this.world.nowMs - servedAtMs);
      servedAtMs = this.world.nowMs;
      if (!this.#isWriting) return;
    }
  }
}
