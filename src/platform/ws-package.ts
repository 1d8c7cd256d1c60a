import { createRequire } from 'node:module';
import type * as ws from 'ws';

// The package is CommonJS. An `import` makes Node scan its sources for exports, which takes longer than all the rest of
// a short command.
const require = createRequire(import.meta.url);

export const { WebSocket, WebSocketServer }: Pick<typeof ws, 'WebSocket' | 'WebSocketServer'> = require('ws');
