import type { WebSocket } from 'ws';
import type { Journal } from '../journal.ts';

interface Message {
  /** The browser chooses it, and sends the message again until it has seen it in the room. */
  readonly id: string;
  readonly text: string;
}

/** The rooms of one shard. Nothing here knows of other workers. */
export class Rooms {
  readonly #messages: Journal<Message>;
  readonly #members = new Map<WebSocket, string>();

  constructor(messages: Journal<Message>) {
    this.#messages = messages;
  }

  join(room: string, member: WebSocket, greeting: object): void {
    this.#members.set(member, room);
    member.send(JSON.stringify({ ...greeting, messages: this.#messages.read(room) }));
    member.on('message', (data: Buffer) => {
      const message = parseMessage(data.toString());
      if (message === null) member.close(1007, 'not a message');
      else this.#post(room, message);
    });
    member.on('error', () => member.terminate()).on('close', () => this.#members.delete(member));
  }

  #post(room: string, message: Message): void {
    if (this.#messages.read(room).some(({ id }) => id === message.id)) return;
    this.#messages.append(room, message);
    const news = JSON.stringify({ messages: [message] });
    for (const [member, itsRoom] of this.#members) if (itsRoom === room) member.send(news);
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
