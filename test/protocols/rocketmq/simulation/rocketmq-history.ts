/**
 * What RocketMQ clients have asked for and seen. All times are those of the simulation, and not those of any machine's
 * clock.
 */

/** A message that a producer has sent once. */
export interface Sent {
  readonly id: string;
  readonly tag: string;
  /** A property that some messages lack. */
  readonly amount?: number;
  readonly messageGroup?: string;
  readonly dueMs?: number;
  /** No consumer acknowledges it. */
  readonly alwaysFails?: boolean;
  readonly isHalf?: boolean;
  readonly sentMs: number;
  /** When the send succeeded. */
  storedMs?: number;
  /** Set before the first EndTransaction, and never changed. */
  decision?: "commit" | "rollback";
  isChecked?: boolean;
  mayBeRecalled?: boolean;
  recalledMs?: number;
}

export interface GroupRules {
  readonly name: string;
  readonly isFifo: boolean;
  readonly attemptsMax: number;
  /** Says the same as the group's filter, without the broker's code. */
  readonly wants: (sent: Sent) => boolean;
}

/** The broker has leased the message at some time between `askedMs` and `receivedMs`. */
export interface Delivery {
  readonly group: GroupRules;
  readonly sent: Sent;
  readonly attempt: number;
  readonly handle: string;
  readonly askedMs: number;
  readonly receivedMs: number;
  /** The earliest end of the invisible time. */
  invisibleUntilMs: number;
  /** The earliest end that an unanswered change has asked for. Such a change may take effect after a later one. */
  doubtfulUntilMs?: number;
  /** The first request that ends the message, and when one succeeded. */
  end?: { readonly kind: "ack" | "forward"; readonly askedMs: number; succeededMs?: number };
}

/** "invalid" is INVALID_RECEIPT_HANDLE. After any other failure, the outcome is unknown. */
export type Answer = "ok" | "invalid" | "unknown";
