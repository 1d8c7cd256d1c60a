import { applyAll } from '../../support/apply-all.ts';
import type { Assignment, Broker, Resource } from '../../../placement/index.ts';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { Machine } from '../../../src/apply/index.ts';
import {
  COMMAND_VERSION,
  encodeCommand,
  type Command,
  type CommandResult,
  type PlacementRow,
  type RowResult,
} from '../../../src/command/index.ts';
import type { AssignmentRow, BrokerRow } from '../../../src/state/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import type { Entry } from '../../../raft/index.ts';
import { decided, registration, replicated } from '../../support/rows.ts';

/** A state machine with its change ring and its log. Commands are applied as log entries, as on a member. */
export class Harness {
  readonly ring: ChangeRing;
  readonly machine: Machine;
  readonly log: Entry[] = [];
  timeMs = 0;
  /** Entries get into the history only with a wall time. */
  stamp: { wallMs?: number; by?: string } = {};

  constructor(ring = new ChangeRing()) {
    this.ring = ring;
    this.machine = new Machine(ring);
  }

  get state() {
    return this.machine.view;
  }

  do(command: Command, request: { session: number; n: number } | null = null): CommandResult {
    const envelope = { version: COMMAND_VERSION, timeMs: this.timeMs, request, inTerm: null, command };
    return this.append('command', encodeCommand({ ...envelope, ...this.stamp })) as CommandResult;
  }

  append(kind: Entry['kind'], data: Uint8Array): CommandResult | null {
    const entry: Entry = { index: this.state.appliedIndex + 1, term: 1, kind, data };
    const [result] = applyAll(this.machine, [entry]);
    this.log.push(entry);
    return result ?? null;
  }

  /** Applies a command that must be accepted. Returns its value. */
  ok(command: Command): unknown {
    const result = this.do(command);
    if (!result.ok) throw new Error(`${command.type}: ${result.error.code}: ${result.error.message}`);
    return result.value;
  }

  /** Applies a command that must be refused. Returns its error. */
  refused(command: Command): { code: string; message: string } {
    const result = this.do(command);
    if (result.ok) throw new Error(`${command.type} was accepted`);
    return result.error;
  }

  register(id: string, over: Partial<Registration> = {}): { incarnation: number; lifecycle: string } {
    return this.ok({
      type: 'registerBroker',
      broker: registration(id, {
        addresses: { client: `${id}:9000` },
        storeId: `store-${id}`,
        ...over,
      }),
    }) as { incarnation: number; lifecycle: string };
  }

  create(name: string, over: Partial<Resource> = {}): void {
    this.ok({ type: 'createResource', resource: replicated(name, 1, over) });
  }

  /** Writes one planned row. Returns its result. */
  place(over: Partial<PlacementRow> & { next: PlacementRow['next'] }): RowResult {
    const [result] = this.ok({ type: 'placement', rows: [this.row(over)] }) as RowResult[];
    if (result === undefined) throw new Error('no result');
    return result;
  }

  /** Returns a planned row for the current state of a shard, with the conditions of a planner. */
  row(over: Partial<PlacementRow> & { next: PlacementRow['next'] }): PlacementRow {
    const shard = over.shard ?? 'stream:s/0';
    const current = this.state.assignments.get(shard);
    const named = new Set([...over.next.replicas, over.next.leader]);
    return {
      step: current === undefined ? 'place' : 'stage',
      shard,
      role: 'leader',
      from: null,
      to: over.next.leader,
      drops: null,
      reason: 'new',
      copies: false,
      expect: current?.generation ?? 0,
      requires: [...named].map((broker) => ({
        broker,
        incarnation: this.state.brokers.get(broker)?.incarnation ?? 0,
        allowDraining: false,
      })),
      opensEpoch: current === undefined,
      resourceRevision:
        this.state.resources.get(shard.slice(0, shard.lastIndexOf('/')))?.createdRevision ?? 0,
      rule: 'test',
      detail: 'by the test',
      ...over,
    };
  }

  report(broker: string, shards: Reported[]): string[] {
    const incarnation = this.state.brokers.get(broker)?.incarnation ?? 0;
    const value = this.ok({
      type: 'report',
      broker,
      incarnation,
      shards: shards.map((s) => ({
        shard: s.shard ?? 'stream:s/0',
        generation: s.generation ?? this.assignment(s.shard).generation,
        inSync: s.inSync ?? null,
        drained: s.drained ?? false,
        ...(s.lapsed && { lapsed: s.lapsed }),
      })),
    });
    return (value as RowResult[]).map((row) => row.result);
  }

  confirm(broker: string, shard = 'stream:s/0', generation = this.assignment(shard).generation): string {
    const incarnation = this.state.brokers.get(broker)?.incarnation ?? 0;
    const value = this.ok({ type: 'confirm', broker, incarnation, shards: [{ shard, generation }] });
    return (value as RowResult[])[0]?.result ?? '';
  }

  assignment(shard = 'stream:s/0'): AssignmentRow {
    const row = this.state.assignments.get(shard);
    if (row === undefined) throw new Error(`${shard} has no assignment`);
    return row;
  }

  broker(id: string): BrokerRow {
    const row = this.state.brokers.get(id);
    if (row === undefined) throw new Error(`there is no broker ${id}`);
    return row;
  }
}

/** b1 leads stream:s/0 and has confirmed it. The copy on b2 is in sync, and b3 has none. */
export function serving(timeMs = 0): Harness {
  const h = new Harness();
  h.timeMs = timeMs;
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s');
  h.place({ next: decided(['b1', 'b2']) });
  h.confirm('b1');
  return h;
}

interface Reported {
  shard?: string;
  generation?: number;
  inSync?: string[];
  drained?: boolean;
  lapsed?: string[];
}

type Registration = Extract<Command, { type: 'registerBroker' }>['broker'];

export function importOf(
  rows: { brokers?: readonly Broker[]; resources?: readonly Resource[]; assignments?: readonly Assignment[] },
  over: Partial<Extract<Command, { type: 'importCommit' }>> = {},
): [Command, Command] {
  const importId = over.importId ?? 'i1';
  return [
    { type: 'importPart', importId, part: 0, brokers: [], resources: [], assignments: [], ...rows },
    {
      type: 'importCommit',
      importId,
      parts: 1,
      timeMs: null,
      policy: DEFAULT_POLICY,
      overwrite: false,
      ...over,
    },
  ];
}
