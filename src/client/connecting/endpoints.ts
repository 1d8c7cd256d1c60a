// Chooses the node that a client dials. The given endpoints come first. Once each has failed, the client takes an address that a
// node has told it. Such addresses are checked in the background, so one that cannot be reached delays no given endpoint.
import { isDialable, isLoopback, parseAddress } from '../../platform/net/address.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { within } from '../../platform/waits.ts';
import { GROUP_PATH, type NodeList } from '../../protocol/nodes.ts';
import type { Connecting } from './connection-options.ts';

/**
 * How long a given endpoint may take to accept a connection before a learned address that answers counts as better, ms.
 * Twice the time of the endpoint's last connection comes on top.
 */
const HEAD_START_MS = 250;
/** The same once one endpoint has been overtaken, until a given one opens a connection again, ms. */
const SHORT_HEAD_START_MS = 50;
/** How long the check of a learned address may take, ms. */
export const CHECK_MS = 2_000;
/** The shortest time between two checks of an address in one search, ms. */
const RECHECK_MS = 500;
/** How long a check counts, ms. */
const CHECKED_FOR_MS = 5_000;

interface Learned {
  readonly address: string;
  readonly group: string;
  isBeingChecked: boolean;
  checkedAtMs: number;
  passedAtMs: number;
}

/** Ends the wait for a given endpoint, because a learned address answers. */
class Overtaken extends Error {}

export class Endpoints {
  readonly #connecting: Connecting;
  #learned: Learned[] = [];
  /** The index of the given endpoint to dial. It only grows, and is taken modulo their number. */
  #next: number;
  /** How many given endpoints have failed in a row. */
  #failures = 0;
  /** By given endpoint: how long its last connection took to open, even if that was too late, ms. */
  readonly #tookMs = new Map<string, number>();
  #headStartMs = HEAD_START_MS;
  #isOnLearned = false;
  #onPass = (): void => {};

  constructor(connecting: Connecting, first = 0) {
    this.#connecting = connecting;
    this.#next = first;
  }

  /** How many addresses there are, given and learned. */
  get count(): number {
    return this.#connecting.endpoints.length + this.#learned.length;
  }

  /** Whether a learned address has passed its check. */
  get hasAnother(): boolean {
    return this.#passed() !== undefined;
  }

  /** Whether a learned address has passed its check, or still may. */
  get mayFindAnother(): boolean {
    return this.hasAnother || this.#learned.some(({ isBeingChecked }) => isBeingChecked);
  }

