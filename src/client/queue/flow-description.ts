import { ON_FAILURE, type OnChildFailure } from "../../base/queues/flow-link.ts";
import type { FlowJobMessage } from "../../wire/generated/messages.ts";
import { decodeResult } from "./job-result.ts";
import type { JobPlace, JobState } from "./queue-description.ts";

/**
 * A `blocked` job waits for children. A `missing` one was deleted before it had ended. `pending` stands for any
 * unfinished state.
 */
export type FlowJobState =
  | JobState
  | "blocked"
  | "pending"
  | "done"
  | "cancelled"
  | "expired"
  | "duplicate"
  | "discarded"
  | "skipped"
  | "missing";

/** `offset` is -1 if it is unknown. */
interface FlowMember extends JobPlace {
  readonly topic: string;
  readonly id: string | undefined;
  readonly state: FlowJobState;
  /** The last error, or the reason why a job that is done has no result. */
  readonly error: string | undefined;
}

/** How a child has ended. */
export interface ChildJob<Result = unknown> extends FlowMember {
  /** What its handler has returned. Undefined after a failure. */
  readonly result: Result | undefined;
}

/** A job of a flow, with its children. */
export interface FlowDescription extends FlowMember {
  /** Undefined if only the parent still knows the job, or if the user may not list it. */
  readonly group: string | undefined;
  /** Undefined for the root. */
  readonly onFailure: OnChildFailure | undefined;
  /** Larger than the length of `children` if the flow does not fit into one response. */
  readonly childCount: number;
  readonly children: readonly FlowDescription[];
}

const memberOf = ({ topic, partition, offset, jobId, state, error }: FlowJobMessage): FlowMember => ({
  topic,
  partition,
  offset,
  id: jobId || undefined,
  state: state as FlowJobState,
  error: error || undefined,
});

/** @internal */
export const childJob = (job: FlowJobMessage): ChildJob =>
  Object.assign(memberOf(job), { result: job.result.length === 0 ? undefined : decodeResult(job.result) });

/** Returns the root of a list in which parents come before their children. @internal */
export function flowDescription(jobs: readonly FlowJobMessage[]): FlowDescription | undefined {
  const nodes: (FlowDescription & { readonly children: FlowDescription[] })[] = [];
  for (const job of jobs) {
    const onFailure = job.parent < 0 ? undefined : ON_FAILURE[job.onFailure];
    const node = {
      ...memberOf(job),
      group: job.group || undefined,
      onFailure,
      childCount: job.childCount,
      children: [],
    };
    nodes[job.parent]?.children.push(node);
    nodes.push(node);
  }
  return nodes[0];
}
