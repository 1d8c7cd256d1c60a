import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HocuspocusProvider, HocuspocusProviderWebsocket } from '@hocuspocus/provider';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { until } from '../../support/processes/cluster.ts';
import { EXAMPLES, startExampleService } from '../../support/processes/example-service.ts';

/** The provider expects a browser's socket, on which an error without a listener ends nothing. */
class BrowserSocket extends WebSocket {
  constructor(url: string) {
    super(url);
    this.on('error', () => {});
  }
}

const KEYS = Array.from({ length: 12 }, (_, n) => `key-${n}`);

it.each(['express', 'fastify', 'yjs'])('the %s service has at most 15 lines of plumbing', (name) => {
  const code = readFileSync(join(EXAMPLES, `frameworks/${name}.ts`), 'utf8').replaceAll(
    /^ *(?:\/\/|\/?\*).*\n/gm,
    '',
  );
  // Every paragraph that uses the worker counts in full, and so does the import.
  const paragraphs = code.split('\n\n').filter((lines) => /\bworker\b/.test(lines));
  expect(paragraphs.join('\n').trim().split('\n').length + 1).toBeLessThanOrEqual(15);
});

it.each(['express', 'fastify'])(
  'the %s service loses and doubles no write, and fails none in a deploy',
  async (name) => {
    const service = await startExampleService(`frameworks/${name}.ts`);
    const ask = (key: string, item?: number) =>
      fetch(`http://${service.host}/lists/${key}`, {
        headers: { connection: 'close', 'content-type': 'application/json' },
        ...(item !== undefined && { method: 'POST', body: JSON.stringify({ item }) }),
      });
    const [writing, failures] = [new AbortController(), [] as unknown[]];
    const writers = KEYS.map(async (key) => {
      const [acknowledged, unknown] = [[] as number[], [] as number[]];
      for (let item = 0; !writing.signal.aborted; item++) {
        const status = await ask(key, item).then(
          async (answer) => (await answer.text(), answer.status),
          (error: Error) => error.cause,
        );
        if (status === 200) acknowledged.push(item);
        else failures.push(status);
        if (status !== 200 && status !== 503) unknown.push(item);
        await sleep(30);
      }
      return { key, acknowledged, unknown };
    });
    onTestFinished(() => writing.abort());
    await service.join();
    await service.deploy();
    expect(failures).toEqual([]);
    await service.kill();
    writing.abort();
    for (const { key, acknowledged, unknown } of await Promise.all(writers)) {
      const stored = ((await (await ask(key)).json()) as { item: number }[]).map(({ item }) => item);
      expect([stored.filter((item) => !unknown.includes(item)), new Set(stored).size]).toEqual([
        acknowledged,
        stored.length,
      ]);
      expect(acknowledged.length).toBeGreaterThan(0);
    }
  },
);

it('the Yjs service keeps every acknowledged edit through a join, a deploy and kill -9', async () => {
  const service = await startExampleService('frameworks/yjs.ts');
  function open(name: string) {
    const url = `ws://${service.host}/${name}`;
    const websocketProvider = new HocuspocusProviderWebsocket({
      url,
      WebSocketPolyfill: BrowserSocket,
      delay: 50,
      minDelay: 50,
      maxDelay: 200,
    });
    const provider = new HocuspocusProvider({ name, websocketProvider });
    provider.attach();
    const close = () => (provider.destroy(), websocketProvider.destroy());
    onTestFinished(close);
    return { provider, close, list: provider.document.getArray<number>('list') };
  }
  const written = new Map(KEYS.map((name) => [name, [] as number[]]));
  /** Each editor leaves once the server has acknowledged its edits, so that only the server can still have them. */
  async function editDuring(event: () => Promise<void>) {
    const editing = new AbortController();
    const editors = [...written].map(async ([name, items]) => {
      const { provider, list, close } = open(name);
      await until('the document', async () => provider.isSynced);
      expect(list.toArray()).toEqual(items);
      do {
        list.push([items.length]);
        items.push(items.length);
        await sleep(50);
      } while (!editing.signal.aborted);
      await until('the acknowledgement', async () => provider.isSynced && !provider.hasUnsyncedChanges);
      close();
    });
    await Promise.all([event().finally(() => editing.abort()), ...editors]);
  }
  await editDuring(() => service.join());
  await editDuring(() => service.deploy());
  await service.kill();
  await editDuring(() => service.kill());
  await editDuring(async () => {});
});
