import { Fifo } from "../../base/algorithms/fifo.ts";
import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex } from "../../base/ids.ts";
import type { CoreOptions, Member } from "./types.ts";

/**
 * One member's log as the leader knows it, and the messages in flight to the member (after etcd-io/raft, `tracker/`).
 * `flow` has three values:
 *
 * - `probe`: it is unknown where the logs match, or messages may have been lost. The leader sends one message and waits
 *   for the reply.
 * - `replicate`: the logs match through `match`. The leader sends messages without waiting for replies, up to the
 *   limits of `CoreOptions` (the window).
 * - `snapshot`: the member needs entries that the leader has dropped. The leader sends a snapshot, and no entries until
 *   the member has the snapshot or two election timeouts have passed.
 *
 * Commits depend on `match` alone: the member has confirmed, in this term, that the log on its disk equals the leader's
 * log through that index. `next` and the window only determine which entries are sent.
 */
export class FollowerProgress {
  readonly member: Member;
  flow: "probe" | "replicate" | "snapshot" = "probe";
  match: LogIndex = logIndex(0);
  next: LogIndex;
  /** The newest round of read confirmations that the member has confirmed. */
  round = 0;
  /** The commit index in the last heartbeat to the member. */
  announced: LogIndex = logIndex(0);
  /** Ticks since the member's last reply in this term. */
  silentTicks = 0;
  /** The link to the member's broker is down. Only heartbeats are sent. */
  isDown = false;
  /** Whether the member has replied in this term, and since its link was last down. */
  hasReplied = false;
  /**
   * The member's last reply confirmed no round, which is the sign of a replica in doubt. Only a hint for the choice of
   * a successor.
   */
  isInDoubt = false;
  /** The member's last reply has said that clients read from it. */
  hasReaders = false;
  /**
   * The member has reported readers at some time in this term, so its release understands `isLagging` in heartbeats.
   * The leader keeps reporting the member's lag after the readers have left. Otherwise a client that fetches seldom
   * would always read from a stalled follower.
   */
  hadReaders = false;
  /** See `trackLag`. */
  isLagging = false;
  /**
   * The value of `next` when the core last requested entries or a snapshot for this member. Undefined after the runner
   * has reported the result.
   */
  requested: LogIndex | undefined;
  readonly #options: CoreOptions;
  readonly #inflight = new Fifo<{ readonly through: LogIndex; readonly bytes: number }>();
  #inflightBytes = 0;
  /**
   * Ticks until the leader sends entries, a probe or a snapshot to this member again. A reply can end the wait earlier.
   */
  #waitTicks = 0;
  /** Ticks without a new acknowledgement while messages are in flight. */
  #stalledTicks = 0;
  /** The leader's commit index `#goalTicks` ago, which the member had not acknowledged at the last tick. */
  #goal: LogIndex = logIndex(0);
  #goalTicks = 0;

  constructor(member: Member, next: LogIndex, options: CoreOptions) {
    this.member = member;
    this.next = next;
    this.#options = options;
  }

  /**
   * Ticks after which a message without a reply counts as lost: half an election timeout, which is long enough for a
   * slow sync.
   */
  get #lossTicks(): number {
    return Math.max(2, this.#options.electionTicks >> 1);
  }

  /** Equals `match`; undefined while the leader still searches for the last common entry. */
  get agreed(): LogIndex | undefined {
    return this.flow === "probe" && this.next > indexPlus(this.match, 1) ? undefined : this.match;
  }

  /**
   * The last entry that the member probably has. While the member's broker is down, this is the last entry that it
   * acknowledged before.
   */
  get probableMatch(): LogIndex {
    return this.flow === "probe" ? indexPlus(this.next, -1) : this.match;
  }

  get isWaiting(): boolean {
    return this.#waitTicks > 0;
  }

  get isWindowFull(): boolean {
    return (
      this.#inflight.size >= this.#options.inflightMessagesMax || this.#inflightBytes >= this.#options.inflightBytesMax
    );
  }

  get inflightBytes(): number {
    return this.#inflightBytes;
  }

