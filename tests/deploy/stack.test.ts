import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { buildImage } from './image.ts';
import { MEMORY_LIMIT, Stack } from './stack.ts';
import { ROOT, runTool, tool } from './tools.ts';

const NODES = ['n1', 'n2', 'n3'];
const BROKERS = ['b1', 'b2', 'b3'];
const PATIENT = { timeout: 120_000, interval: 1_000 };
/** The build downloads Debian, Node and the npm packages. */
const BUILD_MS = 1_200_000;

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-image-'));
let stack: Stack;

beforeAll(async () => {
  for (const name of ['docker-compose', 'ip', 'prometheus', 'promtool'] as const) tool(name);
  stack = new Stack(buildImage(directory), directory);
  await stack.connect();
  await stack.up(...NODES, 'prometheus');
  // Prometheus has to see the counters before the first move.
  await vi.waitFor(() => expect(query('sum(evenkeel_raft_ready)')).toEqual([3]), PATIENT);
}, BUILD_MS);

afterAll(async () => {
  await stack?.close();
  rmSync(directory, { recursive: true, force: true });
});

const cli = (line: string): Promise<string> => stack.run('cli', ...line.split(' '));
const evaluate = async (script: string): Promise<string> =>
  (await stack.exec('n1', 'node', '-p', script)).trim();
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

/** Returns the values of a query that are numbers. */
function query(expression: string): number[] {
  const command = [tool('promtool'), 'query', 'instant', '-o', 'json', 'http://127.0.0.1:9090', expression];
  const samples: { value: [number, string] }[] = JSON.parse(
    runTool('nsenter', [...stack.networkOf('prometheus'), ...command]),
  );
  return samples.map(({ value }) => Number(value[1])).filter((value) => !Number.isNaN(value));
}

describe('the image', () => {
  it('runs as user 1000, and has its licence', async () => {
    expect(await evaluate('`${process.getuid()}:${process.getgid()}`')).toBe('1000:1000');
    expect(await stack.exec('n1', 'cat', '/opt/evenkeel/LICENSE')).toBe(read('LICENSE'));
  });

  it('runs the major version of Node that the Dockerfile names', async () => {
    expect(read('Dockerfile')).toContain(`BASE=node:${await evaluate('parseInt(process.versions.node)')}.`);
  });

  it('sizes its heap by the memory limit', async () => {
    const heap = Number(await evaluate('v8.getHeapStatistics().heap_size_limit'));
    expect(heap / MEMORY_LIMIT).toBeGreaterThanOrEqual(0.75);
    expect(heap / MEMORY_LIMIT).toBeLessThan(1);
  });

  it('has the packages that the bundle leaves out, and no copy of the others', async () => {
    expect(await evaluate("typeof require('msgpackr-extract').extractStrings")).toBe('function');
    expect(await cli('placement policy -o yaml')).toContain('maxConcurrentMoves: 1');
    expect(await stack.exec('n1', 'ls', 'node_modules')).not.toMatch(/^(zod|ws|pino|commander)$/m);
  });

  it('passes its health check', async () => {
    expect(await stack.exec('n1', ...stack.image.healthcheck)).toBe('');
  });

  it('serves the console', async () => {
    const script =
      "fetch('https://localhost:7401/', { headers: { accept: 'text/html' } }).then((r) => r.text()).then(console.log)";
    const page = await stack.exec(
      'n1',
      'env',
      'NODE_EXTRA_CA_CERTS=/etc/evenkeel/ca.crt',
      'node',
      '-e',
      script,
    );
    expect(page).toContain('<script type="module"');
  });
});

describe('the compose file with its profiles', () => {
  beforeAll(async () => {
    await stack.up(...BROKERS);
    await stack.exec('cli', 'sh', '-c', 'evenkeel backup - > /dev/null');
  });

  it('levels the example', async () => {
    const finished = 'sum(evenkeel_placement_moves_total{result="finished"})';
    await expect.poll(() => query(finished)[0], PATIENT).toBeGreaterThan(0);
    await expect.poll(() => query('evenkeel_placement_resources_out_of_level'), PATIENT).toEqual([0, 0, 0]);
    await expect.poll(() => cli('cluster health'), PATIENT).toBeTruthy();
  });

  it('takes records only with a certificate', async () => {
    const keys = '--cert /etc/evenkeel/operate/cli/tls.crt --key /etc/evenkeel/operate/cli/tls.key';
    await expect.poll(() => cli(`broker append orders/0 hello ${keys}`), PATIENT).toContain('offset');
    await expect(cli('broker read orders/0')).rejects.toThrow('takes certificates');
  });

  it('returns data for every query of the dashboard', async () => {
    await expect.poll(() => query('evenkeel_backup_last_timestamp_seconds > 0'), PATIENT).toHaveLength(1);
    const { panels }: { panels: { targets?: { expr: string }[] }[] } = JSON.parse(
      read('deploy/grafana/evenkeel.json'),
    );
    const queries = panels
      .flatMap(({ targets = [] }) => targets)
      .map(({ expr }) => expr.replaceAll('$job', 'evenkeel').replaceAll('$__rate_interval', '10m'));
    expect(queries).not.toEqual([]);
    expect(queries.filter((expression) => query(expression).length === 0)).toEqual([]);
  });

  it('has every series that a rule names, and no critical alert', () => {
    const named = new Set(
      read('deploy/prometheus/alerts.yml').match(/\b(evenkeel_\w+(\{.*?\})?|up\{.*?\})/g),
    );
    expect(named.size).toBeGreaterThan(0);
    expect([...named].filter((series) => query(series).length === 0)).toEqual([]);
    expect(query('ALERTS{severity="critical",alertstate="firing"}')).toEqual([]);
  });

  it('runs the commands of its guide', async () => {
    const lines = [...read('docs/guides/compose.md').matchAll(/docker compose run --rm (\w+) ([^`\n]+)/g)];
    expect(lines).not.toEqual([]);
    for (const [, service, line] of lines)
      expect(await stack.run(service!, ...line!.split(' '))).not.toBe('');
  });

  it('keeps its state, and Prometheus the last backup, when it is stopped and started', async () => {
    await cli('resource create invoices --shards 3 --wait');
    const services = [...BROKERS, 'example', 'client-keys', ...NODES, 'init'];
    await stack.stop(...services);
    await stack.up(...BROKERS);
    expect(await cli('resource list -o name')).toContain('invoices');
    await expect.poll(() => query('evenkeel_backup_last_timestamp_seconds'), PATIENT).toEqual([0, 0, 0]);
    await expect.poll(() => cli('cluster health'), PATIENT).toBeTruthy();
    const rule = /time\(\) - .*backup_last.*/.exec(read('deploy/prometheus/alerts.yml'))![0];
    expect(query(rule)).toEqual([]);
  });
});
