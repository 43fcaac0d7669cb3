/**
 * The ways in which a group that serves a protocol's queue differs from an ordinary group. The protocol supplies the
 * policy; see the README. An ordinary group has none of the optional hooks, so its jobs cost only tests for
 * `undefined`.
 */

import { QuireError } from "../../../base/errors.ts";
import { isCompanionGroup } from "../../../base/topics/companion-topic.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import type { Advance, JobTimes } from "./dispatch/job-finder.ts";
import type { JobLoader } from "./dispatch/job-loader.ts";
import type { LeaseDraft } from "./dispatch/lease-draft.ts";
import { ordinaryRetries, type RetryPolicy } from "./dispatch/retry-rules.ts";
import type {
  ConsumerRequests,
  PartitionAnswer,
  PartitionRequest,
  QueueWait,
  Reservation,
  Taker,
} from "./queues-port.ts";
import type { ServedGroupState } from "./state/served-group-state.ts";

export interface QueuePolicy {
  /**
   * Fair waitlists let tenants take turns. FIFO waitlists keep the order of the log, also for returned jobs and for
   * records that are not read yet.
   */
  readonly waitlists: "fair" | "fifo";
  /** Whether lower priorities wait while a higher one has jobs. Otherwise each priority has its share. */
  readonly hasStrictPriorities: boolean;
  /** Whether a worker's progress restores a lease that an earlier leader has not committed. */
  readonly reclaimsLeases: boolean;
  readonly retries: RetryPolicy;
  /** Whether each batch of the group's topic must pass `MessageRules.admit`. */
  checksBatches?(group: QueueGroupInfo): boolean;
  /** Called for each new dispatcher, before it has looked for jobs. */
  attach?(dispatcher: Dispatcher, state: ServedGroupState, loader: JobLoader): ConsumerRules;
  /** Replaces the even spread of jobs over a group's workers on one broker. */
  distribute?(group: DistributedGroup): Distribution;
}

export const ordinaryPolicy: QueuePolicy = {
  waitlists: "fair",
  hasStrictPriorities: false,
  reclaimsLeases: false,
  retries: ordinaryRetries,
};

/** For the group of a companion topic, whose jobs must reach their target in order. */
const companionPolicy: QueuePolicy = { ...ordinaryPolicy, waitlists: "fifo" };

/** Returns the policy of a group that serves no queue of a protocol. */
export const unservedPolicyOf = (info: QueueGroupInfo): QueuePolicy =>
  isCompanionGroup(info) ? companionPolicy : ordinaryPolicy;

/** The policies that the protocols of a build supply. */
export interface QueuePolicies {
  /** For the groups with `QueueGroupInfo.amqp`. */
  readonly served?: QueuePolicy;
}

export const policyMissing = ({ name, topic }: QueueGroupInfo): QuireError =>
  new QuireError(
    "UNSUPPORTED",
    `queue group ${name} of topic ${topic} serves a queue of a protocol that this broker lacks; ` +
      "run a build with all protocols",
  );

/** The consumers of a served queue in one led partition. */
export interface ConsumerRules {
  /** Absent while this broker's metadata, which has the limits, is older than the partition's log. */
  readonly limits: MessageRules | undefined;
  readonly count: number;
  /** Whether `tick` must be called although the partition rests. */
  readonly needsTicks: boolean;
  /** Whether nothing happens in the queue until a client uses it. */
  readonly mayPark: boolean;
  /** Whether the queue has no consumer, and no rule that acts on its messages without one. */
  readonly isIdle: boolean;
  /** Whether no job may be handed out yet. */
  readonly isAwaiting: boolean;
  /** Whether no further job would be handed out before those that are handed out now are settled. */
  readonly isSerial: boolean;
  /** Present while jobs wait for an ancestor of this partition. */
  readonly wait: QueueWait | undefined;
  /** Whether new messages must wait, because the queue may be about to be deleted. */
  readonly isClosing: boolean;
  answer(request: PartitionRequest<keyof ConsumerRequests>): Promise<PartitionAnswer<keyof ConsumerRequests>>;
  attached(taker: Taker): void;
  /** The worker may have more room. */
  offer(taker: Taker): void;
  detached(taker: Taker): void;
  /** A job without a committed attempt joins a draft. Returns the number of earlier attempts to report. */
  firstDelivery(draft: LeaseDraft, offset: number, priority: number, isDelayed: boolean): number;
  beforeGrant(draft: LeaseDraft, taker: Taker): void;
  /** The dispatcher is about to look for jobs. */
  advanced(): void;
  /** The leadership is about to move. */
  beforeTransfer(): void;
  /** Called every second. */
  tick(): void;
  close(): void;
}

/**
 * The expiry, the length limits and the dead letters of a served queue in one led partition. They replace those of the
 * group's settings. Each round of the dispatcher calls `update` and `advance`, hands out jobs, and calls `offered`.
 */
export interface MessageRules extends JobTimes {
  /** Whether no job may be handed out until a read has ended. */
  readonly isReading: boolean;
  /** Whether dead letters cannot leave. */
  readonly isBlocked: boolean;
  /** Whether a waiting job is about to be removed, and must not be handed out. */
  isLeaving(offset: number): boolean;
  /** Decides whether a batch fits. @throws QuireError QUEUE_FULL, NOT_READY, CORRUPT_BATCH */
  admit(request: ProduceRequest): Reservation | undefined;
  /** Adopts changed rules. Returns whether the waitlists must be built again. */
  update(): boolean;
  /** The waitlists are built again. Their search then reports each job to `found`. */
  build(): void;
  advance(nowMs: number, search: Advance): void;
  /** Removes expired jobs. Returns whether none is left, so that jobs may be handed out. */
  expire(nowMs: number): boolean;
  /** `isComplete` is false if a worker with room may not have got its jobs yet. */
  offered(isComplete: boolean): void;
  picked(offset: number): void;
  returned(offset: number, isDead: boolean): void;
  finished(offset: number): void;
  /** Any job may have been finished. */
  cleared(): void;
  /** Called every second. */
  tick(): void;
  close(): void;
}

/** A group on one broker, as its `Distribution` sees it. */
export interface DistributedGroup {
  /** The number of partitions of the topic, on all brokers. */
  readonly partitionCount: number;
  readonly dispatchers: ReadonlyMap<number, Dispatcher>;
  /** The partitions that may have jobs, in the order of their turns. */
  readonly ready: Set<Dispatcher>;
  readonly takers: readonly Taker[];
  /** Whether the worker has room, and renews its leases. `nowMs` is monotonic. */
  isReady(taker: Taker, nowMs: number): boolean;
}

export interface Distribution {
  /** A worker has renewed its leases. */
  renewed(): void;
  /** Hands out about `jobsMax` jobs at most. Returns false if another round must follow. `nowMs` is monotonic. */
  deliver(nowMs: number, jobsMax: number): boolean;
  /** Calls `Taker.waiting` after a round. `changed` has the workers that have offered room since the last call. */
  tellWaiting(highest: number, changed: readonly Taker[]): void;
}
