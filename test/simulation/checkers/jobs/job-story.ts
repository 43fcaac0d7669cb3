import type { OnChildFailure } from "../../../../src/base/queues/flow-link.ts";
import type { JobPlace } from "../../../../src/client/index.ts";
import type { Finish } from "../../../../src/core/broker/queues/state/group-state.ts";

/** A job as its sender has meant it. Its value is its name. */
export interface IntendedJob {
  readonly name: string;
  readonly topic: string;
  /** The group whose end counts in a flow, and whose result is awaited. */
  readonly group: string;
  readonly options: {
    readonly key?: string;
    readonly tenant?: string;
    readonly priority?: number;
    readonly delayMs?: number;
    readonly expiresAt?: Date;
    readonly jobId?: string;
    readonly unique?: boolean;
    readonly debounceMs?: number;
    readonly onFailure?: OnChildFailure;
  };
  readonly children: readonly IntendedJob[];
  /** Set when the send is acknowledged. */
  place?: JobPlace;
}

/**
 * What has happened to one record in one group, according to the committed entries. Each attempt of a transaction has
 * records of its own.
 */
export interface JobStory extends JobPlace {
  readonly job: IntendedJob;
  readonly group: string;
  readonly isTransactional: boolean;
  /** The true times at which a leader has proposed the record, and at which the job has ended last. */
  readonly proposedMs: number;
  endedMs: number;
  stage: "waiting" | "running" | "dying" | "dead" | "finished" | "aborted";
  /** It has several if its dead letter was retried. A discarded dead letter counts as cancelled. */
  readonly ends: Finish[];
  /** The last lease. For a job that is done, the one whose success has counted. */
  lease: number;
  /** Whether a handler has returned a result, which may not have reached the log. */
  hasSucceeded: boolean;
  /** Whether the log starts after its record. */
  isTrimmed?: boolean;
  /** Whether the operator has asked to cancel it. */
  mayBeCancelled: boolean;
}

export const isUnfinished = ({ stage }: JobStory): boolean =>
  stage === "waiting" || stage === "running" || stage === "dying";

export const nameOf = ({ job, group, partition, offset }: JobStory): string =>
  `${job.name} in ${group} at ${job.topic}/${partition}:${offset}`;

/** What the handler of an attempt returns. */
export const resultOf = (name: string, group: string, lease: number): string =>
  `${name} in ${group} with lease ${lease}`;

export const jobsOfFlow = (job: IntendedJob): IntendedJob[] => [job, ...job.children.flatMap(jobsOfFlow)];
