import { unreachable } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Timer } from "../../base/ports.ts";
import { abortable, aborted, pause } from "../../base/waiting.ts";
import { type Connections, closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { Handler } from "../handlers/handler.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { latest } from "../read/topic-position.ts";
import { schemaOf } from "../schema/topic-schema.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Tracing } from "../tracing/tracing.ts";
import type { Committer } from "../transaction/committer.ts";
import { AssignedPartitions } from "./assigned-partitions.ts";
import type { ResolvedConsumeOptions } from "./consume-options.ts";
import { HandlerActivity } from "./handler-activity.ts";
import { HandlerRunner, type HandlerRunnerParts } from "./handler-runner.ts";
import type { MemberHandle, MemberHandles } from "./member-handles.ts";
import { fromErrorMessage, type MemberEvent } from "./member-messages.ts";
import { OffsetCommitter } from "./offset-committer.ts";
import type { PartitionProcessor } from "./partition-processor.ts";
import { PartitionProcessors } from "./partition-processors.ts";
import { TransactionalCommits } from "./transactional-commits.ts";

/** @internal */
export interface ConsumerParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly members: MemberHandles;
  readonly tracing: Tracing;
  readonly committer: Committer;
  readonly sendDeadLetter: HandlerRunnerParts<unknown>["sendDeadLetter"];
  /**
   * Called once, when the consumer has ended. The client does not handle `done` for this purpose, because an unhandled
   * rejection of `done` must end the process.
   */
  readonly onEnd: (consumer: Consumer) => void;
}

/** The state of a partition that is assigned to a consumer. */
export interface AssignedPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the first record that is not processed yet. Undefined if it is unknown. */
  readonly position: number | undefined;
  /** The committed offset. Undefined if there is none, or if it is unknown. */
  readonly committed: number | undefined;
  /** The last known high watermark. Undefined if it is unknown. */
  readonly highWatermark: number | undefined;
}

export interface PausedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** The time that `close` allows for the last commits, in addition to `drainTimeoutMs`. */
const CLOSE_MARGIN_MS = 5_000;
/** The maximum time to wait for the group coordinator to confirm that the member has left. */
const LEAVE_MS = 3_000;

/**
 * A member of a consumer group, created by `Topic.consume` or `Quire.consume`. It processes records until `close` is
 * called or an error ends it. After an error, `done` rejects. If this rejection is not handled, the process ends, so
 * that no program continues without its consumer.
 */