  /** Replaces the learned addresses by the list that has come over a connection to `endpoint`. */
  learn(list: Partial<NodeList>, endpoint: string): void {
    const { group, own, addresses } = list;
    if (typeof group !== 'string' || !Array.isArray(addresses)) return;
    const { endpoints, token, tlsKeys } = this.#connecting;
    // Through a tunnel or a mapped port, the node's loopback addresses are not this machine's.
    const isBeside = typeof own === 'string' && isLoopback(own) && isSameAddress(own, endpoint);
    // Only a given endpoint on another machine shows that the token may travel in plain text.
    const mayLeaveMachine = token === undefined || tlsKeys !== undefined || !endpoints.every(isLoopback);
    const isUsable = (address: unknown): address is string =>
      typeof address === 'string' &&
      parseAddress(address) !== null &&
      isDialable(address) &&
      (isLoopback(address) ? isBeside : mayLeaveMachine) &&
      !endpoints.some((given) => isSameAddress(given, address));
    this.#learned = addresses.filter(isUsable).map((address) => ({
      address,
      group,
      isBeingChecked: false,
      checkedAtMs: -Infinity,
      passedAtMs: -Infinity,
    }));
  }

  /** Notes that the node has served the client, so that the next search begins with the given endpoints again. */
  accepted(): void {
    this.#failures = 0;
    for (const learned of this.#learned) learned.passedAtMs = learned.checkedAtMs = -Infinity;
  }

  /** Leaves the present address, which has failed. */
  skip(): void {
    if (this.#isOnLearned) this.#failures = 0;
    else {
      this.#next++;
      // The end of a connection that has worked is no reason to look elsewhere yet.
      if (++this.#failures > this.#connecting.endpoints.length) this.#checkLearned();
    }
    this.#isOnLearned = false;
  }

  /**
   * Opens a connection to one address, and skips that address if this fails. It goes on past endpoints that are overtaken.
   *
   * @param discard - closes a connection that has opened too late
   */
  async dial<T>(open: (endpoint: string) => Promise<T>, discard: (late: T) => void): Promise<T> {
    const { endpoints } = this.#connecting;
    const learned = this.#failures >= endpoints.length ? this.#passed() : undefined;
    this.#isOnLearned = learned !== undefined;
    const endpoint = learned?.address ?? endpoints[this.#next % endpoints.length]!;
    // The address goes to the end, so that a node which answers but cannot serve does not hide the others.
    if (learned !== undefined) this.#learned = [...this.#learned.filter((each) => each !== learned), learned];
    try {
      const opening = open(endpoint);
      if (learned === undefined) this.#time(endpoint, opening);
      const isRaced = learned === undefined && this.#learned.length > 0;
      return await (isRaced ? this.#unlessOvertaken(endpoint, opening, discard) : opening);
    } catch (error) {
      this.skip();
      this.#checkLearned();
      // A node is known to answer, so the caller need not back off.
      if (error instanceof Overtaken) return this.dial(open, discard);
      throw error;
    }
  }

  #time(endpoint: string, opening: Promise<unknown>): void {
    const { clock } = this.#connecting;
    const beganAtMs = clock.now();
    opening.then(
      () => {
        this.#tookMs.set(endpoint, clock.now() - beganAtMs);
        this.#headStartMs = HEAD_START_MS;
      },
      () => {},
    );
  }

  /** A machine that is gone refuses nothing, and to wait for each such endpoint in full would cost the lease. */
  #unlessOvertaken<T>(endpoint: string, opening: Promise<T>, discard: (late: T) => void): Promise<T> {
    const headStartMs = this.#headStartMs + 2 * (this.#tookMs.get(endpoint) ?? 0);
    return within(this.#connecting.clock, headStartMs, opening, () => {
      const { promise: overtaken, reject } = Promise.withResolvers<never>();
      const giveUp = (): void => {
        opening.then(discard, () => {});
        this.#headStartMs = SHORT_HEAD_START_MS;
        reject(new Overtaken());
      };
      const stopWaiting = (): void => {
        if (this.#onPass === giveUp) this.#onPass = () => {};
      };
      this.#onPass = giveUp;
      opening.then(stopWaiting, stopWaiting);
      if (this.#passed() === undefined) this.#checkLearned();
      else giveUp();
      return Promise.race([opening, overtaken]);
    });
  }

  #passed(): Learned | undefined {
    const nowMs = this.#connecting.clock.now();
    return this.#learned.find(({ passedAtMs }) => nowMs - passedAtMs < CHECKED_FOR_MS);
  }

  #checkLearned(): void {
    const nowMs = this.#connecting.clock.now();
    for (const learned of this.#learned)
      if (!learned.isBeingChecked && nowMs - learned.checkedAtMs >= RECHECK_MS)
        unawaited(this.#check(learned));
  }

  async #check(learned: Learned): Promise<void> {
    const { clock } = this.#connecting;
    learned.isBeingChecked = true;
    learned.checkedAtMs = clock.now();
    const hasPassed = (await groupAt(this.#connecting, learned.address)) === learned.group;
    learned.isBeingChecked = false;
    learned.passedAtMs = hasPassed ? clock.now() : -Infinity;
    if (hasPassed && this.#learned.includes(learned)) this.#onPass();
  }
}

/** Asks without credentials, since the address may have passed to another cluster. The network checks the certificate. */
async function groupAt({ net, clock }: Connecting, address: string): Promise<unknown> {
  const options = { path: GROUP_PATH, maxPayloadBytes: 1_024, timeoutMs: CHECK_MS };
  const connection = await net.connect(address, options).catch(() => null);
  if (connection === null) return null;
  const answer = new Promise((resolve) => {
    connection.onMessage = resolve;
    connection.onClose = () => resolve(null);
  });
  const group = await within(clock, CHECK_MS, answer, () => null);
  connection.close(CLOSE.normal, '');
  return group;
}

function isSameAddress(one: string, other: string): boolean {
  const plain = (address: string): string =>
    address.toLowerCase().replace(/^(?:localhost|\[::1\]):/, '127.0.0.1:');
  return plain(one) === plain(other);
}
