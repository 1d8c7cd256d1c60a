// The fields of heartbeats that are about the links between brokers.

/** The most brokers in each list of `LinksMessage`. */
export const MAX_LINKS = 100;
/** A link that has failed for this long is logged and shown, ms. A broker that has died is known as such by then. */
export const LINK_REPORTED_AFTER_MS = 5_000;

/** A broker to which the sender cannot connect, or which does not answer there. */
export interface FailingLinkMessage {
  readonly broker: string;
  /** The registration of `broker` whose address was tried. */
  readonly incarnation: number;
  readonly address: string;
  readonly reason: string;
  /** For how long every attempt has failed, ms. */
  readonly forMs: number;
}

/** What a broker has found when it connected to other brokers. A broker that sends this also makes checks. */
export interface LinksMessage {
  readonly failing?: readonly FailingLinkMessage[];
  /** The brokers of the last `checkLinks` that have answered at their addresses. */
  readonly reached?: readonly { readonly broker: string; readonly incarnation: number }[];
}
