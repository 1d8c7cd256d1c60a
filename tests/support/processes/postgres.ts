import { execFileSync, spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import {
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, until } from './cluster.ts';
import { findProgram } from './installed.ts';

const DEBIAN = '/usr/lib/postgresql';

/** Returns the folder `PG_BIN`, or else that of the programs of Debian's newest Postgres, if there is one. */
export function postgresPrograms(): string | undefined {
  if (process.env['PG_BIN'] !== undefined) return process.env['PG_BIN'];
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

/** A Postgres server with default settings and the given ones, on a free port and in a temporary directory. */
export class Postgres {
  readonly port: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'postgres-'));
  readonly #options = { ...account(), cwd: this.#directory, stdio: 'ignore' } as const;
  #server: ChildProcess | undefined;

  readonly #settings: readonly string[];

  private constructor(port: number, settings: readonly string[]) {
    this.#settings = settings;
    this.port = port;
  }

  static async create(settings: readonly string[] = []): Promise<Postgres> {
    const [port = 0] = await freePorts(1);
    const postgres = new Postgres(port, settings);
    const { uid, gid, cwd } = postgres.#options;
    if (uid !== undefined && gid !== undefined) chownSync(cwd, uid, gid);
    execFileSync(
      postgresProgram('initdb'),
      ['-D', cwd, '-U', 'postgres', '-A', 'trust', '--no-sync'],
      postgres.#options,
    );
    await postgres.start();
    return postgres;
  }

  async start(): Promise<void> {
    const address = ['-h', '127.0.0.1', '-p', String(this.port)];
    this.#server = spawn(
      postgresProgram('postgres'),
      ['-D', this.#directory, '-k', '', ...address, ...this.#settings.flatMap((each) => ['-c', each])],
      this.#options,
    );
    await untilReady(this.port, this.#options);
  }

  /** SIGQUIT ends all processes of the server at once, without a checkpoint. */
  async crash(): Promise<void> {
    if (this.#server?.kill('SIGQUIT') === true) await once(this.#server, 'exit');
  }

  /** Returns the server's main process, and then its children. */
  pids(): number[] {
    const pid = this.#server?.pid;
    if (pid === undefined) return [];
    return [pid, ...readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number)];
  }

  /** Stops all processes of the server for a while, as a stalled disk or a failover does. Its connections stay open. */
  async pause(ms: number): Promise<void> {
    const pid = this.#server?.pid;
    if (pid === undefined) return;
    process.kill(pid, 'SIGSTOP');
    const [, ...children] = this.pids();
    for (const child of children) process.kill(child, 'SIGSTOP');
    await sleep(ms);
    for (const each of [...children, pid]) process.kill(each, 'SIGCONT');
  }

  async remove(): Promise<void> {
    await this.crash();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Starts PgBouncer in transaction mode, with fewer connections to the server than a default pool opens. */
export async function startPgBouncer(postgres: Postgres) {
  const [port = 0] = await freePorts(1);
  const options = { ...account(), cwd: mkdtempSync(join(tmpdir(), 'pgbouncer-')), stdio: 'ignore' } as const;
  if (options.uid !== undefined && options.gid !== undefined)
    chownSync(options.cwd, options.uid, options.gid);
  const settings = [
    ...['[databases]', `* = host=127.0.0.1 port=${postgres.port} user=postgres`],
    ...['[pgbouncer]', 'listen_addr = 127.0.0.1', `listen_port = ${port}`, 'unix_socket_dir ='],
    ...['auth_type = any', 'pool_mode = transaction', 'default_pool_size = 3'],
  ];
  writeFileSync(join(options.cwd, 'pgbouncer.ini'), `${settings.join('\n')}\n`);
  const server = spawn(findProgram('pgbouncer') ?? '', ['pgbouncer.ini'], options);
  await untilReady(port, options);
  const stop = (): void => {
    server.kill('SIGKILL');
    rmSync(options.cwd, { recursive: true, force: true });
  };
  return { port, stop };
}

async function untilReady(port: number, options: SpawnOptions): Promise<void> {
  await until('Postgres', async () => {
    const probe = spawn(postgresProgram('pg_isready'), ['-h', '127.0.0.1', '-p', String(port)], options);
    return (await once(probe, 'exit'))[0] === 0;
  });
}

export function postgresProgram(name: string): string {
  return join(postgresPrograms() ?? '', name);
}
