import { unreachable } from "../../base/assert.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import type { Timer } from "../../base/ports.ts";
import { partitionNotFound } from "../../base/refusals.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { type Connections, closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { Producer } from "../produce/producer.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { ConditionTimer } from "../shared/condition-timer.ts";
import { type AttemptParts, attemptCommit } from "./attempt-commit.ts";
import { AttemptTimeout } from "./attempt-timeout.ts";
import type { CommitRequest, Fate } from "./commit-request.ts";
import { EndStreams } from "./end-streams.ts";
import { RecordPlacer } from "./record-placer.ts";
import { RegisteredProducers } from "./registered-producers.ts";
import type { StagedRecord } from "./staged-record.ts";

export interface CommitterParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly producer: Producer;
  readonly closing: AbortSignal;
}

interface Waiting {
  readonly request: CommitRequest;
  failures: number;
  isSuspect: boolean;
  /** The monotonic time before which no attempt begins. Infinity during the lookup of a topic. */
  resumeMs: number;
  lastError: QuireError | undefined;
  /**
   * Names the last attempt if a taken job id has aborted it. Its requests are repeated without new ones, whose ids
   * could abort them again and again.
   */
  cohort: symbol | undefined;
}

/**
 * The number of concurrent attempts, for suspect requests and for the others each. Requests that wait meanwhile share
 * the next attempt.
 */
const ATTEMPTS_MAX = 2;
/** An attempt takes no further request when it has this many bytes or requests. */
const ATTEMPT_BYTES = 8 * MIB;
const ATTEMPT_REQUESTS = 20_000;
const TICK_MS = 50;

/**
 * Commits the transactions of one client. Those that are ready at the same time share one transaction of the cluster,
 * which makes small ones cheap. If it is aborted, only the request that has caused this fails, and the others are
 * repeated. A suspect request does not share attempts with the others.
 */
export class Committer {
  readonly #parts: CommitterParts;
  readonly #attemptParts: AttemptParts;
  readonly #streams: EndStreams;
  readonly #timeout = new AttemptTimeout();
  readonly #leaderless = new ConditionTimer();
  /** The lookups in progress, by topic and partition. */
  readonly #lookups = new Map<string, Promise<QuireError | undefined>>();
  readonly #running = { suspect: 0, usual: 0 };
  #waiting: Waiting[] = [];
  #unsettled = 0;
  #whenIdle: (() => void)[] = [];
  #timer: Timer | undefined;
  #isScheduled = false;
  #isStopped = false;

  constructor(parts: CommitterParts) {
    const { options, ports, metadata, producer } = parts;
    this.#streams = new EndStreams(parts.connections, ports.clock);
    const producers = new RegisteredProducers({
      ...parts,
      streams: this.#streams,
      named: () => producer.namedInstance(),
    });
    this.#parts = parts;
    this.#attemptParts = {
      producer,
      metadata,
      producers,
      clock: ports.clock,
      batchBytes: options.transactionBatchBytes,
    };
    metadata.onChange(() => this.#waiting.length > 0 && this.#schedule());
  }

