import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinCluster, stateByKey } from 'evenkeel/client';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { z } from 'zod';
import { load, port, settings, save } from './store.mjs';

const worker = await joinCluster({ ...settings, ...stateByKey({ load, save }) });
const result = (value) => ({ content: [{ type: 'text', text: JSON.stringify(value) }] });

async function answer(request, response) {
  const { key, state } = worker.shardFor(request);
  const withList = (work) => state.use(key, work).then(result);
  const mcp = new McpServer({ name: 'lists', version: '1' });
  mcp.registerTool('read', {}, () => withList(({ items }) => items));
  mcp.registerTool(
    'add',
    { inputSchema: { item: z.string(), waitMs: z.number() } },
    async ({ item, waitMs }) => {
      await sleep(waitMs);
      return withList((list) => list.add(item));
    },
  );
  // Some lists answer as JSON, and the others in an event stream.
  const enableJsonResponse = key.startsWith('key-1');
  const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: undefined, enableJsonResponse });
  response.on('close', () => mcp.close());
  await mcp.connect(transport);
  await transport.handleRequest(request, response);
}

const server = createServer((request, response) => {
  if (request.url === '/ready') response.writeHead(worker.ready ? 200 : 503).end();
  else answer(request, response).catch(() => response.destroy());
}).listen(port, '127.0.0.1');
worker.serve(server, { resource: 'lists', key: ({ url }) => /^\/lists\/([\w-]+)/.exec(url)?.[1] });
worker.exitOnSignal();
