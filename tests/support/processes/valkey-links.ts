// Puts a relay before the Valkey servers of each host, so that a test can cut links without privileges. The relay takes the
// port that the agent announces, and knows the calling host by the loopback address from which it connects.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';

/** A server really listens this far above its announced port. */
const SHIFT = 10;

const sourceOf = (host: string): string => `127.0.1.${host.slice(1)}`;

/** The links between hosts that have one copy each. */
export class ValkeyLinks {
  readonly #relays: Server[] = [];
  /** For each open socket, the addresses of the two hosts of its link. */
  readonly #sockets = new Map<Socket, string>();
  readonly #cut = new Set<string>();

  /** Starts the relay of a host, and returns the variables with which its agent and its server use the relays. */
  async add(host: string, port: number, server: string, directory: string) {
    const relay = createServer({ noDelay: true }, (socket) => this.#relay(socket, host, port + SHIFT));
    this.#relays.push(relay);
    await once(relay.listen(port, '127.0.0.1'), 'listening');
    const [wrapper, preload] = [join(directory, `${host}.sh`), join(directory, `${host}.cjs`)];
    const settings = `--port ${port + SHIFT} --replica-announce-port ${port} --bind-source-addr ${sourceOf(host)}`;
    // The server reads its standard input last, so the agent's port must be taken out of it.
    const script = `#!/bin/bash\nexec '${server}' ${settings} - < <(grep -v '^ *port ')\n`;
    writeFileSync(wrapper, script, { mode: 0o755 });
    writeFileSync(
      preload,
      `const net = require('node:net'), { createConnection } = net;
       net.createConnection = (to, ...more) => createConnection({ ...to, localAddress: '${sourceOf(host)}' }, ...more);`,
    );
    return { VALKEY_SERVER: wrapper, NODE_OPTIONS: `--require "${preload}"` };
  }

  /** Lets no more bytes pass between two hosts. Their connections stay open, and new ones get no answer. */
  cut(one: string, other: string): void {
    this.#cut.add(linkOf(sourceOf(one), sourceOf(other)));
    for (const [socket, link] of this.#sockets) if (this.#cut.has(link)) socket.pause();
  }

  heal(): void {
    this.#cut.clear();
    for (const socket of this.#sockets.keys()) socket.resume();
  }

  close(): void {
    for (const relay of this.#relays) relay.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #relay(caller: Socket, host: string, port: number): void {
    const link = linkOf(caller.remoteAddress ?? '', sourceOf(host));
    const server = connect({ port, host: '127.0.0.1', noDelay: true });
    for (const [from, to] of [
      [caller, server],
      [server, caller],
    ] as const) {
      this.#sockets.set(from, link);
      from.on('data', (bytes) => to.write(bytes)).on('error', () => {});
      from.on('close', () => (this.#sockets.delete(from), to.destroySoon()));
      if (this.#cut.has(link)) from.pause();
    }
  }
}

function linkOf(...addresses: string[]): string {
  return addresses.sort().join();
}
