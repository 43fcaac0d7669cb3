import { QuireError } from "../../base/errors.ts";
import { mayRetryRead, retryDelayMs } from "../../base/retry.ts";
import { growthInProgress } from "../../base/topics/growth.ts";
import { pause } from "../../base/waiting.ts";
import type { PositionMessage } from "../../wire/messages/messages.ts";
import { fetchService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type ReadOptions, startTimeOf } from "./read-options.ts";
import { atOffset, earliest, latest } from "./topic-position.ts";

/** The maximum number of queries that a broker accepts in one request. */
const QUERIES_PER_REQUEST = 1_000;

/**
 * Converts positions to offsets. A reader converts `latest` and start times before it subscribes. These positions
 * change while records are written, so a retry could otherwise begin at another record.
 */
export class OffsetLookup {
  readonly #metadata: Metadata;
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #uncommitted: boolean;

  /** @param uncommitted whether a search by time finds the records of open and aborted transactions too */
  constructor(metadata: Metadata, options: ClientOptions, ports: ClientPorts, uncommitted = false) {
    this.#uncommitted = uncommitted;
    this.#metadata = metadata;
    this.#options = options;
    this.#ports = ports;
  }

  /**
   * Returns the offset of `position` in each partition. Repeats failed queries, for example for a partition without a
   * leader.
   *
   * @throws QuireError if a retry cannot help or the time limit has passed. Default limit: `deliveryTimeoutMs`. It
   *   begins again after each `QUERIES_PER_REQUEST` answers, because parked partitions must be opened for them. If the
   *   time ends during a retry, the error is that of the previous attempt, because it names the cause.
   */
  async offsets(
    topic: string,
    partitions: readonly number[],
    position: PositionMessage,
    limits: CallLimits,
    signal: AbortSignal,
  ): Promise<Map<number, number>> {
    const { clock, random } = this.#ports;
    const limitMs = limits.timeoutMs ?? this.#options.deliveryTimeoutMs;
    let deadlineMs = clock.monotonicMs() + limitMs;
    const offsets = new Map<number, number>();
    let answeredBefore = 0;
    let failure: QuireError | undefined;
    for (let attempt = 1; offsets.size < partitions.length; attempt++) {
      const missing = partitions.filter((partition) => !offsets.has(partition));
      const asked = this.#childrenFirst(topic, missing).slice(0, QUERIES_PER_REQUEST);
      const queries = asked.map((partition) => ({ topic, partition, position, uncommitted: this.#uncommitted }));
      const remainingMs = Math.max(1, deadlineMs - clock.monotonicMs());
      // A broker that forwards the request to a leader that is cut off waits until the time limit. A search by time can
      // need that long.
      const timeoutMs =
        position.position === "timestampMs"
          ? remainingMs
          : Math.min(remainingMs, attempt * this.#options.requestTimeoutMs);
      const response = await this.#metadata.calls
        .call(fetchService.ListOffsets, { queries }, { ...limits, timeoutMs })
        .catch((error: unknown) => {
          if (!(error instanceof QuireError) || limits.signal?.aborted === true) throw error;
          if (error.reason !== "DEADLINE" || failure === undefined) failure = error;
          if (timeoutMs === remainingMs || signal.aborted || !mayRetryRead(error)) throw failure;
        });
      if (response === undefined) continue;
      const { answers } = response;
      failure = undefined;
      for (const [at, partition] of asked.entries()) {
        const answer = answers[at];
        if (answer === undefined)
          throw new QuireError(
            "INTERNAL",
            `the broker answered ${answers.length} of ${asked.length} queries for offsets`,
          );
        if (answer.leader !== null) this.#metadata.hint(topic, partition, answer.leader);
        if (answer.error === null) offsets.set(partition, answer.offset);
        else failure = fromStatus(answer.error);
      }
      if (offsets.size - answeredBefore >= QUERIES_PER_REQUEST) {
        answeredBefore = offsets.size;
        deadlineMs = clock.monotonicMs() + limitMs;
      }
      if (failure === undefined) continue;
      const delayMs = retryDelayMs(attempt, this.#options, random, failure);
      if (!mayRetryRead(failure) || clock.monotonicMs() + delayMs >= deadlineMs) throw failure;
      await pause(clock, delayMs, signal);
      signal.throwIfAborted();
    }
    return offsets;
  }

  async startPositions(
    topic: string,
    partitions: readonly number[],
    from: ReadOptions["from"],
    limits: CallLimits,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<number, PositionMessage>> {
    if (from === undefined || from === "earliest") return new Map(partitions.map((partition) => [partition, earliest]));
    if (typeof from === "object" && "offset" in from)
      return new Map(partitions.map((partition) => [partition, atOffset(from.offset)]));
    if (typeof from === "object" && "offsets" in from) {
      return new Map(
        partitions.map((partition) => [
          partition,
          from.offsets[partition] === undefined ? earliest : atOffset(from.offsets[partition]),
        ]),
      );
    }
    const timestampMs = startTimeOf(from);
    const position: PositionMessage = timestampMs === undefined ? latest : { position: "timestampMs", timestampMs };
    const offsets = await this.offsets(topic, partitions, position, limits, signal);
    return new Map([...offsets].map(([partition, offset]) => [partition, atOffset(offset)]));
  }

  /** Returns the offset before which reading ends, for each partition with an end offset. */
  async endOffsets(
    topic: string,
    partitions: readonly number[],
    to: ReadOptions["to"],
    limits: CallLimits,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<number, number>> {
    if (to === undefined) return new Map();
    if (to === "latest") return await this.offsets(topic, partitions, latest, limits, signal);
    if ("offset" in to) return new Map(partitions.map((partition) => [partition, to.offset]));
    return new Map(Object.entries(to.offsets).map(([partition, offset]) => [Number(partition), offset]));
  }

  /**
   * Returns the partitions to ask now. During a growth, the parents come after the children. A parent's end could
   * otherwise be before its fence although its child has records, and a reader would miss the records between the two.
   */
  #childrenFirst(topic: string, partitions: readonly number[]): readonly number[] {
    const growth = growthInProgress(this.#metadata.cache.topic(topic) ?? {});
    const children = growth === undefined ? [] : partitions.filter((partition) => partition >= growth.from);
    return children.length > 0 ? children : partitions;
  }
}
