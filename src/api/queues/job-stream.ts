import { countdown } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { KIB, limits, queueLimits, relayedWorkLimits } from "../../base/limits.ts";
import type { LeaseDelivery, LeasedOffsets, Verdict } from "../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import type { BidiHandler, BidiStream } from "../../server/listener/grpc/server-stream.ts";
import { findQueue, findSameQueue } from "../../server/routing/queues/queue-groups.ts";
import { toWork, type Work, type WorkTaker, work } from "../../server/routing/streams/work.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type {
  JobMessage,
  JobVerdictMessage,
  StreamJobsOpenMessage,
  StreamJobsRequest,
  StreamJobsResponse,
} from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { toStatus } from "../../wire/status.ts";
import { type Edge, partRefused } from "../edge.ts";
import { integer, memberIdField, queueGroupName, refuseField, required, topicName } from "../validate.ts";
import { watchClient } from "../watch-client.ts";
import { jobsOf, refusalIn } from "./job-messages.ts";
import { parseHeldTokens, parseResults, type TokenSettlement } from "./job-stream-requests.ts";
import { jobToken, type TokenQueue, tokenQueue } from "./job-token.ts";
import { concurrencyField, descriptionField, leaseMsField } from "./queue-fields.ts";
import { weightOf } from "./result-fields.ts";

/** A message is written at this size, so that it fits into the 4 MiB of gRPC with the next lease. */
const MESSAGE_BYTES = 512 * KIB;
/** The approximate size of a job without its record and id, and of a token with its verdict. */
const JOB_BYTES = 90;
const TOKEN_BYTES = 60;
/** The maximum time for finding or creating the group. */
const OPEN_MS = 30_000;
const NEXT_WITHIN_MS_MAX = 86_400_000;
const LEASE_REMEDY = "unless a broker has failed, use a longer lease (lease_ms)";

class PendingJobsResponse {
  readonly jobs: Init<JobMessage>[] = [];
  readonly lostTokens: string[] = [];
  readonly cancelledTokens: string[] = [];
  readonly askedBackTokens: string[] = [];
  readonly verdicts: Init<JobVerdictMessage>[] = [];
}

/**
 * A StreamJobs stream: a worker that reaches all partitions through this broker. What happens in one turn of the event
 * loop is sent as one message.
 */
export class JobStream implements BidiHandler<StreamJobsRequest>, WorkTaker {
  workerId = "";
  description = "";
  leaseMs: number = queueLimits.leaseMs;
  concurrency: number | undefined;
  held: readonly LeasedOffsets[] = [];
  readonly #edge: Edge;
  readonly #stream: BidiStream<StreamJobsRequest, Init<StreamJobsResponse>>;
  #opened: { readonly group: QueueGroupInfo; readonly work: Work } | undefined;
  #tokenQueue: TokenQueue = { group: 0 };
  #isOpening = false;
  #jobsMax = 1;
  /** The jobs for which the client owes a result, including lost ones, whose handlers may still run. */
  readonly #tokens = new Set<string>();
  #settling = 0;
  #pending: PendingJobsResponse | undefined;
  #pendingBytes = 0;
  #ending: "leave" | "halfClose" | undefined;
  #wasCongested = false;
  /** The worker's promise of its next message. 0 if it has made none. */
  #nextWithinMs = 0;
  #heardMs = 0;

  constructor(edge: Edge, stream: BidiStream<StreamJobsRequest, Init<StreamJobsResponse>>) {
    this.#edge = edge;
    this.#stream = stream;
    stream.serve(this, relayedWorkLimits.waitingBytes);
  }

  get room(): number {
    const isFull = this.#stream.waitingBytes >= relayedWorkLimits.waitingBytesMax;
    return isFull || this.#ending !== undefined ? 0 : Math.max(0, this.#jobsMax - this.#tokens.size);
  }

  get isCongested(): boolean {
    return !this.#stream.writable;
  }

