import { parseAddress } from '../../platform/net/address.ts';

/**
 * The addresses at which one peer may be, and the one to dial next. Changing the group's record takes a quorum, which
 * members that have all moved cannot form at their old addresses. Any address is safe to try: the welcome identifies
 * the peer.
 */
export class PeerAddresses {
  /** From the group's configuration. */
  #recorded: string;
  /** From this node's `--members`. */
  readonly #given: string | undefined;
  /** From the peer's last hello. */
  #told: string | undefined;
  #next: string;

  constructor(recorded: string, given?: string) {
    this.#recorded = recorded;
    this.#given = given;
    this.#next = recorded;
  }

  get recorded(): string {
    return this.#recorded;
  }

  /** Stays the same for as long as it works. */
  get next(): string {
    return this.#next;
  }

  /** The group's configuration has this address for the peer. */
  record(address: string): void {
    if (address !== this.#recorded) this.#next = address;
    this.#recorded = address;
  }

  /** The peer runs, and gives this as its address. */
  told(address: string): void {
    if (parseAddress(address) === null) return;
    // An unchanged address that only the peer uses has had its turn: this node may have no route to it.
    if (address !== this.#told || address === this.#recorded || address === this.#given) this.#next = address;
    this.#told = address;
  }

  /** An attempt at this address has failed. */
  failed(address: string): void {
    if (address !== this.#next) return;
    const all = [...new Set([this.#recorded, this.#given, this.#told])].filter((each) => each !== undefined);
    this.#next = all[all.indexOf(address) + 1] ?? this.#recorded;
  }
}
