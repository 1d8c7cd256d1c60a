import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Cluster, freePorts, Process, until } from '../../support/processes/cluster.ts';

const WORKER = join(import.meta.dirname, '../../support/processes/traced-worker.mjs');

it("a request and a call stay in their caller's trace of OpenTelemetry, with one span on each worker and one for the way", async () => {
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
  const withClient = ['client', 'server', 'server'];
  const cases = [
    [`${ports[0]}/`, ['server']],
    [`${ports[1]}/`, withClient],
    [`${ports[0]}/call`, withClient],
    // The first call also has the span in which its connection opens.
    [`${ports[1]}/call`, ['client', ...withClient]],
    [`${ports[1]}/call`, withClient],
  ] as const;
  for (const [at, [target, expected]] of cases.entries()) {
    const traceId = String(at + 1).repeat(32);
    const headers = { traceparent: `00-${traceId}-${'a'.repeat(16)}-01` };
    const spans = () =>
      [...(owner.stdout + other.stdout).matchAll(new RegExp(`span (\\w+) ${traceId}`, 'g'))].map(
        ([, kind]) => kind!,
      );
    expect(await (await fetch(`http://127.0.0.1:${target}`, { headers })).text()).toBe(traceId);
    await until('the spans', async () => spans().length >= expected.length);
    expect(spans().sort()).toEqual(expected);
  }
});
