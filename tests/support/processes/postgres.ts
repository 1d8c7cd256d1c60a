import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, until } from './cluster.ts';

const DEBIAN = '/usr/lib/postgresql';

/** Returns the folder of the programs of Debian's newest Postgres, if there is one. */
export function postgresPrograms(): string | undefined {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).sort((a, b) => Number(b) - Number(a)) : [];
  return versions
    .map((version) => join(DEBIAN, version, 'bin'))
    .find((bin) => existsSync(join(bin, 'initdb')));
}

/** Postgres refuses to run as root. */
function account(): { uid: number; gid: number } | undefined {
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
  return process.getuid?.() === 0 ? { uid: id('-u'), gid: id('-g') } : undefined;
}

/** A Postgres server with default settings, on a free port and in a temporary directory. */
export class Postgres {
  readonly port: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'postgres-'));
  readonly #options = { ...account(), cwd: this.#directory, stdio: 'ignore' } as const;
  #server: ChildProcess | undefined;

  private constructor(port: number) {
    this.port = port;
  }

  static async create(): Promise<Postgres> {
    const [port = 0] = await freePorts(1);
    const postgres = new Postgres(port);
    const { uid, gid, cwd } = postgres.#options;
    if (uid !== undefined && gid !== undefined) chownSync(cwd, uid, gid);
    execFileSync(
      program('initdb'),
      ['-D', cwd, '-U', 'postgres', '-A', 'trust', '--no-sync'],
      postgres.#options,
    );
    await postgres.start();
    return postgres;
  }

  async start(): Promise<void> {
    const address = ['-h', '127.0.0.1', '-p', String(this.port)];
    this.#server = spawn(program('postgres'), ['-D', this.#directory, '-k', '', ...address], this.#options);
    await until('Postgres', async () => {
      const [status] = (await once(spawn(program('pg_isready'), address, this.#options), 'exit')) as [number];
      return status === 0;
    });
  }

  /** SIGQUIT ends all processes of the server at once, without a checkpoint. */
  async crash(): Promise<void> {
    if (this.#server?.kill('SIGQUIT') === true) await once(this.#server, 'exit');
  }

  /** Stops all processes of the server for a while, as a stalled disk or a failover does. Its connections stay open. */
  async pause(ms: number): Promise<void> {
    const pid = this.#server?.pid;
    if (pid === undefined) return;
    process.kill(pid, 'SIGSTOP');
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number);
    for (const child of children) process.kill(child, 'SIGSTOP');
    await sleep(ms);
    for (const each of [...children, pid]) process.kill(each, 'SIGCONT');
  }

  async remove(): Promise<void> {
    await this.crash();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

function program(name: string): string {
  return join(postgresPrograms() ?? '', name);
}
