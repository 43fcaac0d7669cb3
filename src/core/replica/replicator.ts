import { indexPlus, type LogIndex, type ReplicaId, type Term } from "../../base/ids.ts";
import { KIB, limits, MIB } from "../../base/limits.ts";
import { isLarge } from "../../base/topics/size-limits.ts";
import { type Effect, EntryKind, type Event, type Member, type Message } from "../consensus/types.ts";
import type { Frame, Log } from "../storage/log.ts";
import type { Snapshot } from "../storage/replica-store.ts";
import { entryOf } from "./frames.ts";
import type { Payload, Peers } from "./replica-ports.ts";
import type { Inflight, ReplicationBudget } from "./replication-budget.ts";
import type { ReplicationDelay, ReplicationDelays } from "./replication-delays.ts";

/** The maximum size of the frames in one append message. A single frame may be larger. */
const APPEND_BYTES_MAX = limits.sharedMessageBytes;
/**
 * The maximum size of the frames in one append message if they were read from disk. A single frame may be larger. The
 * limit is lower than `APPEND_BYTES_MAX`, because messages to followers that keep up may have to wait behind such a
 * message.
 */
const READ_BYTES_MAX = APPEND_BYTES_MAX / 2;
/**
 * Entries are sent to a follower only while fewer bytes than this are queued for its broker. Otherwise, the core
 * repeats its request after a heartbeat interval.
 */
const LINK_BYTES_MAX = 16 * MIB;
/**
 * The maximum growth of a log that is exempt from the throttle at once, for example after the broker of a learner was
 * down.
 */
const GROWTH_BYTES_MAX = 256 * MIB;
/**
 * Fewer bytes than this are sent again even if they may be in transit, because a copy costs less than the wait for a
 * confirmation.
 */
const TRACKED_BYTES_MIN = 16 * KIB;

export interface ReplicatorOptions {
  readonly log: Pick<Log, "logStart" | "bytes" | "readCached" | "read">;
  readonly budget: ReplicationBudget;
  /** Returns the bytes in flight to a member, as the core counts them. 0 if this replica does not lead. */
  readonly inflightBytes: (to: ReplicaId) => number;
  /** Returns the last log index that a member has acknowledged. Undefined if this replica does not lead. */
  readonly matchOf: (to: ReplicaId) => LogIndex | undefined;
  readonly isLearner: (to: ReplicaId) => boolean;
  readonly delays: ReplicationDelays;
  /**
   * Whether this replica still leads in the given term. Entries that were read for one term must not be sent in
   * another.
   */
  readonly leads: (term: Term) => boolean;
  readonly send: (to: Member, message: Message<Payload>) => boolean;
  readonly peers: Pick<Peers, "queuedBytes" | "takesRecords" | "trackTransit">;
  readonly snapshotForFollower: () => Promise<Snapshot | undefined>;
  readonly step: (event: Event<Payload>) => void;
  readonly failed: (error: Error) => void;
}

type Replicate = Extract<Effect<Payload>, { kind: "replicate" }>;

/**
 * Consecutive entries, or a snapshot, that were sent to one follower. The core repeats a message after a fixed time
 * without a reply. On a slow link, the copies would queue up behind the original and leave no bandwidth for new
 * entries, so nothing is repeated while it is in transit.
 */
interface Transfer {
  readonly term: Term;
  readonly bytes: number;
  readonly isInTransit: (() => boolean) | undefined;
}

const delaysRepetition = (transfer: Transfer | undefined, term: Term): boolean =>
  transfer?.term === term && transfer.bytes >= TRACKED_BYTES_MIN && transfer.isInTransit?.() === true;

/**
 * A large entry that a follower has not acknowledged yet. The transfer may outlast the core's timeout, so the core's
 * next request is held back until the transfer has ended. Later entries would overtake it, and a repetition would
 * double its cost.
 */
interface LargeTransfer extends Transfer {
  readonly index: LogIndex;
  held?: Replicate;
}

/** The bytes in flight to one follower, and the `Inflight` that counts them. */
interface Sent {
  readonly to: Member;
  bytes: number;
  inflight: Inflight;
  readonly delay: ReplicationDelay;
  entries?: Transfer & { readonly after: LogIndex; readonly through: LogIndex };
  snapshot?: Transfer;
  large?: LargeTransfer | undefined;
  /** The last request whose first entry was a record batch for which the follower's disk had no room. */
  heldUp?: Replicate;
  /**
   * For a throttled learner: the size of the log at the last read, and the bytes by which the log has grown and that
   * were not read yet.
   */
  growth?: { logBytes: number; unreadBytes: number } | undefined;
}

