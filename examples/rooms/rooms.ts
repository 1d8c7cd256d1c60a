import type { WebSocket } from 'ws';
import type { Journal } from '../journal.ts';

interface Message {
  /** The browser chooses it, and sends the message again until it has seen it in the room. */
  readonly id: string;
  readonly text: string;
}

/** One room. Nothing here knows of other workers. */
export class Room {
  readonly #messages: Journal<Message>;
  readonly #members = new Set<WebSocket>();

  constructor(messages: Journal<Message>) {
    this.#messages = messages;
  }

  /** Resolves when the member has left, so that the room stays loaded until then. */
  async host(member: WebSocket, greeting: object): Promise<void> {
    if (member.readyState !== member.OPEN) return;
    this.#members.add(member);
    member.send(JSON.stringify({ ...greeting, messages: this.#messages.items }));
    member.on('message', (data: Buffer) => {
      const message = parseMessage(data.toString());
      if (message === null) member.close(1007, 'not a message');
      else this.#post(message);
    });
    await new Promise((resolve) => member.once('close', resolve));
    this.#members.delete(member);
  }

  #post(message: Message): void {
    if (this.#messages.items.some(({ id }) => id === message.id)) return;
    this.#messages.append(message);
    const news = JSON.stringify({ messages: [message] });
    for (const member of this.#members) member.send(news);
  }
}

function parseMessage(json: string): Message | null {
  try {
    const { id, text } = JSON.parse(json) as Partial<Message>;
    return typeof id === 'string' && typeof text === 'string' ? { id, text } : null;
  } catch {
    return null;
  }
}