  receive(request: StreamJobsRequest): void {
    if (this.#opened !== undefined) {
      if (request.open !== null) refuseField("open", "is set again", "set it only in the first message");
      return this.#apply(this.#opened, request);
    }
    this.#isOpening = true;
    this.#stream.read(false);
    this.#open(required(request.open, "open"), request).catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  writable(): void {
    if (this.#wasCongested) this.#opened?.work.offer();
    this.#wasCongested = false;
    this.#readOrPause();
  }

  /**
   * The worker keeps its leases, because grpc-js reports the death of a client and a cancelled call in the same way.
   */
  halfClosed(): void {
    this.#ending ??= "halfClose";
    if (!this.#isOpening) this.#endIfDone();
  }

  /** The work closes with the call. */
  closed(): void {}

  deliver(lease: LeaseDelivery): void {
    const jobs = jobsOf(this.#tokenQueue, lease);
    const bytes =
      lease.records.length + jobs.length * JOB_BYTES + lease.jobIds.reduce((sum, { length }) => sum + 3 * length, 0);
    for (const { token } of jobs) this.#tokens.add(token);
    this.#add(bytes).jobs.push(...jobs);
  }

  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void {
    this.#addTokens(jobs, why);
  }

  askBack(jobs: LeasedOffsets): void {
    this.#addTokens(jobs, "askedBack");
  }

  end(error: QuireError): void {
    this.#flush();
    this.#stream.fail(error);
  }

  #addTokens({ partition, leaseId, offsets }: LeasedOffsets, why: "lost" | "cancelled" | "askedBack"): void {
    const tokens = offsets.map((offset) => jobToken({ ...this.#tokenQueue, partition, leaseId, offset }));
    this.#add(tokens.length * TOKEN_BYTES)[`${why}Tokens`].push(...tokens);
  }

  async #open(open: StreamJobsOpenMessage, first: StreamJobsRequest): Promise<void> {
    const edge = this.#edge;
    const { session } = this.#stream;
    const topic = topicName(open.topic, "open.topic");
    const name = queueGroupName(open.group, "open.group");
    if (open.workerId === "" && open.heldTokens.length > 0)
      refuseField("open.held_tokens", "is set without worker_id", "use the id of the earlier stream");
    this.workerId = open.workerId === "" ? edge.random.uuid() : memberIdField(open.workerId, "open.worker_id");
    this.leaseMs = leaseMsField(open.leaseMs, "open.lease_ms", queueLimits.leaseMs);
    this.description = descriptionField(open.description, "open.description") || session.caller.address;
    this.concurrency = concurrencyField(open.concurrency, "open.concurrency");
    // A stream that will be refused must not create the group.
    await session.require(toWork(topic, name));
    checkReady(edge.view);
    const context = { ...session, remainingMs: countdown(edge.clock, OPEN_MS) };
    const group = await (open.queueId
      ? findSameQueue(edge, { topic, name, id: open.queueId }, context)
      : findQueue(edge, topic, name, context, "earliest"));
    if (this.#stream.hasEnded) return;
    this.held = parseHeldTokens(open.heldTokens, { queueId: group.id, clusterId: edge.view.clusterId });
    this.#tokenQueue = tokenQueue(edge.view, group.id, open.heldTokens);
    for (const token of open.heldTokens) this.#tokens.add(token);
    this.#opened = { group, work: work(edge, group, this, session) };
    this.#isOpening = false;
    this.#add(0);
    this.#stream.onSilence(edge.limits.streamHeartbeatMs, () => this.#add(0));
    this.#renewWhileAlive(this.#opened.work);
    this.#apply(this.#opened, first);
  }

  #renewWhileAlive(work: Work): void {
    watchClient(this.#edge, this.#stream.context, {
      timeoutMs: this.leaseMs,
      alive: () => this.#renewUnlessBlocked(work),
      silent: (silentMs) =>
        this.end(
          new QuireError(
            "DEADLINE",
            `the client has answered no ping for ${silentMs} ms; use a longer lease_ms if it may pause for so long`,
          ),
        ),
    });
  }

  #renewUnlessBlocked(work: Work): void {
    const nowMs = this.#edge.clock.monotonicMs();
    // The worker's messages are not read meanwhile.
    if (this.#settling >= relayedWorkLimits.settlingJobs) this.#heardMs = nowMs;
    const silentMs = Math.round(nowMs - this.#heardMs);
    if (this.#nextWithinMs === 0 || silentMs <= this.#nextWithinMs) return work.renew();
    const message = `the worker has sent no message for ${silentMs} ms; the limit is ${this.#nextWithinMs} (next_within_ms)`;
    this.end(new QuireError("DEADLINE", `${message}: find out what blocks it, or raise the limit`));
  }

  #apply(
    { group, work }: { readonly group: QueueGroupInfo; readonly work: Work },
    { maxJobs, results, leave, nextWithinMs = 0 }: StreamJobsRequest,
  ): void {
    if (this.#ending === "leave")
      refuseField("leave", "was set in an earlier message", "set it only in the last message");
    // All results are checked first, so that an invalid message changes nothing.
    const settlements = parseResults(results, { queueId: group.id, clusterId: this.#edge.view.clusterId });
    this.#nextWithinMs = integer(nextWithinMs, "next_within_ms", 0, NEXT_WITHIN_MS_MAX);
    this.#heardMs = this.#edge.clock.monotonicMs();
    if (maxJobs !== undefined) this.#jobsMax = integer(maxJobs, "max_jobs", 0, relayedWorkLimits.jobsPerWorker);
    for (const settlement of settlements) this.#settle(work, group.topic, settlement);
    if (leave) this.#ending = "leave";
    work.offer();
    this.#readOrPause();
    this.#endIfDone();
  }

  #settle(work: Work, topic: string, { tokens, ...settlement }: TokenSettlement): void {
    const { partition, offsets, outcome } = settlement;
    if (outcome !== "progress") for (const token of tokens) this.#tokens.delete(token);
    const weight = weightOf(settlement);
    this.#settling += weight;
    const refuse = (token: string, thrown: unknown): void =>
      void this.#add(TOKEN_BYTES + limits.errorBytes).verdicts.push({
        token,
        error: toStatus(partRefused(thrown, this.#edge)),
      });
    const judge = (verdict: Verdict): void => {
      // A job that is no longer leased needs no release. This is how a client reports a job that Transact or Settle has
      // finished.
      const mayRefuse =
        outcome !== "release" && verdict.lost.length + verdict.settled.length + verdict.cancelled.length > 0;
      for (const [at, token] of tokens.entries()) {
        const offset = offsets[at] as number;
        const refusal = mayRefuse ? refusalIn(verdict, { topic, partition, offset }, LEASE_REMEDY) : undefined;
        if (refusal === undefined)
          this.#add(TOKEN_BYTES).verdicts.push({ token, late: verdict.late.includes(offset) || undefined });
        else refuse(token, refusal);
      }
    };
    const answered = (): void => {
      this.#settling -= weight;
      this.#readOrPause();
      this.#endIfDone();
    };
    work
      .settle(settlement)
      .then(judge, (thrown: unknown) => tokens.forEach((token) => refuse(token, thrown)))
      .then(answered, (thrown: unknown) => this.#stream.fail(thrown));
  }

  #readOrPause(): void {
    const { settlingJobs, waitingBytesMax } = relayedWorkLimits;
    this.#stream.read(!this.#isOpening && this.#settling < settlingJobs && this.#stream.waitingBytes < waitingBytesMax);
  }

  #endIfDone(): void {
    if (this.#ending === undefined || this.#settling > 0) return;
    this.#flush();
    if (this.#opened === undefined) return this.#stream.end();
    void this.#opened.work.close(this.#ending === "leave").then(() => this.#stream.end());
  }

  /** Returns the next message, to which the caller adds an item of about `bytes`. */
  #add(bytes: number): PendingJobsResponse {
    if (this.#pendingBytes >= MESSAGE_BYTES) this.#flush();
    this.#pendingBytes += bytes;
    if (this.#pending !== undefined) return this.#pending;
    this.#pending = new PendingJobsResponse();
    // Not `queueMicrotask`, which the fake timers of Jest replace, also for a test cluster.
    void Promise.resolve().then(() => this.#flush());
    return this.#pending;
  }

  #flush(): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const bytes = this.#pendingBytes;
    this.#pending = undefined;
    this.#pendingBytes = 0;
    this.#stream.write(pending, TOKEN_BYTES + bytes);
    this.#wasCongested ||= this.isCongested;
  }
}