/**
 * Carries out the core's `replicate` and `send-snapshot` effects. Entries in memory are sent immediately if the budget
 * allows it. Others are first read from disk.
 */
export class Replicator {
  readonly #options: ReplicatorOptions;
  /** The bytes that this replica has counted in the budget, by follower. */
  #sent: Map<ReplicaId, Sent> | undefined;

  constructor(options: ReplicatorOptions) {
    this.#options = options;
  }

  replicate(effect: Replicate): void {
    if (effect.through <= effect.previous.index) return this.#sendAppend(effect, []);
    const { budget, log } = this.#options;
    const next = indexPlus(effect.previous.index, 1);
    const sent = this.#sent?.get(effect.to.replicaId);
    if (sent?.large?.term === effect.term) {
      sent.large.held = effect;
      return;
    }
    const entries = sent?.entries;
    const isRepetition = entries !== undefined && next > entries.after && next <= entries.through;
    if (isRepetition && delaysRepetition(entries, effect.term)) return this.#sendNothing(effect);
    // If the next entry is in memory, this follower has nearly caught up, and no longer waits behind followers that
    // need reads from disk.
    const isCatchingUp = this.#inflightTo(effect.to) === budget.catchUp;
    if (isCatchingUp && next > log.logStart.index && log.readCached(next, next, 1, "outline") !== undefined)
      this.#countIn(effect.to, budget.cached);
    this.#inflightTo(effect.to).whenRoom(effect.to.nodeId, () => this.#sendEntries(effect));
  }

