import { QuireError } from "../../../../base/errors.ts";
import { offset, type ReplicaSetId } from "../../../../base/ids.ts";
import { KIB } from "../../../../base/limits.ts";
import type { FollowedBatches } from "../../../../server/routing/streams/follow/feed-reader.ts";
import { follow } from "../../../../server/routing/streams/follow.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import type { StoredMessage } from "../../model/message.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { Cut } from "../../state/sessions/steps.ts";
import type { Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected, retrying } from "../retrying.ts";
import { fencesBefore } from "./fences-before.ts";
import type { DecodedBatch } from "./message-cache.ts";

export interface FeedReceiver {
  /**
   * Returns the number of matches, by which the feed limits its work in one turn of the event loop. A promise means
   * that the message was not taken, and must be visited again afterwards.
   */
  visit(source: ReplicaSetId, message: StoredMessage): number | Promise<void>;
  /** Follows the visits of a turn. The source waits for a returned promise. */
  advanced?(source: ReplicaSetId, position: number): Promise<void> | undefined;
}

/** The position of a source that begins at its end, until its leader has named that offset. */
export const AT_END = -1;
const PORTION_BYTES = 256 * KIB;
/** About a millisecond. */
export const WORK_PER_STEP = 5_000;
const WORK_PER_MESSAGE = 10;
const CLOSED = new QuireError("CANCELLED", "the feed is closed");

/**
 * Reads the messages of all sources, in the order of each. A source that a growth has added follows the fences in its
 * ancestors. Between two turns of the event loop, exactly the messages before `positions` have been visited.
 */
export class MessageFeed {
  readonly positions: Map<ReplicaSetId, number>;
  readonly #routing: MqttRouting;
  readonly #receiver: FeedReceiver;
  readonly #reading = new Map<ReplicaSetId, AbortController>();
  readonly #waiters = new Map<(error?: QuireError) => void, Cut>();
  /** The sources that wait for a fence, by the ancestor that has it. */
  readonly #held = new Map<ReplicaSetId, (() => void)[]>();
  /** The first offsets that do not apply, because a restored position precedes them. */
  readonly #waived: ReadonlyMap<ReplicaSetId, number>;
  readonly #unwatch: () => void;
  #sources: readonly Source[] = [];

