// Runs the tutorial's Python program behind sidecars, while their processes and links fail.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { freePorts, MAIN, Process, until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { Link, throughLinks } from '../../support/processes/link.ts';
import {
  isRunning,
  NODE_PROGRAM,
  SERVICE,
  Sidecars,
  VISITS_PY,
  type Sidecar,
} from '../../support/processes/sidecars.ts';

beforeEach((context) => needs(context, 'python3'));

const python = ({ cluster }: Sidecars, file = VISITS_PY) => [
  '--',
  'env',
  '-C',
  cluster.directory,
  'python3',
  file,
];

function programOf({ process: { child } }: Sidecar): number {
  const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').match(/\d+/g)!;
  return Number(children.find((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('python')));
}

/** One caller for each of 24 keys, which counts and reads in turn. A count may grow only by its own requests. */
class Callers {
  readonly faults: string[] = [];
  /** The ports of the sidecars that a load balancer would use. */
  readonly ports = new Set<number>();
  readonly #counts = Array.from({ length: 24 }, () => 0);
  readonly #running: Promise<void>[];
  #figures = { failed: 0, pauseMs: 0 };
  #isStopped = false;

  constructor(sidecars: readonly Sidecar[]) {
    for (const { port } of sidecars) this.ports.add(port);
    this.#running = this.#counts.map((_, key) => this.#call(key));
    onTestFinished(async () => {
      this.#isStopped = true;
      await Promise.all(this.#running);
    });
  }

  async flows(): Promise<void> {
    const goals = this.#counts.map((count) => count + 3);
    await until(
      'counts of every key',
      async () => goals.every((goal, key) => this.#counts[key]! >= goal),
      120_000,
    );
  }

  takeFigures() {
    const figures = this.#figures;
    this.#figures = { failed: 0, pauseMs: 0 };
    return figures;
  }

  async #call(key: number): Promise<void> {
    let unknown = 0;
    let countedAtMs = performance.now();
    for (let turn = key; !this.#isStopped; turn++, await sleep(50)) {
      const adds = turn % 3 === 0 ? 0 : 1;
      const port = [...this.ports][(turn >> 1) % this.ports.size];
      const request = { method: adds ? 'POST' : 'GET', signal: AbortSignal.timeout(20_000) };
      const answer = await fetch(`http://127.0.0.1:${port}/visits/key-${key}`, request)
        .then(async (response) => (response.ok ? response.text() : null))
        .catch(() => null);
      if (answer === null) {
        this.#figures.failed++;
        unknown += adds;
        continue;
      }
      const [count, least] = [Number(/\d+/.exec(answer)), this.#counts[key]! + adds];
      if (!(count >= least && count <= least + unknown))
        this.faults.push(`key-${key} has ${count}, not ${least}`);
      unknown -= count - least;
      this.#counts[key] = count;
      this.#figures.pauseMs = Math.max(this.#figures.pauseMs, Math.round(performance.now() - countedAtMs));
      countedAtMs = performance.now();
    }
  }
}

it('loses, doubles and forgets no count, whatever happens to the sidecars and their programs', async () => {
  const sidecars = await Sidecars.start();
  await sidecars.cluster.cli('placement', 'policy', 'settle=1s', 'damp-for=0');
  const link = await Link.open(Number(sidecars.cluster.address(0).split(':')[1]));
  onTestFinished(() => link.close());
  const ids = ['w1', 'w2', 'w3'];
  const join = (id: string, release = '2') =>
    sidecars.join(
      id,
      [`--release=${release}`, '--request-timeout=2s', ...python(sidecars)],
      id === 'w1' ? throughLinks([link]) : {},
    );
  const running = await Promise.all(ids.map((id) => join(id, '1')));
  const callers = new Callers(running);
  const lines: string[] = [];

  async function step(name: string, act: () => Promise<unknown>) {
    await sidecars.balancedOver(...ids);
    await callers.flows();
    callers.takeFigures();
    await act();
    await callers.flows();
    const figures = callers.takeFigures();
    lines.push(`${name}: ${figures.failed} requests failed, longest pause of a key ${figures.pauseMs} ms`);
    expect(callers.faults, name).toEqual([]);
    return figures;
  }

  /** Takes a sidecar out of the balancer for a fault, and starts it again if it has ended. */
  const onSidecar = (
    name: string,
    n: number,
    act: (sidecar: Sidecar) => unknown,
    undo = (): unknown => null,
  ) =>
    step(name, async () => {
      const sidecar = running[n]!;
      callers.ports.delete(sidecar.port);
      await act(sidecar);
      await until('other owners', async () => !(await sidecars.owners()).includes(ids[n]!), 120_000);
      await callers.flows();
      undo();
      if (!sidecar.process.running) running[n] = await join(ids[n]!);
      callers.ports.add(sidecar.port);
    });

  const deploy = await step('a deploy', async () => {
    for (const [n, id] of ids.entries()) {
      const { process, port } = running[n]!;
      callers.ports.delete(port);
      expect(await process.kill('SIGTERM')).toEqual({ code: 0, signal: null });
      running[n] = await join(id);
      callers.ports.add(port);
      await callers.flows();
    }
  });
  expect(deploy.failed).toBe(0);
  await onSidecar(
    'kill -9 of a program',
    1,
    (sidecar) => (process.kill(programOf(sidecar), 'SIGKILL'), sidecar.process.exited),
  );
  await onSidecar('kill -9 of a sidecar', 2, async (sidecar) => {
    const program = programOf(sidecar);
    await sidecar.process.kill();
    await until('its program to end', async () => !isRunning(program));
  });
  await onSidecar('a frozen program', 1, async (sidecar) => {
    process.kill(programOf(sidecar), 'SIGSTOP');
    await sidecar.process.exited;
    expect(sidecar.process.stderr).toContain('the program has answered nothing');
  });
  const signal = (name: NodeJS.Signals) => () => running[2]!.process.child.kill(name);
  await onSidecar('a frozen sidecar', 2, signal('SIGSTOP'), signal('SIGCONT'));
  await step('a sidecar that is cut off from the nodes, and still gets requests', async () => {
    link.cut();
    await until('other owners', async () => !(await sidecars.owners()).includes('w1'));
    await sleep(1_000);
    link.mend();
  });
  await step('all is mended', async () =>
    expect(running.map(({ process }) => process.running)).toEqual([true, true, true]),
  );
  console.log(lines.join('\n'));
});

it('slow hooks and requests on one thread are no hang', async () => {
  const sidecars = await Sidecars.start();
  const slow = readFileSync(VISITS_PY, 'utf8')
    .replace('def open_shard(shard, epoch):\n', '$&    time.sleep(6 if shard == 0 else 0)\n')
    .replace('def visit(shard, epoch, key):\n', '$&    time.sleep(6)\n');
  const file = join(sidecars.cluster.directory, 'slow.py');
  writeFileSync(file, slow);
  const { port, process } = await sidecars.join('w1', [
    '--hang-timeout=3s',
    '--request-timeout=10s',
    ...python(sidecars, file),
  ]);
  const visit = async () => (await fetch(`http://127.0.0.1:${port}/visits/ann`, { method: 'POST' })).text();
  expect((await Promise.all([visit(), visit(), visit()])).sort()).toEqual([
    'visit 1\n',
    'visit 2\n',
    'visit 3\n',
  ]);
  expect(process.running).toBe(true);
});

it('a program that the sidecar has not started keeps no shard, and gets no early request, after a restart of either', async () => {
  const sidecars = await Sidecars.start();
  await sidecars.cluster.cli('placement', 'policy', 'damp-for=0');
  const [port = 0] = await freePorts(1);
  const attached = [`--program-port=${port}`];
  const program = sidecars.startAlone(NODE_PROGRAM, port);
  let sidecar = await sidecars.join('w1', attached);
  type Seen = { pid: number; isOpen?: boolean; open: string[]; hooks: string[] };
  const ask = async (at: number) => (await (await fetch(`http://127.0.0.1:${at}/visits/ann`)).json()) as Seen;
  const answers: Seen[] = [];
  const servedBy = (pid?: number) =>
    until('an answer', async () => answers[answers.push(await ask(sidecar.port)) - 1]!.pid === pid);
  await servedBy(program.pid);

  const killedAtMs = performance.now();
  await sidecar.process.kill();
  sidecar = await sidecars.join('w1', attached);
  await servedBy(program.pid);
  // A heartbeat is at most a second old, and its lease lasts three.
  expect(performance.now() - killedAtMs, 'the wait for the lease').toBeGreaterThan(2_000);
  const ofShard = answers.at(-1)!.hooks.filter((hook) => / 0\b/.test(hook));
  expect(ofShard.slice(0, 3)).toEqual(['close 0', 'open 0', 'close 0']);

  program.kill('SIGKILL');
  await until('its end', async () => program.signalCode);
  await servedBy(sidecars.startAlone(NODE_PROGRAM, port).pid);
  expect(sidecar.process.stderr).toContain('the sidecar begins again');
  expect(answers.filter(({ isOpen }) => isOpen === false)).toEqual([]);
  expect(await sidecar.process.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  expect((await ask(port)).open).toEqual([]);
});

it('the sidecar passes broker check', async () => {
  const sidecar = [process.execPath, MAIN, 'sidecar', '--listen=127.0.0.1:0'];
  const check = new Process([
    'broker',
    'check',
    '--step-timeout=60s',
    '--',
    ...sidecar,
    ...SERVICE,
    '--',
    ...NODE_PROGRAM,
  ]);
  await check.exited;
  expect(check.stdout + check.stderr).toContain('no rule was broken');
});
