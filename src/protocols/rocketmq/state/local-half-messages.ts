import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Timer } from "../../../base/ports.ts";
import { runSliced, type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { copiedPartition } from "../../../core/broker/copies/copied-partition.ts";
import type { CopyTarget } from "../../../core/broker/copies/copies-port.ts";
import { CopyState } from "../../../core/broker/copies/state/copy-state.ts";
import type { DecodedRecord } from "../../../core/broker/formats/record-codec.ts";
import type { LeaderServices } from "../../../core/broker/leader-services.ts";
import { confirm } from "../../../core/broker/partition/confirm-read.ts";
import type { LeaderPart } from "../../../core/broker/partition/leader-parts.ts";
import { findState } from "../../../core/broker/partition/partition-state.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { Replica } from "../../../core/replica/replica-ports.ts";
import { decodeHalfPage, type HalfCapturePage, HalfCaptures } from "./half-captures.ts";
import { HalfLeader, halfLimitReached } from "./half-leader.ts";
import {
  type AskProducers,
  type HalfMessage,
  type HalfReport,
  type HalfSelection,
  halfLimits,
  type ListedHalfMessage,
} from "./half-messages-port.ts";
import { HalfState } from "./half-state.ts";

const TICK_MS = 1_000;

/** The half messages of the partitions that this broker leads. Without any, it has no timer. */
export class LocalHalfMessages implements LeaderPart {
  /** Set when the protocol starts. Nothing is checked until then. */
  ask: AskProducers | undefined;
  readonly #options: LeaderServices;
  readonly #leaders = new Set<HalfLeader>();
  readonly #captures: HalfCaptures;
  #timer: Timer | undefined;
  /** The size in all replicas at the last tick, plus the messages that were admitted since. */
  #bytes = 0;
  #isMeasuring = false;
  readonly #wake = (): void => this.#tick();

  constructor(options: LeaderServices) {
    this.#options = options;
    this.#captures = new HalfCaptures(options.deadlines);
    options.view.watch(({ leaders }) => {
      for (const id of leaders) this.#leaderChanged(id);
    });
  }

  /** @throws QuireError as `ServedPartitions.serving` */
  at(at: TopicPartition): HalfLeader {
    return this.#leaderOf(at, this.#options.partitions.serving(at).replica);
  }

  /** Returns messages in the order of their transaction ids. The answer is linearizable. */
  async list(at: TopicPartition, { state, after = "", countMax }: HalfSelection): Promise<ListedHalfMessage[]> {
    const { replica } = this.#options.partitions.serving(at);
    await confirm(this.#options, at, replica);
    return [...(findState(replica, HalfState)?.messages.values() ?? [])]
      .filter((message) => message.transactionId > after && message.state === (state ?? message.state))
      .sort((a, b) => (a.transactionId < b.transactionId ? -1 : 1))
      .slice(0, countMax)
      .map(({ record, ...message }) => {
        const { value = Buffer.alloc(0) } = this.recordOf({ record });
        return {
          ...message,
          partition: at.partition,
          valueBytes: value.length,
          preview: value.toString("base64", 0, halfLimits.previewBytes),
        };
      });
  }

  recordOf({ record }: Pick<HalfMessage, "record">): DecodedRecord {
    return this.#options.records.decode(Buffer.from(record, "base64"));
  }

  /** Has an item for each led partition with half messages. */
  report(): HalfReport[] {
    const nowMs = this.#options.time.now().latestMs;
    return [...this.#leaders].flatMap(({ at, state: { messages, messageBytes } }) => {
      if (messages.size === 0) return [];
      const undecided = [...messages.values()].filter(({ state }) => state === "undecided");
      const oldestAgeMs = Math.floor(undecided.reduce((oldest, { storedMs }) => Math.max(oldest, nowMs - storedMs), 0));
      return {
        ...at,
        undecided: undecided.length,
        dead: messages.size - undecided.length,
        bytes: messageBytes,
        oldestAgeMs,
      };
    });
  }

  captureHalfMessages(replica: Replica): number {
    return this.#captures.keep(replica);
  }

  async exportPage(at: CopyTarget, capture: number, position: number): Promise<HalfCapturePage> {
    return this.#captures.page(await this.#confirmed(at), capture, position);
  }

  async restorePage(
    at: CopyTarget,
    { page, number, untilMs }: { page: Buffer; number: number; untilMs: number },
  ): Promise<void> {
    const { topic, partition } = at;
    if (!findState(await this.#confirmed(at), CopyState)?.origins.length) {
      throw new QuireError("NOT_A_COPY", `${topic}/${partition} is not a copy; restore its records first`, {
        details: { topic, partition },
      });
    }
    const messages = decodeHalfPage(page, partition, this.#options.records).filter(
      ({ storedMs }) => untilMs === 0 || storedMs <= untilMs,
    );
    await this.at(at).restore(number, messages);
  }

  /** Stops the timer. The next request starts it again, unless the partitions are closed. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #confirmed(at: CopyTarget): Promise<Replica> {
    const replica = copiedPartition(this.#options, at);
    await confirm(this.#options, at, replica);
    return replica;
  }

  #leaderChanged(id: ReplicaSetId): void {
    const { replicaOf, view, partitions } = this.#options;
    const replica = replicaOf(id);
    if (replica?.serving !== true || findState(replica, HalfState) === undefined || !partitions.runs(replica)) return;
    const found = view.partitionOf(id);
    if (found !== undefined) this.#leaderOf({ topic: found.topic.name, partition: found.partition.partition }, replica);
  }

  #start(): void {
    if (this.#timer !== undefined) return;
    // The caller checks the limit next, and the size may be hours old.
    if (!this.#isMeasuring) Array.from(this.#measure());
    this.#timer = this.#options.clock.every(TICK_MS, this.#wake);
  }

  #leaderOf(at: TopicPartition, replica: Replica): HalfLeader {
    this.#start();
    return replica.leadership.state(HalfLeader, () => {
      const leader = new HalfLeader(at, replica, this.#options, {
        takeMemory: (bytes) => this.#takeMemory(bytes),
        stepApplied: () => this.#markCalendar(),
      });
      this.#leaders.add(leader);
      onAbort(replica.leadership.signal, () => this.#leaders.delete(leader));
      this.#markCalendar();
      return leader;
    });
  }

  #takeMemory(bytes: number): void {
    this.#start();
    const limit = halfLimits.bytesPerBroker;
    if (this.#bytes + bytes > limit)
      throw halfLimitReached(`broker ${this.#options.view.self}`, limit, "bytes of half messages");
    this.#bytes += bytes;
  }

  /** Makes the clock of a test cluster stop at the next check. */
  #markCalendar(): void {
    const { calendar } = this.#options.clock;
    if (calendar === undefined) return;
    const messages = [...this.#leaders].flatMap(({ state }) => [...state.messages.values()]);
    const nextMs = messages.reduce(
      (first, { state, dueMs }) => (state === "dead" ? first : Math.min(first, dueMs)),
      Number.POSITIVE_INFINITY,
    );
    calendar.wakeAt(nextMs, this.#wake);
  }

  /**
   * Sums the memory of the half messages in all replicas. A message that is admitted meanwhile may count twice until
   * the next tick.
   */
  *#measure(): Sliced<void> {
    const { view, replicaOf } = this.#options;
    const before = this.#bytes;
    let bytes = sumOf([...this.#leaders], ({ storing }) => storing.bytes);
    yield* scan(view.topics(), ({ assignments }) => {
      for (const { replicaSetId } of assignments) {
        const replica = replicaOf(replicaSetId);
        bytes += (replica && findState(replica, HalfState)?.bytes) ?? 0;
      }
    });
    this.#bytes += bytes - before;
    this.#isMeasuring = false;
  }

  #beginMeasuring(): void {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    void runSliced(this.#options.scheduler.background("housekeeping"), this.#measure());
  }

  #tick(): void {
    const busy = [...this.#leaders].filter(({ state, storing }) => state.bytes + storing.bytes > 0);
    if (busy.length === 0) return this.close();
    this.#beginMeasuring();
    const { ask } = this;
    if (ask !== undefined)
      for (const leader of busy) void leader.tend(ask, 2 * this.#bytes >= halfLimits.bytesPerBroker);
  }
}
