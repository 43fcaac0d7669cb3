import { assert } from "../../base/assert.ts";
import { type QuireError, toQuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { abortable } from "../../base/waiting.ts";
import { callUnary } from "../../wire/call.ts";
import type { CommitAnswerMessage, CommitOffsetsResponse } from "../../wire/generated/messages.ts";
import { groupService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import { isRefusal } from "../access/refusal.ts";
import { type Connections, closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type OwnedPartition, PartitionCommits } from "./partition-commits.ts";

export interface OffsetCommitterParts {
  readonly group: string;
  readonly memberId: string;
  readonly commitIntervalMs: number;
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
}

/** The number of consecutive failures per logged warning. The other failures are logged at debug level. */
const FAILURES_PER_WARNING = 20;
/** Used instead of an address if any broker may receive the request and forward it to the leaders. */
const ANY_BROKER = "";

/**
 * Commits the offsets of one consumer. Sends each leader one request at a time, with the offsets of many partitions.
 * Records that are processed during a request are covered by the next request. Failed commits are retried. If a broker
 * permanently refuses a commit, no more offsets of that partition are committed.
 */
export class OffsetCommitter {
  readonly #parts: OffsetCommitterParts;
  readonly #dirty = new Set<PartitionCommits>();
  /** The addresses of brokers that have a request in flight. */
  readonly #busy = new Set<string>();
  readonly #closed = new AbortController();
  #isScheduled = false;
  #scheduledMs = Number.POSITIVE_INFINITY;
  #cancelScheduled: () => void = () => {};

  constructor(parts: OffsetCommitterParts) {
    this.#parts = parts;
  }

  /**
   * Starts to commit the offsets of a partition.
   *
   * @param committed the committed offset; -1 if there is none
   * @param onLost called at most once, if a broker permanently refuses a commit, usually because the partition has
   *   another owner
   */
  track(owned: OwnedPartition, committed: number, onLost: (error: QuireError) => void): PartitionCommits {
    return new PartitionCommits(owned, committed, {
      onChange: (commits, isUrgent) => this.#changed(commits, isUrgent),
      onLost,
    });
  }

  close(): void {
    this.#cancelScheduled();
    this.#closed.abort(closedError());
    for (const commits of this.#dirty) commits.close(closedError());
    this.#dirty.clear();
  }

  #changed(commits: PartitionCommits, isUrgent: boolean): void {
    if (this.#closed.signal.aborted) return commits.close(closedError());
    this.#dirty.add(commits);
    this.#schedule(isUrgent ? 0 : this.#parts.commitIntervalMs);
  }

  #schedule(delayMs: number): void {
    const { clock } = this.#parts.ports;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#isScheduled && this.#scheduledMs <= atMs) return;
    this.#cancelScheduled();
    this.#isScheduled = true;
    this.#scheduledMs = atMs;
    let isCancelled = false;
    const run = (): void => {
      if (isCancelled) return;
      this.#isScheduled = false;
      if (!this.#closed.signal.aborted) this.#commitAll();
    };
    if (delayMs > 0) {
      const timer = clock.after(delayMs, run);
      this.#cancelScheduled = () => timer.cancel();
    } else {
      clock.soon(run);
      this.#cancelScheduled = () => {
        isCancelled = true;
      };
    }
  }

  /**
   * Sends the offsets to commit, in one request for each leader that has no request in flight. After a failed commit, a
   * partition is included again only when its retry delay has passed.
   */
  #commitAll(): void {
    const nowMs = this.#parts.ports.clock.monotonicMs();
    const requests = new Map<string, PartitionCommits[]>();
    for (const commits of this.#dirty) {
      if (!commits.isDirty) this.#dirty.delete(commits);
      if (!commits.isDirty || commits.isInFlight || commits.retryMs > nowMs) continue;
      const { topic, partition } = commits.owned;
      // After two failures in a row, the commit is sent to any broker, because another broker may still reach the
      // leader.
      const address =
        commits.failuresInRow > 1
          ? ANY_BROKER
          : (this.#parts.metadata.cache.leader(topic, partition)?.address ?? ANY_BROKER);
      if (this.#busy.has(address)) continue;
      const request = requests.get(address);
      if (request === undefined) requests.set(address, [commits]);
      else if (request.length < limits.offsetsPerRequest) request.push(commits);
    }
    for (const [address, request] of requests) void this.#send(address, request);
    this.#scheduleRetries(nowMs);
  }

  /**
   * Schedules the next attempt for failed commits whose retry delay has not passed. Other commits may wait for a
   * request in flight. They need no timer, because `#send` schedules them when the request ends.
   */
  #scheduleRetries(nowMs: number): void {
    let wakeMs = Number.POSITIVE_INFINITY;
    for (const commits of this.#dirty)
      if (commits.isDirty && !commits.isInFlight && commits.retryMs > nowMs) wakeMs = Math.min(wakeMs, commits.retryMs);
    if (wakeMs !== Number.POSITIVE_INFINITY) this.#schedule(Math.max(1, wakeMs - nowMs));
  }

  async #send(address: string, request: readonly PartitionCommits[]): Promise<void> {
    this.#busy.add(address);
    for (const commits of request) commits.isInFlight = true;
    const offsets = request.map((commits) => commits.processed);
    let answers: readonly CommitAnswerMessage[] = [];
    let failure: QuireError | undefined;
    try {
      ({ answers } = await this.#call(address, request));
      assert(answers.length === request.length, "a broker answers each commit");
    } catch (thrown) {
      failure = toQuireError(thrown);
    }
    this.#busy.delete(address);
    for (const [at, commits] of request.entries()) {
      commits.isInFlight = false;
      this.#answered(commits, offsets[at] ?? -1, answers[at], failure);
    }
    if (this.#closed.signal.aborted) return;
    for (const commits of this.#dirty) if (!commits.isDirty) this.#dirty.delete(commits);
    if (this.#dirty.size === 0) return;
    const isUrgent = [...this.#dirty].some((commits) => commits.hasWaiters);
    this.#schedule(isUrgent ? 0 : this.#parts.commitIntervalMs);
  }

  async #call(address: string, request: readonly PartitionCommits[]): Promise<CommitOffsetsResponse> {
    const { group, memberId, options, ports, metadata, connections } = this.#parts;
    const { signal } = this.#closed;
    const message = {
      group,
      memberId,
      commits: request.map((commits) => ({ ...commits.owned, offset: commits.processed })),
    };
    if (address === ANY_BROKER) return await metadata.calls.call(groupService.CommitOffsets, message, { signal });
    const terms = { address, isOverdue: connections.waits.isSlow, needsReadyBroker: true };
    return await connections.waits.attempt(terms, signal, async (ended) => {
      const client = await abortable(connections.ready(address, "control", options.requestTimeoutMs), ended);
      return await callUnary(client, groupService.CommitOffsets, message, {
        deadline: ports.clock.wallMs() + options.requestTimeoutMs,
        signal: ended,
      });
    });
  }

  /** @param failure the error of the whole request */
  #answered(
    commits: PartitionCommits,
    offset: number,
    answer: CommitAnswerMessage | undefined,
    failure: QuireError | undefined,
  ): void {
    const { options, ports, metadata } = this.#parts;
    const { topic, partition } = commits.owned;
    if (answer !== undefined && answer.leader !== null) metadata.hint(topic, partition, answer.leader);
    const error = failure ?? (answer?.error == null ? undefined : fromStatus(answer.error));
    if (error === undefined) return commits.onCommitted(Math.max(offset, answer?.offset ?? -1));
    if (this.#closed.signal.aborted) return;
    // Only an error for this partition can mean that another member owns it. If the whole request failed, the commit is
    // retried.
    if (isRefusal(error) || (error.retry === "never" && failure === undefined)) return commits.onRefused(error);
    commits.failuresInRow += 1;
    const details = { topic, partition, offset, failures: commits.failuresInRow, error };
    if (commits.failuresInRow % FAILURES_PER_WARNING === 0)
      options.logger.warn(details, "an offset could not be committed for some time; trying again");
    else options.logger.debug(details, "an offset could not be committed; trying again");
    const delayMs = commits.failuresInRow === 1 ? 0 : retryDelayMs(commits.failuresInRow, options, ports.random, error);
    commits.retryMs = ports.clock.monotonicMs() + delayMs;
  }
}
