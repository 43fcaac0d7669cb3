/** The requests about flows that the leader of a partition answers. They are plain data, so JSON can carry them. */

import { KIB } from "../../../../base/limits.ts";
import type { FlowLink, FlowRelative } from "../../../../base/queues/flow-link.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import { type JobEnd, textBytesOf } from "./flow-job.ts";
import type { ChildEnd } from "./flow-steps.ts";

/** A parent and one of its children, by their numbers. */
export type FlowEdge = readonly [flowId: string, parent: number, child: number];

export interface FlowView {
  readonly offset: number;
  readonly jobId: string;
  readonly state: string;
  readonly error: string;
  readonly link: FlowLink;
  /** What the job knows of each child, without texts. */
  readonly childEnds: readonly (Pick<JobEnd, "state" | "offset"> | null)[];
}

export interface ChildrenPage {
  /** The number of all children of the job. */
  readonly count: number;
  readonly isForgotten: boolean;
  readonly children: readonly (FlowRelative & { readonly end: JobEnd | null })[];
}

/** An answer that is a list may cover only the first items of its request, but covers at least one. */
export interface FlowRequests {
  /**
   * For parents. Returns the positions of the reports that must be sent again, because their parent is in an open
   * transaction or in the backlog.
   */
  report(request: {
    readonly from: TopicPartition;
    readonly reports: readonly (readonly [FlowEdge, JobEnd])[];
  }): readonly number[];
  /** For children. Returns null for a child that has not ended. */
  audit(request: { readonly from: TopicPartition; readonly edges: readonly FlowEdge[] }): readonly (JobEnd | null)[];
  view(request: {
    readonly jobs: readonly (number | Pick<FlowLink, "flowId" | "node">)[];
  }): readonly (FlowView | null)[];
  /** Leaves out the first `skip` children of the first job. */
  children(request: { readonly offsets: readonly number[]; readonly skip: number }): readonly ChildrenPage[];
}

export type FlowKind = keyof FlowRequests;
export type FlowRequest<Kind extends FlowKind = FlowKind> = {
  [Each in Kind]: Parameters<FlowRequests[Each]>[0] & TopicPartition & { readonly kind: Each };
}[Kind];
export type FlowAnswer<Kind extends FlowKind> = ReturnType<FlowRequests[Kind]>;

/** A request, an answer or a step takes no further item at this size. */
export const FLOW_MESSAGE_BYTES = 512 * KIB;

/** Returns an upper bound for the size of an end with its address in JSON, where a character may take six bytes. */
export const jsonBytesOf = (end: JobEnd | undefined): number =>
  200 + 6 * textBytesOf(end) - 5 * (end?.result.length ?? 0);

export const flowStepBytes = (ends: readonly ChildEnd[]): number =>
  ends.reduce((sum, [, , end]) => sum + jsonBytesOf(end), 0);
