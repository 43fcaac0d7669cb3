import { KIB } from "../../../base/limits.ts";

/** The limits of one connection that no setting changes. */
export const packetLimits = {
  /** The user properties, and the filters, of one packet. Parsed, they take many times their size. */
  listItems: 4_096,
  /** The topic aliases in each direction. */
  aliases: 64,
  /** A longer name gets no alias from the broker. */
  aliasedNameLength: 256,
  reasonLength: 1_000,
  /**
   * Keeps the length of the properties in one byte. With two, the client of Eclipse Paho's tests misreads the codes
   * behind them.
   */
  subackReasonBytes: 124,
  /** The HTTP request that opens a WebSocket. */
  upgradeBytes: 16 * KIB,
  /** The bytes that are read but not parsed, and the parsed requests that wait, above which the socket is paused. */
  readAheadBytes: 32 * KIB,
  /** The memory of a parsed request beside its bytes. */
  requestOverheadBytes: 128,
  /**
   * The unsent bytes above which deliveries wait. At least the high-water mark of a socket, so that `drain` follows.
   */
  congestionBytes: 64 * KIB,
  /** The answers during one congestion above which the socket is paused. */
  unsentAnswerBytes: 256 * KIB,
  /** A payload of this size is passed to each socket without a copy. */
  sharedPayloadBytes: 16 * KIB,
  /** The input after which other connections get a turn. Each packet also counts `requestOverheadBytes`. */
  turnBytes: 256 * KIB,
} as const;
