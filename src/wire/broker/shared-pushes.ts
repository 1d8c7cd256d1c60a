import type { BrokerCodec, BrokerPush } from '../../protocol/index.ts';
import type { Selection } from '../../watch/index.ts';

type Frame = ReturnType<BrokerCodec['encode']>;

/**
 * Builds and encodes a message once for all watchers that get the same changes. They get them one after another, so
 * only the messages for the latest changes are kept.
 */
export class SharedPushes {
  #selection: Selection | null = null;
  readonly #byWatchId = new Map<number, BrokerPush>();
  readonly #frames = new Map<BrokerPush, Map<BrokerCodec, Frame>>();

  /** Returns the message with these changes for a watch with this id. */
  message(selection: Selection, watchId: number, build: () => BrokerPush): BrokerPush {
    if (selection !== this.#selection) {
      this.#selection = selection;
      this.#byWatchId.clear();
      this.#frames.clear();
    }
    const known = this.#byWatchId.get(watchId);
    if (known !== undefined) return known;
    const message = build();
    this.#byWatchId.set(watchId, message);
    this.#frames.set(message, new Map());
    return message;
  }

  /** Encodes any push. */
  frame(message: BrokerPush, codec: BrokerCodec): Frame {
    const frames = this.#frames.get(message);
    const frame = frames?.get(codec) ?? codec.encode(message);
    frames?.set(codec, frame);
    return frame;
  }
}
