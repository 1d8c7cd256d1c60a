import { setTimeout as sleep } from 'node:timers/promises';
import { HocuspocusProvider, HocuspocusProviderWebsocket } from '@hocuspocus/provider';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { decodeSnapshot, emptySnapshot, encodeStateAsUpdate, snapshotContainsUpdate } from 'yjs';
import { until } from '../../support/processes/cluster.ts';
import { startExampleService } from '../../support/processes/example-service.ts';

/** The provider expects a browser's socket, on which an error without a listener ends nothing. */
class BrowserSocket extends WebSocket {
  constructor(url: string) {
    super(url);
    this.on('error', () => {});
  }
}

const KEYS = Array.from({ length: 12 }, (_, n) => `key-${n}`);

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

/** Opens a document as an editor would, and asks what is stored as the guide does. */
function openDocument(host: string, name: string, Socket = BrowserSocket) {
  const websocketProvider = new HocuspocusProviderWebsocket({
    url: `ws://${host}/${name}`,
    WebSocketPolyfill: Socket,
    delay: 50,
    minDelay: 50,
    maxDelay: 200,
  });
  const provider = new HocuspocusProvider({ name, websocketProvider });
  let stored = emptySnapshot;
  provider.on('stateless', ({ payload }) => (stored = decodeSnapshot(Buffer.from(payload, 'base64'))));
  provider.attach();
  const close = () => (provider.destroy(), websocketProvider.destroy());
  onTestFinished(close);
  const isStored = async () => {
    provider.sendStateless('stored?');
    return snapshotContainsUpdate(stored, encodeStateAsUpdate(provider.document));
  };
  return { provider, websocketProvider, close, isStored, list: provider.document.getArray<number>('list') };
}

it('the Yjs service confirms no edit that it lacks, although the provider does after a reconnection', async () => {
  const service = await startExampleService('frameworks/yjs.ts');
  await until('the balance', async () => (await service.admin.call('cluster.status')).placement.level);
  /** While this is set, the link holds the answer to the server's first sync step, and so the edit that was lost. */
  let held: (() => void)[] | null = null;
  let losesAll = false;
  class SlowSocket extends BrowserSocket {
    override send(data: Uint8Array): void {
      // A message is the length of the name, the name, its type and its subtype.
      const isSecondSyncStep = data[data[0]! + 1] === 0 && data[data[0]! + 2] === 1;
      if (isSecondSyncStep && held !== null) held.push(() => super.send(data));
      else if (!losesAll) super.send(data);
    }
  }
  const { provider, websocketProvider, list, isStored, close } = openDocument(service.host, 'a', SlowSocket);
  const looksSaved = async () => provider.isSynced && !provider.hasUnsyncedChanges;
  await until('the document', looksSaved);

  // One edit is lost with its connection, and two wait in the provider's queue.
  losesAll = true;
  list.push([0]);
  const reconnected = new Promise((resolve) => provider.on('open', resolve));
  provider.on('close', () => {
    if (!losesAll) return;
    [losesAll, held] = [false, []];
    list.push([1]);
    list.push([2]);
  });
  websocketProvider.webSocket!.close();
  await reconnected;
  await until('the false acknowledgement', async () => held !== null && held.length > 0 && looksSaved());
  await isStored();
  await new Promise((resolve) => provider.on('stateless', resolve));
  expect(await isStored()).toBe(false);

  const sends = held!;
  held = null;
  sends.at(-1)!();
  await until('the stored edits', isStored);
  close();
  await service.kill();
  const next = openDocument(service.host, 'a');
  await until('the document', async () => next.provider.isSynced);
  expect(next.list.toArray()).toEqual([0, 1, 2]);
});

it('the Yjs service keeps every acknowledged edit through a join, a deploy and kill -9', async () => {
  const service = await startExampleService('frameworks/yjs.ts');
  const written = new Map(KEYS.map((name) => [name, [] as number[]]));
  /** Each editor leaves once the server has acknowledged its edits, so that only the server can still have them. */
  async function editDuring(event: () => Promise<void>) {
    const editing = new AbortController();
    const editors = [...written].map(async ([name, items]) => {
      const { provider, list, close, isStored } = openDocument(service.host, name);
      await until('the document', async () => provider.isSynced);
      expect(list.toArray()).toEqual(items);
      do {
        list.push([items.length]);
        items.push(items.length);
        await sleep(50);
      } while (!editing.signal.aborted);
      await until('the acknowledgement', isStored);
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
