import { parseAddress } from '../../platform/net/address.ts';

/**
 * The known addresses of one peer, and the one to dial next. Members that have all moved to new addresses
 * could not form the quorum that is needed to record those addresses, so other sources are tried too. Any
 * address is safe to try, because the welcome identifies the peer.
 */
export class PeerAddresses {
  /** The address in the group's configuration. */
  #recorded: string;
  /** The address in this node's `--members`. */
  readonly #given: string | undefined;
  /** The address that the peer gave in its last hello. */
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

  /** The address to dial. It stays the same for as long as it works. */
  get next(): string {
    return this.#next;
  }

  /** Sets the address that the group's configuration has for the peer. */
  record(address: string): void {
    if (address !== this.#recorded) this.#next = address;
    this.#recorded = address;
  }

  /** Notes the address that the running peer has given in its hello. */
  told(address: string): void {
    if (parseAddress(address) === null) return;
    // An address that was told before, and that no other source confirms, is not preferred again: this node
    // may have no route to it.
    if (address !== this.#told || address === this.#recorded || address === this.#given) this.#next = address;
    this.#told = address;
  }

  /** Notes that an attempt at this address has failed, and moves on to the next address. */
  failed(address: string): void {
    if (address !== this.#next) return;
    const all = [...new Set([this.#recorded, this.#given, this.#told])].filter((each) => each !== undefined);
    this.#next = all[all.indexOf(address) + 1] ?? this.#recorded;
  }
}
