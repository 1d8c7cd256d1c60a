import { once } from 'node:events';
import { WebSocket } from 'ws';
import { DATA_PATH, DATA_SUBPROTOCOL } from '../../../src/client/kit/data-api.ts';

/** The fields of all answers at `/data`. */
export interface Answer {
  readonly id: number;
  readonly type: string;
  readonly offset: number;
  readonly records: readonly { readonly offset: number; readonly value: string }[];
}

/** One connection to a broker's data API. It dials again when it is next used. */
export class DataLine {
  readonly #url: string;
  readonly #waiting = new Map<number, (answer: Answer | null) => void>();
  #socket: Promise<WebSocket | null> | null = null;
  #lastId = 0;

  constructor(address: string) {
    this.#url = `ws://${address}${DATA_PATH}`;
  }

  /** Resolves with `null` if the broker refuses, or the connection ends. */
  async request(type: 'append' | 'read', fields: object): Promise<Answer | null> {
    const socket = await (this.#socket ??= this.#dial());
    if (socket?.readyState !== WebSocket.OPEN) return null;
    return new Promise((resolve) => {
      this.#waiting.set(++this.#lastId, resolve);
      socket.send(JSON.stringify({ id: this.#lastId, type, ...fields }));
    });
  }

  #dial(): Promise<WebSocket | null> {
    const socket = new WebSocket(this.#url, DATA_SUBPROTOCOL);
    socket.on('error', () => socket.terminate());
    socket.on('message', (text: Buffer) => {
      const answer = JSON.parse(text.toString()) as Answer;
      this.#waiting.get(answer.id)?.(answer.type === 'error' ? null : answer);
      this.#waiting.delete(answer.id);
    });
    socket.on('close', () => {
      this.#socket = null;
      for (const resolve of this.#waiting.values()) resolve(null);
      this.#waiting.clear();
    });
    return once(socket, 'open').then(
      () => socket,
      () => null,
    );
  }
}
