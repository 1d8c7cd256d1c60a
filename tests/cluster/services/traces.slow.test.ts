import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Cluster, freePorts, Process, until } from '../../support/processes/cluster.ts';

const WORKER = join(import.meta.dirname, '../../support/processes/traced-worker.mjs');

it("a request stays in its caller's trace of OpenTelemetry, with one span on each worker and one for the hop", async () => {
  const cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
  onTestFinished(() => cluster.stop());
  async function start(port: number) {
    const worker = new Process([cluster.address(0), String(port)], {}, WORKER);
    onTestFinished(async () => void (await worker.kill()));
    await worker.line(/^listens$/);
    return worker;
  }
  const ports = await freePorts(2);
  const owner = await start(ports[0]!);
  await owner.line(/^owns$/);
  const other = await start(ports[1]!);
  for (const [at, expected] of [['server'], ['client', 'server', 'server']].entries()) {
    const traceId = String(at + 1).repeat(32);
    const headers = { traceparent: `00-${traceId}-${'a'.repeat(16)}-01` };
    const spans = () =>
      [...(owner.stdout + other.stdout).matchAll(new RegExp(`span (\\w+) ${traceId}`, 'g'))].map(
        ([, kind]) => kind!,
      );
    expect(await (await fetch(`http://127.0.0.1:${ports[at]}/`, { headers })).text()).toBe(traceId);
    await until('the spans', async () => spans().length >= expected.length);
    expect(spans().sort()).toEqual(expected);
  }
});