  add(request: CommitRequest): void {
    if (this.#isStopped) return request.done(closedError());
    this.#unsettled += 1;
    this.#waiting.push({
      request,
      failures: 0,
      isSuspect: false,
      resumeMs: 0,
      lastError: undefined,
      cohort: undefined,
    });
    this.#schedule();
  }

  /** Refuses further requests. Resolves when all earlier ones are settled. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#unsettled === 0 ? Promise.resolve() : new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  /** Rejects the waiting requests. Running attempts end too. Call this after `closing` was aborted. */
  close(): void {
    this.#timer?.cancel();
    this.#streams.close();
    for (const waiting of this.#waiting.splice(0)) this.#settle(waiting, closedError());
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.ports.clock.soon(() => {
      this.#isScheduled = false;
      this.#run();
    });
  }

  #run(): void {
    const { ports, options, metadata, closing } = this.#parts;
    if (closing.aborted) return this.close();
    const nowMs = ports.clock.monotonicMs();
    const usual = this.#begin("usual", nowMs);
    const suspect = this.#begin("suspect", nowMs);
    if (this.#leaderless.update(usual.lacksLeader || suspect.lacksLeader, nowMs) >= options.stallMs)
      metadata.searchLeader();
    if (this.#waiting.length === 0) return;
    this.#timer ??= ports.clock.after(TICK_MS, () => {
      this.#timer = undefined;
      this.#run();
    });
  }

  /** Begins an attempt with the requests of one kind that are ready. Also ends those that must wait no longer. */
  #begin(kind: "usual" | "suspect", nowMs: number): { readonly lacksLeader: boolean } {
    const placer = new RecordPlacer(this.#parts.metadata, this.#parts.ports.random);
    const taken: Waiting[] = [];
    const sources = new Set<string>();
    let bytes = 0;
    let lacksLeader = false;
    const mayBegin = this.#running[kind] < ATTEMPTS_MAX;
    for (const waiting of this.#waiting.splice(0)) {
      const hasRoom =
        mayBegin &&
        bytes < ATTEMPT_BYTES &&
        taken.length < ATTEMPT_REQUESTS &&
        (taken[0] ?? waiting).cohort === waiting.cohort;
      const isDue =
        hasRoom &&
        waiting.isSuspect === (kind === "suspect") &&
        waiting.resumeMs <= nowMs &&
        isFirstOfSource(waiting.request, sources);
      const state = this.#reasonToEnd(waiting, nowMs) ?? (isDue ? this.#place(waiting, placer) : "later");
      lacksLeader ||= state === "leaderless";
      if (state instanceof QuireError) this.#settle(waiting, state);
      else if (state !== "ready") this.#waiting.push(waiting);
      else if (taken.push(waiting)) bytes += waiting.request.bytes;
    }
    if (taken.length > 0) {
      void this.#attempt(kind, taken, bytes, placer);
      // Requests for which this attempt had no room may begin another one.
      if (this.#waiting.length > 0) this.#schedule();
    }
    return { lacksLeader };
  }

  #reasonToEnd({ request, lastError, resumeMs }: Waiting, nowMs: number): QuireError | undefined {
    if (resumeMs === Number.NEGATIVE_INFINITY) return lastError;
    if (request.signal?.aborted === true)
      return new QuireError("CANCELLED", "the transaction was cancelled before its commit");
    if (nowMs < request.deadlineMs) return undefined;
    const limit = `${this.#parts.options.deliveryTimeoutMs} ms (deliveryTimeoutMs)`;
    const why = lastError?.message ?? "one of its partitions has no leader, or earlier transactions take too long";
    return new QuireError(
      "TRANSACTION_ABORTED",
      `the transaction has no effect, because it could not be committed within ${limit}; the last cause: ${why}`,
      {
        cause: lastError,
      },
    );
  }

  #place(waiting: Waiting, placer: RecordPlacer): "ready" | "leaderless" | "later" | QuireError {
    try {
      const placed = placer.place(waiting.request);
      if (typeof placed === "string") return placed;
      void this.#awaitLookup(waiting, placed);
      return "later";
    } catch (thrown) {
      return toQuireError(thrown);
    }
  }

  async #awaitLookup(waiting: Waiting, { topic, chosenPartition: partition = 0 }: StagedRecord): Promise<void> {
    const key = `${partition}/${topic}`;
    const lookup = this.#lookups.getOrInsertComputed(key, () =>
      this.#lookUp(topic, partition).finally(() => this.#lookups.delete(key)),
    );
    waiting.resumeMs = Number.POSITIVE_INFINITY;
    const error = await lookup;
    waiting.lastError = error ?? waiting.lastError;
    waiting.resumeMs = error?.retry === "never" ? Number.NEGATIVE_INFINITY : 0;
    this.#schedule();
  }

  async #lookUp(topic: string, partition: number): Promise<QuireError | undefined> {
    try {
      const { partitions } = await this.#parts.metadata.topic(topic, {}, partition);
      return partition < partitions.length ? undefined : partitionNotFound(topic, partition, partitions.length);
    } catch (thrown) {
      return toQuireError(thrown);
    }
  }

  async #attempt(
    kind: "usual" | "suspect",
    taken: readonly Waiting[],
    bytes: number,
    { keyedRoutes, partitions }: RecordPlacer,
  ): Promise<void> {
    const { clock } = this.#parts.ports;
    const beginMs = clock.monotonicMs();
    this.#running[kind] += 1;
    const requests = taken.map(({ request }) => request);
    const remainingMs = requests.reduce((longest, { deadlineMs }) => Math.max(longest, deadlineMs - beginMs), 0);
    const timeoutMs = Math.max(
      this.#timeout.forBytes(bytes, remainingMs),
      this.#timeout.forPartitions(partitions, remainingMs),
    );
    const fateOf = await attemptCommit(this.#attemptParts, { requests, keyedRoutes }, timeoutMs);
    this.#running[kind] -= 1;
    const durationMs = clock.monotonicMs() - beginMs;
    this.#timeout.ended(durationMs);
    const attempt = Symbol();
    const again = taken.filter((waiting) => this.#meet(waiting, fateOf(waiting.request), attempt));
    if (again.some(({ lastError }) => isCausedByQuota(lastError))) this.#timeout.throttled(durationMs);
    else if (durationMs >= timeoutMs && again.some(({ lastError }) => lastError?.status !== "RESOURCE_EXHAUSTED"))
      this.#timeout.unanswered({ timeoutMs, bytes });
    this.#waiting = again.concat(this.#waiting);
    if (this.#waiting.length > 0) this.#schedule();
  }

  /** Returns whether the request needs another attempt. */
  #meet(waiting: Waiting, fate: Fate, attempt: symbol): boolean {
    const { options, ports } = this.#parts;
    switch (fate.kind) {
      case "committed":
      case "failed":
        this.#settle(waiting, fate.kind === "failed" ? fate.error : undefined);
        return false;
      case "again":
        options.logger.debug(
          { error: fate.error, failures: waiting.failures },
          "an attempt to commit a transaction was aborted; trying again",
        );
        waiting.cohort = fate.error.reason === "JOB_ALREADY_EXISTS" ? attempt : undefined;
        // Each such attempt ends another request or passes another fence, so a pause would gain nothing.
        if (waiting.cohort !== undefined || fate.error.reason === "PARTITIONS_ADDED") return true;
        waiting.failures += 1;
        waiting.lastError = fate.error;
        waiting.isSuspect = fate.isSuspect;
        waiting.resumeMs =
          waiting.failures === 1
            ? 0
            : ports.clock.monotonicMs() + retryDelayMs(waiting.failures - 1, options, ports.random);
        return true;
      default:
        return unreachable(fate);
    }
  }

  #settle({ request }: Waiting, error: QuireError | undefined): void {
    this.#unsettled -= 1;
    for (const record of request.records) record.release();
    request.done(error);
    if (this.#unsettled === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}

function isCausedByQuota(error: unknown): boolean {
  return (
    error instanceof QuireError &&
    ((error.reason === "THROTTLED" && "quota" in error.details) || isCausedByQuota(error.cause))
  );
}

/**
 * A transaction has one offset for each group and partition. Two consumers of this client may both have one, if the
 * former owner does not know its loss yet.
 */
function isFirstOfSource({ offset }: CommitRequest, sources: Set<string>): boolean {
  return offset === undefined || sources.size < sources.add(`${offset.group} ${offset.topic} ${offset.partition}`).size;
}
