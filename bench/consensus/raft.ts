/**
 * Consensus alone: three processes with the Raft node, its log on disk, its peer sockets and a trivial state machine. Proposes
 * values over one WebSocket to the leader. Comparable with etcd's put.
 * Also shows how much disk space each member used at most. With `--one-down` one follower is stopped meanwhile.
 *   npm run bench -- raft [--in-flight 1,16,64,256,1000] [--seconds 5] [--value-bytes 256] [--one-down]
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { WebSocket } from 'ws';
import { createLevelDisk } from '../../src/platform/disk/leveldb-disk.ts';
import { unawaited } from '../../src/platform/unawaited.ts';
import { freePorts, until } from '../../tests/support/processes/cluster.ts';
import { measure, numbers } from '../support/load.ts';

const { values } = parseArgs({
  options: {
    'in-flight': { type: 'string', default: '1,16,64,256,1000' },
    seconds: { type: 'string', default: '5' },
    'value-bytes': { type: 'string', default: '256' },
    'one-down': { type: 'boolean', default: false },
  },
});

interface Member {
  readonly child: ChildProcess;
  readonly address: string;
  lastLine: string;
}

function startMember(id: string, address: string, data: string, peers: string): Member {
  const program = join(import.meta.dirname, '../support/raft-member.ts');
  const child = spawn(process.execPath, [program, id, data, address, peers], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const member: Member = { child, address, lastLine: '' };
  createInterface({ input: child.stdout }).on('line', (line) => (member.lastLine = line));
  return member;
}

/** Sends the proposals of one turn in one frame. */
class Proposals {
  readonly #socket: WebSocket;
  readonly #value: Buffer;
  readonly #waiting = new Map<number, { resolve: () => void; reject: (error: Error) => void }>();
  #frame: Buffer[] = [];
  #next = 0;

  constructor(socket: WebSocket, value: Buffer) {
    this.#socket = socket;
    this.#value = value;
    socket.on('message', (answer: Buffer) => {
      for (let at = 0; at < answer.length; at += 4) {
        const id = answer.readUInt32BE(at);
        this.#waiting.get(id)?.resolve();
        this.#waiting.delete(id);
      }
    });
    socket.on('close', (_code, reason) => {
      for (const { reject } of this.#waiting.values()) reject(new Error(`closed: ${reason.toString()}`));
    });
  }

  propose(): Promise<void> {
    return new Promise((resolve, reject) => {
      const id = this.#next++;
      this.#waiting.set(id, { resolve, reject });
      const head = Buffer.allocUnsafe(8);
      head.writeUInt32BE(id, 0);
      head.writeUInt32BE(this.#value.length, 4);
      this.#frame.push(head, this.#value);
      if (this.#frame.length > 2) return;
      setImmediate(() => {
        this.#socket.send(Buffer.concat(this.#frame));
        this.#frame = [];
      });
    });
  }
}

const LOOK_EVERY_MS = 500;

/** Looks at the size of each member's directory regularly. `stop` returns the largest sizes, in MiB. */
function watchSizes(directories: readonly string[]): { stop(): number[] } {
  const disk = createLevelDisk();
  const largest = directories.map(() => 0);
  const timer = setInterval(() => {
    directories.forEach((path, at) => {
      unawaited(disk.usedBytes(path).then((bytes) => (largest[at] = Math.max(largest[at] ?? 0, bytes))));
    });
  }, LOOK_EVERY_MS);
  return {
    stop() {
      clearInterval(timer);
      return largest.map((bytes) => Math.round(bytes / 2 ** 20));
    },
  };
}

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-bench-raft-'));
const ports = await freePorts(6);
const peers = [0, 1, 2].map((n) => `n${n}=127.0.0.1:${ports[2 * n + 1]}`).join(',');
const group = [0, 1, 2].map((n) =>
  startMember(`n${n}`, `127.0.0.1:${ports[2 * n]}`, join(directory, `n${n}`), peers),
);
try {
  const leader = await until('a leader', async () =>
    group.find(({ lastLine }) => lastLine === 'role serving'),
  );
  const socket = new WebSocket(`ws://${leader.address}/bench`, { perMessageDeflate: false });
  await new Promise((resolve, reject) => {
    socket.once('open', resolve);
    socket.once('error', reject);
  });
  const proposals = new Proposals(socket, Buffer.alloc(Number(values['value-bytes']), 'x'));
  if (values['one-down']) {
    const follower = group.findIndex((member) => member !== leader);
    for (const { child } of group.splice(follower, 1)) child.kill('SIGKILL');
  }
  const pids = group.map(({ child }) => child.pid ?? 0);
  const sizes = watchSizes([0, 1, 2].map((n) => join(directory, `n${n}`)));
  let proposed = 0;
  console.log('consensus alone');
  const propose = (): Promise<void> => {
    proposed += 1;
    return proposals.propose();
  };
  await measure(propose, pids, {
    inFlight: numbers(values['in-flight']),
    seconds: Number(values.seconds),
  });
  console.log(`disk space after ${proposed} proposals: at most ${sizes.stop().join(', ')} MiB`);
  socket.terminate();
} finally {
  for (const { child } of group) child.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
}
