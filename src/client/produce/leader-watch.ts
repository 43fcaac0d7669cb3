import type { QuireError } from "../../base/errors.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { KnownLeader } from "../connection/metadata-cache.ts";
import { ConditionTimer } from "../shared/condition-timer.ts";

/**
 * The time that batches in flight wait for answers from a leader that has been replaced. After this time, their outcome
 * counts as unknown.
 */
const REPLACED_LEADER_MS = 200;

export interface LeaderWatchParts {
  readonly topic: string;
  readonly partition: number;
  readonly metadata: Metadata;
  /** The time in milliseconds without a responding leader after which the client searches for one. */
  readonly stallMs: number;
  /** Called if the client lacks the leader because the topic was deleted, or because it may no longer see the topic. */
  readonly onTopicLost: (error: QuireError) => void;
}

/**
 * Compares the leader to which a partition sends with the one in the metadata, and notices a leader that is replaced or
 * silent.
 */
export class LeaderWatch {
  readonly #parts: LeaderWatchParts;
  /** The leader that was used last. */
  #nodeId = 0;
  #term = 0;
  readonly #replaced = new ConditionTimer();
  readonly #silent = new ConditionTimer();

  constructor(parts: LeaderWatchParts) {
    this.#parts = parts;
  }

  /** The leader according to the metadata. */
  get known(): KnownLeader | undefined {
    const { metadata, topic, partition } = this.#parts;
    return metadata.cache.leader(topic, partition);
  }

  /** Whether the metadata names another leader or term than the one that was used last. */
  get hasChanged(): boolean {
    const { known } = this;
    return known !== undefined && (known.nodeId !== this.#nodeId || known.term !== this.#term);
  }

  /** Whether a leader has a higher term than the one that was used last. */
  isLater({ term }: KnownLeader): boolean {
    return term > this.#term;
  }

  use({ nodeId, term }: KnownLeader): void {
    this.#nodeId = nodeId;
    this.#term = term;
  }

  /** Notes that the partition has no reason to search for a leader: one has responded, or no batch is left. */
  endSilence(): void {
    this.#silent.reset();
  }

  /**
   * Returns whether batches must stop waiting for a leader that was replaced and does not answer. Its process may be
   * suspended, disconnected or dead.
   *
   * @param awaited the address at which batches are in flight, if any
   */
  isReplaced(awaited: string | undefined, nowMs: number): boolean {
    const { known } = this;
    const isElsewhere =
      awaited !== undefined && known !== undefined && known.address !== awaited && this.isLater(known);
    if (this.#replaced.update(isElsewhere, nowMs) < REPLACED_LEADER_MS) return false;
    this.#replaced.reset();
    return true;
  }

  /**
   * Searches for the leader once batches have waited for `stallMs` without one.
   *
   * @param isWaiting whether they wait for an answer of the known leader
   */
  searchIfSilent(isWaiting: boolean, nowMs: number): void {
    const { metadata, topic, stallMs, onTopicLost } = this.#parts;
    if (this.#silent.update(isWaiting || this.known === undefined, nowMs) < stallMs) return;
    metadata.searchLeader();
    metadata.checkAccess(topic, onTopicLost);
    metadata.checkExistence(topic, onTopicLost);
  }
}
