// Lets stock clients use an engine over TCP. The gate knows no protocol: it passes requests on while it can acknowledge them, and holds each
// piece of an answer back until the copies in sync have all that the engine had. docs/internals/gate.md says why that is safe.
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { splitShard } from '../../../placement/model/fields/names.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseAddress } from '../../platform/net/address.ts';
import { checkOptions, OBJECT, required, TEXT, wholeNumber } from '../connecting/option-checks.ts';
import { parseResource } from '../keys.ts';
import { GatedConnection, type GateHost } from './gated-connection.ts';
import type { LedCopy } from './led-copy.ts';

const LAST_PORT = 65_535;

/** The option `gate` of `manageCopies`. */
export interface GateOptions {
  /**
   * The port of shard 0 of each resource, such as `{ kv: 7000 }`. Shard n has that port plus n. A resource keeps the name with
   * which it was created, so no rename gives a port to another shard.
   */
  readonly firstPorts: Readonly<Record<string, number>>;
  /** The address to listen on; `127.0.0.1` by default. The engine sees every client as local, so require a login before you change it. */
  readonly host?: string | undefined;
}

/** @throws {EvenkeelError} `invalid_argument` */
export function checkGateOptions(options: GateOptions): void {
  checkOptions('manageCopies: gate', options, { firstPorts: required(OBJECT), host: TEXT });
  const { firstPorts } = options;
  const rules = Object.keys(firstPorts).map((name) => [name, required(wholeNumber(1, LAST_PORT))]);
  checkOptions('manageCopies: gate.firstPorts', firstPorts, Object.fromEntries(rules));
  if (new Set(Object.values(firstPorts)).size < rules.length)
    throw new EvenkeelError(
      'invalid_argument',
      'manageCopies: gate.firstPorts gives two resources the same port',
    );
}

/** The port of one copy. */
interface Door {
  readonly server: Server;
  readonly engine: { readonly host: string; readonly port: number };
  readonly connections: Set<GatedConnection>;
}

/** Listens for each open copy of a broker, and admits clients while that copy leads. */
export class Gate {
  readonly #firstPorts: ReadonlyMap<string, number>;
  readonly #address: string;
  readonly #host: GateHost;
  readonly #servedBy: (shard: string) => LedCopy | null;
  readonly #doors = new Map<string, Door>();
  readonly #answers = { heldBytes: 0 };

  /** @param servedBy - returns the leadership of a shard, if it takes new work at this moment */
  constructor(
    { firstPorts, host: address = '127.0.0.1' }: GateOptions,
    host: GateHost,
    servedBy: (shard: string) => LedCopy | null,
  ) {
    this.#firstPorts = new Map(
      Object.entries(firstPorts).map(([name, port]) => [parseResource(name).key, port]),
    );
    this.#address = address;
    this.#host = host;
    this.#servedBy = servedBy;
  }

  /** Listens for a copy. A copy whose port is taken fails here, so that the cluster chooses a leader that clients can reach. */
  async open(shard: string, address: string): Promise<void> {
    const port = this.#portOf(shard);
    if (port === null) return;
    const engine = parseAddress(address);
    if (engine === null) throw new TypeError('with a gate, the address of a copy must be host:port');
    const server = createServer({
      noDelay: true,
      allowHalfOpen: true,
      keepAlive: true,
      keepAliveInitialDelay: 60_000,
    });
    const door: Door = { server, engine, connections: new Set() };
    server.on('connection', (client) => this.#admit(shard, door, client));
    await once(server.listen({ host: this.#address, port, exclusive: true }), 'listening');
    // A failure to accept, as for lack of file descriptors, concerns only that client.
    server.on('error', () => {});
    this.#doors.set(shard, door);
  }

  close(shard: string): void {
    this.leadershipEnded(shard);
    this.#doors.get(shard)?.server.close();
    this.#doors.delete(shard);
  }

  /** Passes no further request to the copy, or to any copy. A hand-over waits for the answers to those that the engine has. */
  drain(shard?: string): void {
    const doors = shard === undefined ? this.#doors.values() : [this.#doors.get(shard)];
    for (const door of doors) for (const connection of door?.connections ?? []) connection.drain();
  }

  leadershipEnded(shard: string): void {
    for (const connection of this.#doors.get(shard)?.connections ?? []) connection.close();
  }

  #admit(shard: string, { engine, connections }: Door, client: Socket): void {
    client.on('error', () => {});
    const led = this.#servedBy(shard);
    if (led === null || !led.canAcknowledge) return void client.destroy();
    const connection = new GatedConnection(client, engine, led, this.#host, this.#answers, () =>
      connections.delete(connection),
    );
    connections.add(connection);
  }

  #portOf(shard: string): number | null {
    const { resource, number } = splitShard(shard);
    const first = this.#firstPorts.get(resource);
    if (first === undefined) return null;
    const end = Math.min(LAST_PORT + 1, ...[...this.#firstPorts.values()].filter((other) => other > first));
    if (first + number < end) return first + number;
    throw new RangeError(
      `gate.firstPorts leaves ${resource} only ${end - first} ports, and it has more shards`,
    );
  }
}