  /**
   * Without `positions`, the present sources begin at their ends. Any other source is new, and begins at its first
   * offset.
   */
  constructor(
    routing: MqttRouting,
    receiver: FeedReceiver,
    positions?: ReadonlyMap<ReplicaSetId, number>,
    waived: Cut = [],
  ) {
    this.#routing = routing;
    this.#receiver = receiver;
    this.#waived = new Map(waived);
    this.positions = new Map(positions ?? routing.mqtt.mappings.sources().map(({ id }) => [id, AT_END]));
    this.#unwatch = routing.view.watch(() => {
      this.#followSources();
      for (const ancestor of this.#held.keys()) this.#wakeDescendants(ancestor);
    });
    this.#followSources();
  }

  /** Resolves when no position is before the cut. @throws QuireError DEADLINE, CANCELLED */
  reach(cut: Cut): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#hasReached(cut)) return resolve();
      const done = (error?: QuireError): void => {
        timer.cancel();
        this.#waiters.delete(done);
        if (error === undefined) resolve();
        else reject(error);
      };
      const { requestMs } = mqttLimits;
      const timer = this.#routing.clock.after(requestMs, () =>
        done(new QuireError("DEADLINE", `the newest messages were not read within ${requestMs} ms; try again`)),
      );
      this.#waiters.set(done, cut);
    });
  }

  /** Returns the present positions in the sources of a cut. */
  at(cut: Cut): Cut {
    return cut.map(([source, earliest]) => [source, this.positions.get(source) ?? earliest]);
  }

  close(): void {
    this.#unwatch();
    for (const reading of this.#reading.values()) reading.abort(CLOSED);
    for (const done of this.#waiters.keys()) done(CLOSED);
  }

  #hasReached(cut: Cut): boolean {
    return cut.every(([source, wanted]) => (this.positions.get(source) ?? AT_END) >= wanted);
  }

  #followSources(): void {
    const sources = this.#routing.mqtt.mappings.sources();
    if (sources === this.#sources) return;
    this.#sources = sources;
    const ids = new Set(sources.map(({ id }) => id));
    for (const [id, reading] of this.#reading) if (!ids.has(id) && this.#reading.delete(id)) reading.abort(CLOSED);
    for (const source of sources) {
      if (this.#reading.has(source.id)) continue;
      const reading = new AbortController();
      this.#reading.set(source.id, reading);
      retrying(this.#routing, reading.signal, () => this.#read(source, reading.signal)).catch(expected);
    }
  }

  async #read(source: Source, signal: AbortSignal): Promise<never> {
    const { id, topic, topicId, partition, firstOffset } = source;
    const { ranges, dropped } = this.#routing.mqtt;
    const { logStartOffset, readableOffset, highWatermark } = await ranges.of(id);
    signal.throwIfAborted();
    const known = this.positions.get(id) ?? firstOffset;
    // Only the recovery from a lost quorum can leave these offsets beyond the end.
    const lowest = firstOffset > highWatermark || this.#waived.get(id) === firstOffset ? 0 : firstOffset;
    const isAtEnd = known === AT_END && (await this.#beginsBehindFences(source, signal));
    signal.throwIfAborted();
    const from = isAtEnd ? readableOffset : Math.min(Math.max(known, lowest), highWatermark);
    dropped.count("retention", Math.max(0, logStartOffset - from), {
      topic,
      partition,
      before: logStartOffset,
      isUnmatched: true,
    });
    const start = offset(Math.max(from, logStartOffset));
    await this.#advance(id, start);
    await this.#awaitAncestors(() => fencesBefore(this.#routing.view, source), signal);
    const reader = follow(
      this.#routing,
      { topic, topicId, partition },
      { kind: "offset", offset: start },
      ownSessionCall(signal),
    );
    try {
      for (;;) await this.#visitAll(source, await reader.next(PORTION_BYTES), signal);
    } catch (thrown) {
      if (!signal.aborted) await this.#skipUnreadable(source, expected(thrown));
      throw thrown;
    } finally {
      reader.close();
    }
  }

  /**
   * Whether the feed has begun behind the fences before a source. Otherwise it must read all of the source, or the last
   * message of a name would be an old one from an ancestor.
   */
  async #beginsBehindFences(source: Source, signal: AbortSignal): Promise<boolean> {
    const fences = fencesBefore(this.#routing.view, source);
    await this.#awaitAncestors(() => fences.map(([ancestor]) => [ancestor, 0]), signal);
    return this.#hasReached(fences);
  }

  /** Like `reach`, without a time limit, and for a cut that changes with the view. */
  async #awaitAncestors(cut: () => Cut, signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      const [ancestor] = cut().find((wanted) => !this.#hasReached([wanted])) ?? [];
      if (ancestor === undefined) return;
      await new Promise<void>((wake) => this.#held.set(ancestor, [...(this.#held.get(ancestor) ?? []), wake]));
    }
  }

  #wakeDescendants(ancestor: ReplicaSetId): void {
    for (const wake of this.#held.get(ancestor) ?? []) wake();
    this.#held.delete(ancestor);
  }

  /** Nobody checks a compressed Kafka batch when it is written. Its damage must not stop the messages behind it. */
  #skipUnreadable(
    { id, topic, partition }: Source,
    { reason, details, message }: QuireError,
  ): Promise<void> | undefined {
    const first = Number(details["offset"]);
    const next = Number(details["nextOffset"]);
    if ((reason !== "CORRUPT_BATCH" && reason !== "RECORD_TOO_LARGE") || Number.isNaN(next)) return undefined;
    this.#routing.mqtt.dropped.count("foreign_record", next - first, { topic, partition, why: message });
    return this.#advance(id, next);
  }

  async #visitAll(
    source: Source,
    { batches, fromOffset, nextOffset }: FollowedBatches,
    signal: AbortSignal,
  ): Promise<void> {
    const { mqtt } = this.#routing;
    let work = 0;
    let isCaughtUp = false;
    for (const fetched of batches) {
      const decoding = mqtt.cache.decode(source.id, fetched);
      const batch = decoding instanceof Promise ? await decoding : decoding;
      if (batch.admitted === undefined && !this.#admit(source, batch, isCaughtUp)) {
        // The publisher's broker may know newer mappings.
        await mqtt.mappings.catchUp();
        isCaughtUp = true;
        this.#admit(source, batch, true);
      }
      signal.throwIfAborted();
      for (const message of batch.admitted ?? []) {
        if (message.offset < fromOffset) continue;
        let visited = this.#receiver.visit(source.id, message);
        while (typeof visited !== "number") {
          await Promise.all([this.#advance(source.id, message.offset), visited]);
          signal.throwIfAborted();
          visited = this.#receiver.visit(source.id, message);
        }
        work += WORK_PER_MESSAGE + visited;
        if (work < WORK_PER_STEP) continue;
        work = 0;
        await (this.#advance(source.id, message.offset + 1) ?? this.#pause());
        signal.throwIfAborted();
      }
      const paused = this.#advance(source.id, batch.baseOffset + batch.recordCount);
      if (paused !== undefined) await paused;
    }
    signal.throwIfAborted();
    if (this.positions.get(source.id) !== nextOffset) await this.#advance(source.id, nextOffset);
  }

  /** The connections write their deliveries at the end of the turn, and would count as congested without it. */
  async #pause(): Promise<void> {
    const { clock, scheduler } = this.#routing;
    await new Promise<void>((resolve) => clock.soon(resolve));
    await scheduler.of({}).turn();
  }

  /** Returns false, and decides nothing, if a name is foreign although the mappings may be out of date. */
  #admit({ topic, partition }: Source, batch: DecodedBatch, isCaughtUp: boolean): boolean {
    const { mappings, dropped } = this.#routing.mqtt;
    const named = batch.messages.filter((message) => message !== undefined);
    const admitted = named.filter(({ name, timestampMs }) => mappings.admits(topic, name, timestampMs));
    if (admitted.length < named.length && !isCaughtUp) return false;
    if (batch.admitted === undefined && admitted.length < batch.recordCount)
      dropped.count("foreign_record", droppedCount(batch, admitted), { topic, partition, offset: batch.baseOffset });
    batch.admitted = admitted;
    return true;
  }

  #advance(source: ReplicaSetId, position: number): Promise<void> | undefined {
    this.positions.set(source, position);
    if (this.#held.size > 0) this.#wakeDescendants(source);
    for (const [done, cut] of this.#waiters) if (this.#hasReached(cut)) done();
    return this.#receiver.advanced?.(source, position);
  }
}

/** Counts the damaged records, and those that were meant for subscribers but are not admitted. */
function droppedCount(
  { baseOffset, recordCount, messages, areMeantForMqtt }: DecodedBatch,
  admitted: readonly StoredMessage[],
): number {
  const damaged = recordCount - messages.length;
  const meant = areMeantForMqtt.filter(Boolean).length;
  return damaged + meant - admitted.filter(({ offset }) => areMeantForMqtt[offset - baseOffset]).length;
}