  /**
   * Updates the budget after the core has handled an event. Bytes that are no longer in flight make room for other
   * followers.
   */
  updateBudget(): void {
    if (this.#sent === undefined) return;
    for (const sent of this.#sent.values()) {
      const { to, bytes, delay } = sent;
      this.#count(to, this.#options.inflightBytes(to.replicaId));
      // An acknowledgement reduces the bytes in flight. They are 0 while the leader does not know whether the message
      // was lost.
      if (delay.isMeasuring && (sent.bytes < bytes || sent.bytes === 0))
        delay.acknowledged(this.#options.matchOf(to.replicaId));
      if (sent.large !== undefined && this.#hasEnded(to, sent.large)) this.#endLarge(sent);
    }
  }

  #hasEnded(to: Member, { term, index, isInTransit }: LargeTransfer): boolean {
    const { leads, matchOf } = this.#options;
    return !leads(term) || (matchOf(to.replicaId) ?? index) >= index || isInTransit?.() !== true;
  }

  #endLarge(sent: Sent): void {
    const { to, large } = sent;
    if (large === undefined) return;
    sent.large = undefined;
    this.#options.budget.large.count(to.nodeId, -large.bytes);
    const { held } = large;
    if (held === undefined) return;
    if (held.previous.index === this.#options.matchOf(to.replicaId)) this.replicate(held);
    else this.#sendNothing(held);
  }

  /**
   * Sends the requested entries. Runs when there is room in the budget. By then, the term may be over and the log may
   * have changed.
   */
  #sendEntries(effect: Replicate, isPaced = false): void {
    const { log, peers, budget, leads } = this.#options;
    const { nodeId } = effect.to;
    const from = indexPlus(effect.previous.index, 1);
    // The log may already begin after `from`. The core learns this after the new log start is on disk, and then
    // requests a snapshot.
    if (
      !leads(effect.term) ||
      from <= log.logStart.index ||
      peers.queuedBytes(nodeId) >= LINK_BYTES_MAX ||
      this.#isStillHeldUp(effect)
    ) {
      this.#sendNothing(effect);
      return;
    }
    // A follower whose disk is full accepts no records. For it, one frame is enough to see whether the next entry is a
    // record batch.
    const bytesMax = peers.takesRecords(nodeId) ? APPEND_BYTES_MAX : 1;
    const frames = log.readCached(from, effect.through, bytesMax);
    if (frames !== undefined) {
      this.#countIn(effect.to, budget.cached);
      this.#sendFrames(effect, frames);
      return;
    }
    // Other reads may have used up the room while this one waited for the throttle. It then waits for both again, so
    // that it exceeds neither.
    if (this.#inflightTo(effect.to) !== budget.catchUp || (isPaced && !budget.catchUp.hasRoom(nodeId))) {
      this.#countIn(effect.to, budget.catchUp);
      budget.catchUp.whenRoom(nodeId, () => this.#sendEntries(effect));
      return;
    }
    const pay = this.#payerFor(effect, isPaced);
    if (pay === undefined) budget.fill?.whenAllowed(() => this.#sendEntries(effect, true));
    else if (budget.tryBeginRead()) this.#readThenSend(effect, Math.min(bytesMax, READ_BYTES_MAX), pay);
    else this.#sendNothing(effect);
  }

  /**
   * Returns the function that accounts for the bytes of a read; undefined if the read must wait for the throttle first.
   * The growth of the log is exempt from the throttle. Otherwise a learner would never catch up with producers that
   * write faster.
   */
  #payerFor({ to }: Replicate, isPaced: boolean): ((bytes: number) => void) | undefined {
    const { budget, log, isLearner } = this.#options;
    const { fill } = budget;
    const sent = this.#sentTo(to);
    if (fill?.isLimited !== true || !isLearner(to.replicaId)) {
      sent.growth = undefined;
      return () => undefined;
    }
    if (isPaced) return (bytes) => fill.count(bytes);
    sent.growth ??= { logBytes: log.bytes, unreadBytes: 0 };
    const { growth } = sent;
    growth.unreadBytes = Math.min(growth.unreadBytes + Math.max(0, log.bytes - growth.logBytes), GROWTH_BYTES_MAX);
    growth.logBytes = log.bytes;
    if (growth.unreadBytes <= 0) return undefined;
    return (bytes) => {
      growth.unreadBytes -= bytes;
    };
  }

  #readThenSend(effect: Replicate, bytesMax: number, pay: (bytes: number) => void): void {
    const { log, budget, leads, failed } = this.#options;
    const { nodeId } = effect.to;
    const from = indexPlus(effect.previous.index, 1);
    budget.catchUp.count(nodeId, READ_BYTES_MAX);
    // The most that the read can return is paid in advance, so that the throttle does not start further reads before
    // this one has ended.
    pay(bytesMax);
    log
      .read(from, effect.through, bytesMax)
      .finally(() => budget.endRead())
      .then(
        (frames) => {
          pay(frames.reduce((sum, { body }) => sum + body.length, -bytesMax));
          // In a later term, other entries may have these log indexes.
          if (leads(effect.term)) this.#sendFrames(effect, frames);
          else this.#sendNothing(effect);
        },
        (error: Error) => {
          this.#sendNothing(effect);
          // If the entry was dropped during the read, the error is expected.
          if (from > log.logStart.index) failed(error);
        },
      )
      .finally(() => budget.catchUp.count(nodeId, -READ_BYTES_MAX));
  }

  sendSnapshot(to: Member, term: Term): void {
    const { step, send, leads, snapshotForFollower, failed, peers } = this.#options;
    if (delaysRepetition(this.#sent?.get(to.replicaId)?.snapshot, term))
      return step({ kind: "snapshot-sent", to: to.replicaId, term });
    snapshotForFollower().then((snapshot) => {
      if (snapshot === undefined || !leads(term)) {
        step({ kind: "snapshot-sent", to: to.replicaId, term });
        return;
      }
      const { index, term: at, configuration, nextOffset, state } = snapshot;
      const isSent = send(to, {
        kind: "snapshot",
        term,
        snapshot: { index, term: at, configuration },
        state: { nextOffset, state },
      });
      if (isSent)
        this.#sentTo(to).snapshot = { term, bytes: state.length, isInTransit: peers.trackTransit?.(to.nodeId) };
      step({ kind: "snapshot-sent", to: to.replicaId, term, ...(isSent && { snapshot: { index, term: at } }) });
    }, failed);
  }

  #sendNothing({ to, term }: Replicate): void {
    this.#options.step({ kind: "replicated", to: to.replicaId, term, bytes: 0 });
  }

  /**
   * Sends the frames. A follower whose disk is full gets only those before the first record batch, for example trims,
   * which free space.
   */
  #sendFrames(effect: Replicate, frames: readonly Frame[]): void {
    const records = this.#options.peers.takesRecords(effect.to.nodeId)
      ? -1
      : frames.findIndex((frame) => frame.kind === EntryKind.records);
    if (records === 0) {
      this.#sentTo(effect.to).heldUp = effect;
      return this.#sendNothing(effect);
    }
    // A large frame exceeds the size of every read, so it comes alone.
    const [first] = frames;
    if (first === undefined || !isLarge(first.body.length))
      this.#sendAppend(effect, records < 0 ? frames : frames.slice(0, records));
    else if (this.#options.budget.large.hasRoom(effect.to.nodeId)) this.#sendLarge(effect, first);
    else this.#awaitLargeRoom(effect, first.body.length);
  }

  /** The entry is read again after the wait, because thousands of replica sets may wait. */
  #awaitLargeRoom(effect: Replicate, bytes: number): void {
    const { log, budget, leads, failed, peers } = this.#options;
    const { nodeId } = effect.to;
    const index = indexPlus(effect.previous.index, 1);
    const isWanted = (): boolean => leads(effect.term) && index > log.logStart.index;
    budget.large.whenRoom(nodeId, () => {
      if (!isWanted() || peers.queuedBytes(nodeId) >= LINK_BYTES_MAX) return this.#sendNothing(effect);
      budget.large.count(nodeId, bytes);
      Promise.resolve(log.readCached(index, index, 1) ?? log.read(index, index, 1))
        .then(
          ([frame]) => (frame !== undefined && isWanted() ? this.#sendLarge(effect, frame) : this.#sendNothing(effect)),
          (error: Error) => (isWanted() ? failed(error) : this.#sendNothing(effect)),
        )
        .finally(() => budget.large.count(nodeId, -bytes));
    });
  }

  /** The core learns a size of 0, because its window feeds the budget of the other entries. */
  #sendLarge(effect: Replicate, frame: Frame): void {
    const { to, term, previous, commit, round } = effect;
    const { send, peers, budget, step } = this.#options;
    if (!send(to, { kind: "append", term, previous, commit, round, entries: [entryOf(frame)] }))
      return this.#sendNothing(effect);
    const sent = this.#sentTo(to);
    const bytes = frame.body.length;
    budget.large.count(to.nodeId, bytes);
    this.#endLarge(sent);
    sent.large = { term, index: frame.index, bytes, isInTransit: peers.trackTransit?.(to.nodeId, true) };
    step({ kind: "replicated", to: to.replicaId, term, bytes: 0, through: frame.index });
  }

  /**
   * Whether the next entry is known to be a record batch for a full disk. The core repeats its request with every
   * heartbeat, and each would read the batch.
   */
  #isStillHeldUp({ to, term, previous }: Replicate): boolean {
    const heldUp = this.#sent?.get(to.replicaId)?.heldUp;
    return (
      heldUp?.term === term && heldUp.previous.index === previous.index && !this.#options.peers.takesRecords(to.nodeId)
    );
  }

  #sendAppend(effect: Replicate, frames: readonly Frame[]): void {
    const { to, term, previous, commit, round } = effect;
    const isSent = this.#options.send(to, {
      kind: "append",
      term,
      previous,
      commit,
      round,
      entries: frames.map(entryOf),
    });
    const last = frames.at(-1);
    let bytes = 0;
    for (const frame of frames) bytes += frame.body.length;
    if (isSent) {
      this.#count(to, this.#counted(to) + bytes);
      if (bytes > 0 && last !== undefined) this.#sentTo(to).delay.sent(last.index);
      if (last !== undefined) this.#trackEntries(effect, last.index, bytes);
      this.#options.step({ kind: "replicated", to: to.replicaId, term, bytes, through: last?.index ?? previous.index });
    } else this.#options.step({ kind: "replicated", to: to.replicaId, term, bytes });
  }

  #trackEntries({ to, term, previous }: Replicate, through: LogIndex, bytes: number): void {
    const sent = this.#sentTo(to);
    const earlier = sent.entries?.term === term && sent.entries.through === previous.index ? sent.entries : undefined;
    const isInTransit = this.#options.peers.trackTransit?.(to.nodeId);
    sent.entries = {
      term,
      after: earlier?.after ?? previous.index,
      through,
      bytes: (earlier?.bytes ?? 0) + bytes,
      isInTransit,
    };
  }

  #inflightTo(to: Member): Inflight {
    return this.#sent?.get(to.replicaId)?.inflight ?? this.#options.budget.cached;
  }

  /** From now on, counts the bytes in flight to this follower in the given `Inflight`. */
  #countIn(to: Member, inflight: Inflight): void {
    const former = this.#inflightTo(to);
    if (former === inflight) return;
    const sent = this.#sentTo(to);
    former.count(to.nodeId, -sent.bytes);
    sent.inflight = inflight;
    inflight.count(to.nodeId, sent.bytes);
  }

  #counted(to: Member): number {
    return this.#sent?.get(to.replicaId)?.bytes ?? 0;
  }

  #count(to: Member, bytes: number): void {
    const before = this.#counted(to);
    if (bytes === before) return;
    // The object is changed in place, and kept when its bytes fall to 0, because this method runs for every append
    // message.
    const sent = this.#sentTo(to);
    sent.bytes = bytes;
    sent.inflight.count(to.nodeId, bytes - before);
  }

  #sentTo(to: Member): Sent {
    this.#sent ??= new Map();
    return this.#sent.getOrInsertComputed(to.replicaId, () => ({
      to,
      bytes: 0,
      inflight: this.#options.budget.cached,
      delay: this.#options.delays.follower(to.nodeId),
    }));
  }
}