  /** Whether the member has all entries through `last`, and nothing is in flight to it. */
  isCaughtUp(last: LogIndex): boolean {
    return (
      this.flow === "replicate" && this.match === last && this.requested === undefined && this.#inflight.size === 0
    );
  }

  becomeProbe(next: LogIndex): void {
    assert(next > this.match, "entries that a member has acknowledged are not sent again");
    this.flow = "probe";
    this.next = next;
    this.#clearWindow();
  }

  becomeSnapshot(): void {
    this.flow = "snapshot";
    this.#clearWindow();
  }

  /**
   * Discards the member's acknowledgements, because its process or its disk may have been replaced. The member probably
   * still has the acknowledged entries, so the next probe begins after them. If this method is called again before the
   * member has replied, `match` is already 0. `next` then stays as it is, because otherwise the member would get the
   * whole log again.
   */
  forgetMatch(): void {
    const next = this.flow === "replicate" ? indexPlus(this.match, 1) : this.next;
    this.match = logIndex(0);
    this.becomeProbe(next);
  }

  onProbeSent(): void {
    this.#waitTicks = this.#lossTicks;
  }

  /** Stops waiting for the reply to a probe. */
  onProbeLost(): void {
    if (this.flow === "probe") this.#waitTicks = 0;
  }

  /** Waits for a heartbeat interval before the next attempt, because the runner could send nothing. */
  pause(): void {
    this.#waitTicks = this.#options.heartbeatTicks;
  }

  onSnapshotSent(index: LogIndex): void {
    this.next = indexPlus(index, 1);
    this.#waitTicks = 2 * this.#options.electionTicks;
  }

  onEntriesSent(through: LogIndex, bytes: number): void {
    assert(through >= this.next, "a message contains the next entry");
    if (this.#inflight.size === 0) this.#stalledTicks = 0;
    this.#inflight.push({ through, bytes });
    this.#inflightBytes += bytes;
    this.next = indexPlus(through, 1);
  }

  /**
   * Handles the acknowledgement of all entries through `match`. Returns whether some of them were not acknowledged
   * before.
   */
  acknowledge(match: LogIndex): boolean {
    const hasAdvanced = match > this.match;
    if (hasAdvanced) {
      this.match = match;
      this.#stalledTicks = 0;
    }
    while ((this.#inflight.at(0)?.through ?? Number.POSITIVE_INFINITY) <= match)
      this.#inflightBytes -= this.#inflight.shift()?.bytes ?? 0;
    if (this.next <= match) this.next = indexPlus(match, 1);
    if (this.flow === "probe") {
      this.flow = "replicate";
      this.#waitTicks = 0;
    }
    return hasAdvanced;
  }

  leaveSnapshot(): void {
    assert(this.flow === "snapshot", "a snapshot was in flight");
    this.becomeProbe(this.next > this.match ? this.next : indexPlus(this.match, 1));
  }

  /**
   * Called at each tick. The member lags when it has not reached a commit index within an election timeout, and until
   * it reaches a later one in time.
   */
  trackLag(commit: LogIndex): void {
    const isLate = ++this.#goalTicks >= this.#options.electionTicks;
    if (this.match < this.#goal) {
      this.isLagging ||= isLate;
      return;
    }
    this.isLagging = isLate && this.match < commit;
    this.#goal = commit;
    this.#goalTicks = 0;
  }

  /** Counts one tick. Returns whether the leader should send to the member again. */
  tick(): boolean {
    this.silentTicks++;
    if (this.#waitTicks > 0) {
      this.#waitTicks--;
      if (this.#waitTicks > 0) return false;
      if (this.flow === "snapshot") this.leaveSnapshot();
      return true;
    }
    if (this.flow !== "replicate" || this.#inflight.size === 0) return false;
    this.#stalledTicks++;
    if (this.#stalledTicks < this.#lossTicks) return false;
    this.becomeProbe(indexPlus(this.match, 1));
    return true;
  }

  #clearWindow(): void {
    this.#inflight.clear();
    this.#inflightBytes = 0;
    this.#waitTicks = 0;
    this.#stalledTicks = 0;
  }
}