export class Consumer implements AsyncDisposable {
  readonly group: string;
  /** The unique id of this member, as `Groups.describe` returns it. */
  readonly memberId: string;
  /**
   * Resolves after `close`. Rejects if an error ends the consumer:
   * - a `HandlerFailure` if a record failed in every attempt and `onFailure` is `stop`
   * - a QuireError SCHEMA_VIOLATION if a record does not fit the schema, `onInvalid` is `refuse` and `onFailure` is
   *   `stop`
   * - a QuireError DEADLINE if a handler call takes longer than `progressTimeoutMs`
   * - a QuireError MEMBER_FENCED if another consumer uses the same `instance`
   * - a QuireError PERMISSION_DENIED, CREDENTIALS_REFUSED or CREDENTIALS_EXPIRED if the client loses its access
   * - another error that no retry can resolve
   */
  readonly done: Promise<void>;
  readonly #options: ResolvedConsumeOptions;
  readonly #parts: ConsumerParts;
  readonly #committer: OffsetCommitter;
  readonly #partitions: AssignedPartitions;
  readonly #processors: PartitionProcessors;
  readonly #stopListening: () => void;
  readonly #hangTimer: Timer;
  readonly #member: MemberHandle;
  /** Aborted when the member has left the group or an error has ended it. */
  readonly #memberEnded = new AbortController();
  /** Aborted when `close` no longer waits for handler calls and commits. */
  readonly #drainEnded = new AbortController();
  readonly #joined = Promise.withResolvers<void>();
  readonly #done = Promise.withResolvers<void>();
  #isJoined = false;
  #hasGroupBegun = false;
  /** The last error while joining the group. It is appended to the error message if joining times out. */
  #joinProblem = "";
  #closing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** @internal */
  constructor(
    options: ResolvedConsumeOptions,
    parts: ConsumerParts,
    serializer: Serializer<unknown>,
    handler: Handler<unknown>,
  ) {
    const { ports, metadata, connections } = parts;
    const { group, commitIntervalMs, progressTimeoutMs, readAheadBytes } = options;
    const clientOptions = readAheadBytes === undefined ? parts.options : { ...parts.options, readAheadBytes };
    this.group = group;
    this.memberId = ports.random.uuid();
    this.#options = options;
    this.#parts = parts;
    this.done = this.#done.promise;
    const activity = new HandlerActivity();
    const { logger } = clientOptions;
    const runner = new HandlerRunner<unknown>({
      options,
      handler: parts.tracing.handler(this, handler),
      activity,
      ports,
      logger,
      schema: schemaOf(serializer),
      sendDeadLetter: parts.sendDeadLetter,
    });
    const shared = { group, memberId: this.memberId, options: clientOptions, ports, metadata, connections };
    const onFailure = (error: unknown): void => this.#fail(error);
    const transactional = options.isTransactional
      ? new TransactionalCommits({
          ...shared,
          commitIntervalMs,
          clock: ports.clock,
          committer: parts.committer,
          onFailure: (error) => this.#failEvenIfClosing(error),
        })
      : undefined;
    this.#processors = new PartitionProcessors(
      options,
      { ...shared, transactional },
      serializer,
      runner,
      (topic, error) => this.#onReadFailure(topic, error),
    );
    this.#committer = new OffsetCommitter({ ...shared, commitIntervalMs });
    this.#partitions = new AssignedPartitions({
      ...shared,
      from: options.from,
      hasGroupBegun: () => this.#hasGroupBegun,
      committer: this.#committer,
      startProcessor: (commits, start, onFailure) => this.#processors.start(commits, start, onFailure),
      onReleased: (partition) => this.#processors.stopReading(partition),
      onFailure,
      reportOwned: (stream, version, partitions) => this.#member.reportOwned(stream, version, partitions),
    });
    this.#hangTimer = ports.clock.every(Math.max(10, Math.min(1_000, progressTimeoutMs / 20)), () =>
      this.#checkHanging(),
    );
    this.#stopListening = options.signal === undefined ? () => {} : onAbort(options.signal, () => void this.close());
    const { topics, pattern, instanceId, clientId = ports.processName(), strategy, sessionTimeoutMs, filter } = options;
    const begin = options.from === "latest" ? latest : null;
    const plan = {
      group,
      memberId: this.memberId,
      topics,
      pattern,
      instanceId,
      clientId,
      strategy,
      sessionTimeoutMs,
      progressTimeoutMs,
      begin,
      filter,
      commitsAhead: options.commit === "before",
    };
    this.#member = parts.members.join(plan, activity, (event) => this.#onMemberEvent(event));
  }

  /** Resolves when the group has accepted the consumer. Rejects if that fails, and closes the consumer. @internal */
  async joined(): Promise<void> {
    const { ports, options } = this.#parts;
    const { signal } = this.#options;
    const stopTimer = new AbortController();
    const timeout = pause(ports.clock, options.adminTimeoutMs, stopTimer.signal).then(() => {
      if (stopTimer.signal.aborted) return;
      const message =
        `group ${this.group} did not accept the consumer within ${options.adminTimeoutMs} ` +
        `ms (adminTimeoutMs)${this.#joinProblem}`;
      this.#joined.reject(new QuireError("DEADLINE", message));
    });
    try {
      await (signal === undefined ? this.#joined.promise : abortable(this.#joined.promise, signal));
    } catch (thrown) {
      // The caller gets this error, so it must not also cause an unhandled rejection of `done`.
      this.done.catch(() => {});
      void this.close({ timeoutMs: 0 });
      signal?.throwIfAborted();
      throw thrown;
    } finally {
      stopTimer.abort();
      await timeout;
    }
  }

  /** Returns the partitions that are assigned to the consumer now. */
  assignment(): readonly AssignedPartition[] {
    const known = (offset: number | undefined): number | undefined =>
      offset === undefined || offset < 0 ? undefined : offset;
    return this.#partitions.active.map(({ topic, partition, processor, commits }) => ({
      topic,
      partition,
      position: known(processor?.position),
      committed: known(commits?.committed),
      highWatermark: known(processor?.highWatermark),
    }));
  }

  /**
   * Pauses the given partitions, or all partitions, including those that are assigned later. Running handler calls
   * continue, but no further records are processed until `resume`. With `commit: "before"`, records whose offsets are
   * already committed are still processed. The consumer keeps its partitions.
   */
  pause(partitions?: readonly PausedPartition[]): void {
    this.#setPaused(partitions, true);
  }

  /**
   * Resumes the given partitions, or all partitions. If all partitions were paused together, they can only be resumed
   * together.
   */
  resume(partitions?: readonly PausedPartition[]): void {
    this.#setPaused(partitions, false);
  }

  /**
   * Waits for the running handler calls, commits the offsets of the processed records, and leaves the group. The other
   * members immediately take over the partitions. Can be called more than once. Never rejects.
   *
   * `timeoutMs` limits the wait for handler calls and commits, in milliseconds. Default: `drainTimeoutMs` plus 5 s. The
   * signals of the handlers are aborted after `drainTimeoutMs` or `timeoutMs`, whichever is shorter. Other members
   * continue at the committed offsets. A later call can shorten the wait.
   */
  close({ timeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    if (this.#closing === undefined || timeoutMs !== undefined) {
      const waitMs = timeoutMs ?? this.#options.drainTimeoutMs + CLOSE_MARGIN_MS;
      void pause(calendarOf(this.#parts.ports.clock), waitMs, this.#drainEnded.signal).then(() =>
        this.#drainEnded.abort(),
      );
    }
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { clock } = this.#parts.ports;
    const memberEnded = this.#memberEnded.signal;
    this.#hangTimer.cancel();
    // After the member has left the group, brokers refuse its commits, so waiting for them is useless.
    if (!memberEnded.aborted) await Promise.race([this.#partitions.drain(), aborted(this.#drainEnded.signal)]);
    this.#drainEnded.abort();
    this.#partitions.close();
    this.#committer.close();
    this.#processors.close();
    this.#member.leave();
    await pause(clock, LEAVE_MS, memberEnded);
    this.#stopListening();
    this.#joined.reject(this.#failure?.error ?? closedError());
    if (this.#failure === undefined) this.#done.resolve();
    else this.#done.reject(this.#failure.error);
    this.#parts.onEnd(this);
  }

  #onMemberEvent(event: MemberEvent): void {
    const { logger } = this.#parts.options;
    const { group, memberId } = this;
    switch (event.type) {
      case "joined":
        this.#isJoined = true;
        this.#hasGroupBegun ||= event.hasBegun;
        logger.debug({ group, memberId, coordinator: event.coordinatorNodeId }, "joined the consumer group");
        this.#joined.resolve();
        break;
      case "assignment":
        if (this.#closing === undefined) this.#partitions.assign(event.stream, event.version, event.partitions);
        break;
      case "fenced":
        logger.warn(
          { group, memberId, error: event.error.message },
          "the session of this consumer group member has expired; joining again",
        );
        this.#partitions.loseAll(fromErrorMessage(event.error));
        break;
      case "disconnected":
        this.#joinProblem = `: ${event.error.message}`;
        logger.debug(
          { group, memberId, address: event.address, error: event.error.message },
          "the stream to the group coordinator ended",
        );
        break;
      case "ended":
        this.#memberEnded.abort();
        if (this.#closing === undefined)
          this.#expel(event.error === undefined ? closedError() : this.#withRecord(fromErrorMessage(event.error)));
        break;
      default:
        unreachable(event);
    }
  }

  /** Ends the consumer because it is no longer in the group and cannot join again. */
  #expel(error: QuireError): void {
    // If the group never accepted the consumer, `joined` reports the error, so it must not also cause an unhandled
    // rejection of `done`.
    if (!this.#isJoined) this.done.catch(() => {});
    this.#partitions.close(error);
    this.#fail(error);
  }

  #fail(error: unknown): void {
    if (this.#closing === undefined) this.#failEvenIfClosing(error);
  }

  /** For output that cannot be written. Its handler has already returned, so only `done` can report the error. */
  #failEvenIfClosing(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = { error };
    this.#parts.options.logger.error(
      { group: this.group, memberId: this.memberId, error },
      "an error ends the consumer",
    );
    void this.close();
  }

  #onReadFailure(topic: string, error: QuireError): void {
    // The consumer continues, because the coordinator revokes the partitions of a deleted topic. A new topic with the
    // same name gets new assignments.
    if (error.reason === "TOPIC_NOT_FOUND" || error.reason === "PARTITION_NOT_FOUND")
      this.#parts.options.logger.warn(
        { group: this.group, topic, error },
        "stopped reading a partition because it or its topic was deleted",
      );
    else this.#fail(error);
  }

  #setPaused(partitions: readonly PausedPartition[] | undefined, isPaused: boolean): void {
    this.#processors.setPaused(partitions, isPaused);
    for (const active of this.#partitions.active) active.processor?.pause(this.#processors.isPaused(active));
  }

  /**
   * Ends the consumer if a handler call hangs. The thread of the group member also detects such calls, but cannot name
   * the record.
   */
  #checkHanging(): void {
    const hang = this.#findHang();
    if (hang === undefined) return;
    this.#partitions.abandon(hang.processor, hang.error);
    this.#fail(hang.error);
  }

  /** If the member has detected a hanging call first, the error still names its record. */
  #withRecord(error: QuireError): QuireError {
    return (error.reason === "DEADLINE" ? this.#findHang()?.error : undefined) ?? error;
  }

  #findHang(): { readonly processor: PartitionProcessor<unknown>; readonly error: QuireError } | undefined {
    const nowMs = this.#parts.ports.clock.monotonicMs();
    const { progressTimeoutMs } = this.#options;
    const hanging = this.#partitions.findHanging(nowMs, progressTimeoutMs);
    if (hanging === undefined) return undefined;
    const { topic, partition, offset } = hanging;
    const runningMs = Math.round(nowMs - hanging.attemptSinceMs);
    const message =
      `the handler has been processing offset ${offset} of ${topic}/${partition} for ${runningMs} ms; ` +
      `the limit is ${progressTimeoutMs} ms (progressTimeoutMs)`;
    return {
      processor: hanging,
      error: new QuireError("DEADLINE", message, {
        details: { group: this.group, topic, partition, offset, progressTimeoutMs },
      }),
    };
  }
}
