import { types } from "node:util";
import { QuireError } from "../../base/errors.ts";
import type { Timer } from "../../base/ports.ts";
import { abortable, anySignal } from "../../base/waiting.ts";
import { closedError } from "../connection/connections.ts";
import type { MemberHandles } from "../consume/member-handles.ts";
import { checkedJobs } from "../schema/checked-reading.ts";
import { schemaOf } from "../schema/topic-schema.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Tracing } from "../tracing/tracing.ts";
import type { TransactionRunner } from "../transaction/transaction-runner.ts";
import type { BatchHandler } from "./batch-call.ts";
import type { BatchShape } from "./batch-options.ts";
import { BatchSlots } from "./batch-slots.ts";
import { configureQueue } from "./configure-queue.ts";
import { Isolation } from "./isolation.ts";
import type { Job, JobHandler } from "./job.ts";
import { TICK_MS } from "./job-window.ts";
import { warnOnceOfReturned } from "./returned-failures.ts";
import { type ResolvedWorkOptions, rethrowWithOptionName } from "./work-options.ts";
import { Worker, type WorkerParts } from "./worker.ts";

export interface WorkersParts
  extends Pick<WorkerParts, "options" | "ports" | "metadata" | "connections" | "committer"> {
  readonly members: MemberHandles;
  readonly tracing: Tracing;
  readonly transactions: Pick<TransactionRunner, "guard">;
  readonly closing: AbortSignal;
}

/** The member host learns this often that the event loop runs. It is less than a third of the shortest lease. */
const ALIVE_MS = 100;

function checkHandler(handler: unknown): void {
  if (typeof handler !== "function")
    throw new QuireError("INVALID_SETTING", `the handler must be a function, not ${typeof handler}`);
  if (types.isGeneratorFunction(handler)) {
    throw new QuireError(
      "INVALID_SETTING",
      "the handler is a generator function, so its jobs would count as done without running; use an async function",
    );
  }
}

/** Starts the workers of one client, runs their common timer, and closes them together with the client. */
export class Workers {
  readonly #parts: WorkersParts;
  readonly #workers = new Set<Worker>();
  readonly #isolation: Isolation;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: WorkersParts) {
    this.#parts = parts;
    this.#isolation = parts.ports.isolation ?? new Isolation(parts.ports.clock);
  }

  get hasAny(): boolean {
    return this.#workers.size > 0;
  }

  /** Creates or configures the group, and starts a worker. */
  async start<Value>(
    options: ResolvedWorkOptions,
    serializer: Serializer<Value>,
    handler: JobHandler<Value>,
    batches?: BatchSlots,
  ): Promise<Worker> {
    checkHandler(handler);
    const { topic, group, settings, fromLatest, leaseMs, blockedMsMax, signal } = options;
    const { metadata, ports, members, tracing, closing } = this.#parts;
    const limits = { timeoutMs: this.#parts.options.adminTimeoutMs, ...(signal && { signal }) };
    await metadata.topic(topic, limits);
    const schema = schemaOf(serializer);
    for (const needed of schema?.deadLetterTopics ?? []) await metadata.topic(needed, limits);
    const queue = await configureQueue(metadata, { topic, group, settings, fromLatest }, limits).catch(
      rethrowWithOptionName,
    );
    if (this.#isClosed) throw closedError();
    const id = ports.random.uuid();
    const queueId = queue.id;
    // The first handler may block the event loop, so the thread that then renews the leases must run before.
    const renewal = members.renewLeases({ queueId, workerId: id, leaseMs, blockedMsMax });
    try {
      await abortable(renewal.started, anySignal(signal, closing));
      if (this.#isClosed) throw closedError();
    } catch (thrown) {
      renewal.stop();
      throw thrown;
    }
    const guarded = options.isTransactional ? this.#parts.transactions.guard(handler, (job) => job.usedTx) : handler;
    const unchecked = (job: Job<unknown>): unknown =>
      guarded((options.defersValue ? undefined : job.value) as Value, job as Job<Value>);
    const checked =
      schema === undefined ? undefined : checkedJobs(schema, options, this.#parts.options.logger, unchecked);
    const call =
      checked === undefined
        ? unchecked
        : (job: Job<unknown>): unknown => (options.isObsolete?.(job) === true ? undefined : checked(job));
    const worker: Worker = new Worker(options, {
      ...this.#parts,
      isolation: this.#isolation,
      id,
      queueId,
      serializer: serializer as Serializer<unknown>,
      run: (job) => (tracing.isActive ? tracing.job({ group, memberId: id }, job, () => call(job)) : call(job)),
      batches,
      onEnd: () => {
        batches?.endWait();
        renewal.stop();
        this.#remove(worker);
      },
    });
    this.#workers.add(worker);
    this.#timer ??= this.#startTimer();
    return worker;
  }

  /**
   * Like `start`. Each job still passes the schema, its span and its transaction on its own, and then joins the call of
   * `handler`.
   */
  startBatches<Value>(
    options: ResolvedWorkOptions & { readonly batch: BatchShape },
    serializer: Serializer<Value>,
    handler: BatchHandler<Value>,
  ): Promise<Worker> {
    checkHandler(handler);
    const { ports, tracing, transactions } = this.#parts;
    const guarded = (
      options.isTransactional ? transactions.guard(handler, () => undefined) : handler
    ) as BatchHandler<unknown>;
    const traced: BatchHandler<unknown> = (values, jobs) =>
      tracing.isActive ? tracing.batch(options, jobs, () => guarded(values, jobs)) : guarded(values, jobs);
    const batches = new BatchSlots(
      options.batch,
      ports.clock,
      traced,
      warnOnceOfReturned(this.#parts.options.logger, options.group),
    );
    return this.start(options, serializer, batches.arrive as JobHandler<Value>, batches);
  }

  /** Lets no further worker start, and returns the open ones. */
  stop(): Worker[] {
    this.#isClosed = true;
    return [...this.#workers];
  }

  #startTimer(): Timer {
    const { ports, members } = this.#parts;
    let lastMs = ports.clock.monotonicMs();
    let aliveMs = lastMs;
    return ports.clock.every(TICK_MS, () => {
      const nowMs = ports.clock.monotonicMs();
      const elapsedMs = Math.max(1, nowMs - lastMs);
      lastMs = nowMs;
      for (const worker of [...this.#workers]) worker.tick(elapsedMs);
      if (nowMs - aliveMs < ALIVE_MS - 1) return;
      aliveMs = nowMs;
      members.alive();
    });
  }

  #remove(worker: Worker): void {
    this.#workers.delete(worker);
    if (this.hasAny) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
