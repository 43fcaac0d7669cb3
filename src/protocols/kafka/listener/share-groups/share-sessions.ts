import { onAbort } from "../../../../base/on-abort.ts";
import { refuse } from "../admin/refusal.ts";

export const OPEN = 0;
export const CLOSE = -1;
const EPOCH_MAX = 2 ** 31 - 1;
export const SESSIONS_MAX = 10_000;
export const SESSIONS_PER_CONNECTION_MAX = 8;
const PARTITIONS_MAX = 1_000_000;
const PARTITIONS_PER_SESSION_MAX = 10_000;

export interface SharePartition {
  readonly topicId: string;
  readonly partition: number;
}

export const keyOfPartition = ({ topicId, partition }: SharePartition): string => `${topicId} ${partition}`;

export interface SessionOwner {
  readonly name: string;
  readonly worker: string;
}

/** What a broker keeps between the fetches of a member. */
export interface ShareSession extends SessionOwner {
  /**
   * By `keyOfPartition`. Includes partitions that this broker does not know yet, because a client names each only once.
   */
  readonly partitions: Map<string, SharePartition>;
  /** The signal of the connection that has opened the session. */
  readonly signal: AbortSignal;
  readonly unwatch: () => void;
  epoch: number;
  /** The topic of the last response with records. The next fetch begins with another. */
  lastTopicId: string;
  /** The average in that response. It converts a limit of bytes to a number of records. */
  bytesPerRecord: number;
}

const keyOf = ({ name, worker }: SessionOwner): string => `${name} ${worker}`;

/** The share sessions of a broker. A session ends with the connection that has opened it. */
export class ShareSessions {
  readonly #sessions = new Map<string, ShareSession>();
  readonly #countByConnection = new WeakMap<AbortSignal, number>();
  readonly #disconnected: (session: ShareSession) => void;
  #partitions = 0;

  constructor(disconnected: (session: ShareSession) => void) {
    this.#disconnected = disconnected;
  }

  /** Replaces an earlier session of the member, who keeps its records. */
  open(owner: SessionOwner, signal: AbortSignal): ShareSession {
    signal.throwIfAborted();
    const earlier = this.#sessions.get(keyOf(owner));
    if (earlier !== undefined) this.close(earlier);
    const count = this.#countByConnection.get(signal) ?? 0;
    if (this.#sessions.size >= SESSIONS_MAX || count >= SESSIONS_PER_CONNECTION_MAX)
      refuse(
        "SHARE_SESSION_LIMIT_REACHED",
        `a broker has at most ${SESSIONS_MAX} share sessions, and a connection ${SESSIONS_PER_CONNECTION_MAX}; ` +
          "close some",
      );
    const unwatch = onAbort(signal, () => {
      this.close(session);
      this.#disconnected(session);
    });
    const session: ShareSession = {
      ...owner,
      partitions: new Map(),
      signal,
      unwatch,
      epoch: OPEN,
      lastTopicId: "",
      bytesPerRecord: 1,
    };
    this.#countByConnection.set(signal, count + 1);
    this.#sessions.set(keyOf(owner), session);
    return session;
  }

  /** Returns the session of a request that continues or closes it. */
  advance(owner: SessionOwner, epoch: number): ShareSession {
    const session =
      this.#sessions.get(keyOf(owner)) ??
      refuse("SHARE_SESSION_NOT_FOUND", `the member has no session here; fetch with epoch ${OPEN}`);
    const expected = (session.epoch % EPOCH_MAX) + 1;
    if (epoch === CLOSE) this.close(session);
    else if (epoch !== expected)
      refuse("INVALID_SHARE_SESSION_EPOCH", `the epoch is ${epoch} instead of ${expected}; fetch with epoch ${OPEN}`);
    session.epoch = epoch;
    return session;
  }

  change(session: ShareSession, { added, forgotten }: Record<"added" | "forgotten", readonly SharePartition[]>): void {
    if (!this.isOpen(session)) return;
    const { partitions } = session;
    this.#partitions -= partitions.size;
    for (const { topicId, partition } of added)
      partitions.set(keyOfPartition({ topicId, partition }), { topicId, partition });
    for (const at of forgotten) partitions.delete(keyOfPartition(at));
    this.#partitions += partitions.size;
    if (partitions.size <= PARTITIONS_PER_SESSION_MAX && this.#partitions <= PARTITIONS_MAX) return;
    this.close(session);
    const limit = `the limit is ${PARTITIONS_PER_SESSION_MAX}, and ${PARTITIONS_MAX} for all sessions of a broker`;
    refuse(
      "SHARE_SESSION_LIMIT_REACHED",
      `the session has ${partitions.size} partitions; ${limit}: subscribe to fewer topics`,
    );
  }

  isOpen(session: ShareSession): boolean {
    return this.#sessions.get(keyOf(session)) === session;
  }

  close(session: ShareSession): void {
    if (!this.isOpen(session)) return;
    session.unwatch();
    this.#sessions.delete(keyOf(session));
    this.#countByConnection.set(session.signal, (this.#countByConnection.get(session.signal) ?? 1) - 1);
    this.#partitions -= session.partitions.size;
  }
}
