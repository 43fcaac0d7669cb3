/**
 * The port between an exchange of one protocol and the subscribers of another, as AMQP and MQTT have them. Each side
 * passes on only the messages of its own publishers, so no message returns. src/protocols/README.md has the reasons.
 */
import type { Permission } from "../../base/access/access.ts";
import type { QuireError } from "../../base/errors.ts";
import type { ScopedName } from "../../base/queues/served-queue.ts";
import type { SessionCall } from "../security/session-call.ts";

/** The parts of a message that both sides know. */
export interface CrossingMessage {
  /** Slashes separate its levels, and those of `responseName`. */
  readonly name: string;
  readonly payload: Buffer;
  readonly contentType: string | undefined;
  readonly correlationData: Buffer | undefined;
  readonly responseName: string | undefined;
  readonly ttlMs: number | undefined;
  readonly headers: readonly (readonly [name: string, value: string])[];
}

export interface MessageForExchange extends CrossingMessage {
  /** Whether its publisher waits for an acknowledgement. */
  readonly isAcknowledged: boolean;
  /** The author of a binding needs these permissions to get the message. */
  readonly toRead: readonly Permission[];
}

/** Neither side charges a quota, because the side of the publisher has. */
export interface JoinedExchange {
  /** The permissions that a client of the other side needs on the exchange. */
  readonly needs: Readonly<Record<"read" | "write", readonly Permission[]>>;
  /**
   * Publishes at least the first message, and returns the outcome of each that it has handled: undefined once all its
   * stored queues have it. After PERMISSION_DENIED, no queue has it. Wait for the result before the next call.
   * The call's `remainingMs` limits each wait. No copy leaves after its deadline or its signal.
   */
  publish(messages: readonly MessageForExchange[], call: SessionCall): Promise<readonly (QuireError | undefined)[]>;
}

export interface JoinedSubscribers {
  /** Whether subscribers can get a message with this name. Counts a message that they cannot get. */
  admits(name: string): boolean;
  /** Returns the topic that stores the messages with this name. */
  topicOf(name: string): string;
  /** Returns implied permissions, which only a denial refuses. The names need not be valid. */
  needsOf(operation: "read" | "write", names: readonly string[]): Permission[];
  /** Checks the caller against `needsOf` for writing. */
  denialOf(names: readonly string[], call: SessionCall): QuireError | undefined;
  /** Checks the caller's permissions and the size. */
  refusalOf(message: CrossingMessage, call: SessionCall): QuireError | undefined;
  /**
   * Stores messages that have passed both checks, and returns the errors by position. Never rejects. Messages whose
   * calls have the same signal keep their order.
   */
  publish(messages: readonly CrossingMessage[], call: SessionCall): Promise<ReadonlyMap<number, QuireError>>;
  /** Like `writeBacklog`. */
  backlog(call: SessionCall): Promise<void> | undefined;
}

/** Called at most once, before the broker accepts clients. The exchange need not exist yet. */
export type JoinExchange = (exchange: ScopedName, subscribers: JoinedSubscribers) => JoinedExchange;
