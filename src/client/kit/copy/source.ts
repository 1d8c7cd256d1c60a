import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { Connection } from '../../../platform/net/net.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import { Link } from './link.ts';
import { Outbox } from './outbox.ts';
import type { FollowMessage } from './protocol.ts';
import type { GoneFollowers } from '../../replica/gone-followers.ts';
import type { LedShard } from '../led-shard.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
/**
 * A follower that leaves this many bytes unread is disconnected. The limit is well above a broker's
 * unanswered appends, because after a failover many shards may pass the `Link` and send at once.
 */
const MAX_UNREAD_BYTES = 256 * 1024 * 1024;

export interface CopySourceHost {
  readonly self: string;
  readonly clusterId: string;
  readonly clock: Clock;
  /** Returns the shard, if this broker leads it and has opened it. */
  led(shard: string): LedShard | undefined;
  /** Returns the lowest incarnation of the broker that may still copy, or 0 if none is known. */
  incarnationOf(broker: string): number;
  /** Returns why the other end of a connection may not copy as this broker, or `null`. */
  whyNotFrom?(connection: Connection, broker: string): string | null;
  followers?(): Pick<GoneFollowers, 'heard' | 'lost'> | undefined;
  ended(source: CopySource): void;
}

/** The leader's side of one follower's connection. */
export class CopySource {
  readonly #host: CopySourceHost;
  readonly #connection: Connection;
  readonly #outbox: Outbox;
  readonly #link: Link;
  readonly #following = new Set<string>();
  #broker: string | null = null;
  #incarnation = 0;
  #answersProbes = false;
  #isEnded = false;

  constructor(host: CopySourceHost, connection: Connection) {
    this.#host = host;
    this.#connection = connection;
    this.#outbox = new Outbox(host.clock, (frame) => {
      if (connection.bufferedBytes > MAX_UNREAD_BYTES) connection.terminate();
      else connection.send(frame);
    });
    this.#link = new Link(connection, host.clock);
    connection.onMessage = (frame) => this.#take(frame);
    connection.onClose = (code) => this.#ended(code);
  }

  close(code: number, reason: string): void {
    this.#connection.close(code, reason);
    this.#ended(code);
  }

  #take(frame: string | Uint8Array): void {
    let messages: FollowMessage[];
    try {
      messages = [codec.decode(frame)].flat().map(readFollow);
    } catch (error) {
      this.close(CLOSE.protocol, error instanceof Error ? error.message : 'malformed frame');
      return;
    }
    for (const message of messages) if (!this.#isEnded) this.#handle(message);
    if (this.#broker !== null && !this.#isEnded) this.#host.followers?.()?.heard(this.#broker);
  }

  #handle(message: FollowMessage): void {
    if (message.type === 'hello') {
      this.#greet(message);
      return;
    }
    const broker = this.#broker;
    if (broker === null) {
      this.close(CLOSE.protocol, 'the first message must be hello');
      return;
    }
    // The follower may have registered again since its hello. The process on this connection is then
    // outdated, and may have an older store.
    if (this.#isReplaced(broker, this.#incarnation)) return;
    if (message.type === 'alive') return;
    const { shard } = message;
    const led = this.#host.led(shard);
    switch (message.type) {
      case 'follow':
        if (led?.epoch !== message.epoch) {
          this.#outbox.send({ type: 'refused', shard, epoch: message.epoch });
          return;
        }
        this.#following.add(shard);
        led.follow({
          ...message,
          broker,
          incarnation: this.#incarnation,
          send: this.#outbox.send,
          link: this.#link,
          answersProbes: this.#answersProbes,
        });
        return;
      case 'ack':
        if (led?.epoch === message.epoch) led.acknowledge(broker, this.#incarnation, message.end);
        return;
      case 'probed':
        if (led?.epoch === message.epoch) led.rounds.answered(broker, message.round);
        return;
      case 'unfollow':
        this.#following.delete(shard);
        if (message.isFull === true) led?.giveUpOn(broker, this.#outbox.send);
        else led?.detach(broker, this.#outbox.send);
    }
  }

  #greet({
    clusterId,
    broker,
    incarnation,
    probes,
    to = this.#host.self,
  }: Extract<FollowMessage, { type: 'hello' }>): void {
    const refusal = this.#host.whyNotFrom?.(this.#connection, broker) ?? null;
    if (refusal !== null) this.close(CLOSE.refused, refusal);
    else if (clusterId !== this.#host.clusterId)
      this.close(CLOSE.refused, `this broker belongs to cluster ${this.#host.clusterId}, not ${clusterId}`);
    else if (to !== this.#host.self)
      this.close(CLOSE.refused, `this is the address of broker ${this.#host.self}`);
    else if (!this.#isReplaced(broker, incarnation)) {
      this.#broker = broker;
      this.#incarnation = incarnation;
      this.#answersProbes = probes === true;
      if (this.#answersProbes) this.#outbox.keepAlive();
    }
  }

  /** Closes the connection, and returns true, if the follower has registered again since this incarnation. */
  #isReplaced(broker: string, incarnation: number): boolean {
    if (incarnation >= this.#host.incarnationOf(broker)) return false;
    this.close(
      CLOSE.replaced,
      `broker ${broker} has registered again or departed: this process may not copy`,
    );
    return true;
  }

  #ended(code: number): void {
    this.#isEnded = true;
    this.#outbox.close();
    if (this.#broker !== null && this.#following.size > 0) {
      if (code !== CLOSE.normal) this.#host.followers?.()?.lost(this.#broker);
      for (const shard of this.#following) this.#host.led(shard)?.detach(this.#broker, this.#outbox.send);
    }
    this.#following.clear();
    this.#host.ended(this);
  }
}

/** Validates a message from the follower, as far as this file uses its fields. Throws if one is wrong. */
function readFollow(message: unknown): FollowMessage {
  const m = (typeof message === 'object' && message !== null ? message : {}) as Record<string, unknown>;
  const text = (key: string): boolean => typeof m[key] === 'string';
  const count = (key: string): boolean => Number.isSafeInteger(m[key]) && (m[key] as number) >= 0;
  const fits =
    (m['type'] === 'hello' && text('clusterId') && text('broker') && count('incarnation')) ||
    (m['type'] === 'follow' &&
      text('shard') &&
      count('epoch') &&
      count('end') &&
      count('lastEpoch') &&
      (m['start'] === undefined || (count('start') && Number(m['start']) <= Number(m['end']))) &&
      ['digest', 'tail'].every((key) => m[key] === undefined || text(key))) ||
    (m['type'] === 'ack' && text('shard') && count('epoch') && count('end')) ||
    (m['type'] === 'probed' && text('shard') && count('epoch') && count('round')) ||
    m['type'] === 'alive' ||
    (m['type'] === 'unfollow' && text('shard'));
  if (!fits) throw new Error('malformed message: expected hello, follow, ack or unfollow');
  return message as FollowMessage;
}
