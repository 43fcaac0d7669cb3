import { assert } from "../../base/assert.ts";
import type { Clock } from "../../base/ports.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import type { LeaseMessage } from "../../wire/generated/messages.ts";
import { refuse } from "../options/option-checks.ts";
import { BodyCopier } from "../read/received-record.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Freshness } from "./block-watch.ts";
import type { ChildrenReader } from "./children-reader.ts";
import { attemptAt, Job } from "./job.ts";
import type { Verdicts } from "./verdicts.ts";

export interface LeaseOwner {
  readonly topic: string;
  readonly serializer: Serializer<unknown>;
  readonly isTransactional: boolean;
  readonly children: ChildrenReader;
  onProgress(job: Job<unknown>): void;
  pauseTenant(lease: HeldLease, position: number, pauseMs: number): void;
  /** Called when the cluster has answered the results of all jobs, or they are dropped. */
  onEnded(lease: HeldLease): void;
}

/** The stream whose broker has sent a lease or reminded the worker of it. */
export interface LeaseSource {
  /** Whether the broker has confirmed the worker's leases so recently that they cannot have ended unnoticed. */
  isConfirmed(nowMs: number): boolean;
  freshness(receivedMs: number, nowMs: number): Freshness;
  /**
   * Returns the earliest time at which the broker may have sent a message that has just been received, apart from its
   * time in the network.
   */
  earliestSentMs(receivedMs: number): number;
}

/**
 * A job is an object only while it runs. Objects that waited for a slot or an answer would outlive garbage collections,
 * at a quarter of a busy worker's time.
 */
export type Stage = "buffered" | Job<unknown> | "settling" | "ended";

/** Jobs of one partition that a worker has received together. A job is named by its position in `offsets`. */
export class HeldLease {
  readonly topic: string;
  readonly partition: number;
  readonly id: number;
  readonly isAlone: boolean;
  readonly wantsResults: boolean;
  readonly offsets: readonly number[];
  /** Empty unless the group has limits for each tenant. */
  readonly tenants: readonly number[];
  readonly receivedMs: number;
  source: LeaseSource;
  /** The time for which the source has not been the stream to the partition's leader. */
  orphanedMs = 0;
  readonly #owner: LeaseOwner;
  readonly #stages: Stage[];
  readonly #earlierAttempts: readonly number[];
  /** The brokers' time minus the monotonic one, at most. The wall clock of the worker may be wrong. */
  readonly #clockOffsetMs: number;
  /** The records, with the cursor at `#first`. Undefined when no job is buffered. */
  #unread: { readonly message: LeaseMessage; readonly cursor: RecordsCursor; readonly body: BodyCopier } | undefined;
  #first = -1;
  #open: number;

  constructor(message: LeaseMessage, source: LeaseSource, receivedMs: number, owner: LeaseOwner) {
    this.topic = owner.topic;
    this.partition = message.partition;
    this.id = message.leaseId;
    this.isAlone = message.alone;
    this.wantsResults = message.wantsResults;
    this.offsets = message.offsets;
    this.tenants = message.tenants;
    this.source = source;
    this.receivedMs = receivedMs;
    this.#owner = owner;
    this.#stages = new Array<Stage>(message.offsets.length).fill("buffered");
    this.#earlierAttempts = message.earlierAttempts;
    this.#clockOffsetMs = message.sentMs - source.earliestSentMs(receivedMs);
    this.#unread = { message, cursor: new RecordsCursor(message.records), body: new BodyCopier(message.records) };
    this.#open = message.offsets.length;
    this.#advance();
  }

  get isTransactional(): boolean {
    return this.#owner.isTransactional;
  }

  get children(): ChildrenReader {
    return this.#owner.children;
  }

  get stages(): readonly Stage[] {
    return this.#stages;
  }

  /** The position of the first buffered job, or -1. */
  get firstBuffered(): number {
    return this.#unread === undefined ? -1 : this.#first;
  }

  /** Whether these are the jobs that have not ended, in the same order. */
  hasExactly(offsets: readonly number[]): boolean {
    let at = 0;
    return (
      offsets.length === this.#open &&
      this.#stages.every((stage, position) => stage === "ended" || this.offsets[position] === offsets[at++])
    );
  }

  attemptAt(position: number): number {
    return attemptAt(this.#earlierAttempts, position);
  }

  /** Whether the first buffered job may have expired. In a test cluster, the brokers' time is the calendar. */
  mayHaveExpired(nowMs: number, clock: Clock): boolean {
    const message = this.#unread?.message;
    if (message === undefined || message.sentMs === 0) return false;
    const expiresMs = message.expiresMs[this.#first] ?? 0;
    return (
      expiresMs !== 0 && expiresMs <= (clock.calendar === undefined ? nowMs + this.#clockOffsetMs : clock.wallMs())
    );
  }

  /** Makes the first buffered job a running one. */
  begin(): Job<unknown> {
    assert(this.#unread !== undefined, "a job is buffered");
    const { message, cursor, body } = this.#unread;
    const job = new Job(this, message, this.#first, cursor, body, this.#owner.serializer);
    this.#stages[this.#first] = job;
    this.#advance();
    return job;
  }

  /** Notes that a buffered or running job has its result. */
  settle(position: number, verdicts: Verdicts): void {
    const stage = this.#stages[position];
    if (typeof stage === "object") stage.finish(verdicts);
    this.#stages[position] = "settling";
    if (position === this.#first) this.#advance();
  }

  /** Notes that the result of a job is answered, or that a buffered job is dropped. */
  end(position: number): void {
    this.#stages[position] = "ended";
    if (position === this.#first) this.#advance();
    if (--this.#open === 0) this.#owner.onEnded(this);
  }

  onProgress(job: Job<unknown>): void {
    this.#owner.onProgress(job);
  }

  pauseTenant(position: number, pauseMs: number): void {
    if (this.tenants.length === 0)
      refuse(
        "tenantLimits",
        "pauseTenant needs a group with tenantLimits; " +
          "to pause without a real limit, set tenantLimits: { concurrency: 1_000_000 }",
      );
    if (pauseMs > 0) this.#owner.pauseTenant(this, position, pauseMs);
  }

  #advance(): void {
    while (++this.#first < this.#stages.length) {
      this.#unread?.cursor.next();
      if (this.#stages[this.#first] === "buffered") return;
    }
    this.#unread = undefined;
  }
}
