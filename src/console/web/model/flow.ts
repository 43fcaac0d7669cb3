/** Decides which jobs of a flow the graph draws. */
import type { FlowDescription, FlowJobState, JobPlace } from "../../../client/index.ts";

/** More children than this are bundled by state. */
const SIBLINGS_MAX = 6;
/** A bundle begins with this many of its failures visible. */
const FAILURES_SHOWN = 3;

const FAILED: readonly FlowJobState[] = [
  "dead",
  "missing",
  "expired",
  "cancelled",
  "discarded",
  "skipped",
  "duplicate",
];
const STATE_ORDER: readonly FlowJobState[] = [
  ...FAILED,
  "retrying",
  "running",
  "blocked",
  "waiting",
  "delayed",
  "pending",
  "done",
];

/** Returns the jobs from the root to the given one, or none if the flow lacks it. */
export function pathTo(root: FlowDescription, job: JobPlace & { readonly topic: string }): readonly FlowDescription[] {
  if (root.topic === job.topic && root.partition === job.partition && root.offset === job.offset) return [root];
  for (const child of root.children) {
    const path = pathTo(child, job);
    if (path.length > 0) return [root, ...path];
  }
  return [];
}

/** Returns a job and all jobs below it. */
export function membersOf(root: FlowDescription): readonly FlowDescription[] {
  const members = [root];
  for (const { children } of members) members.push(...children);
  return members;
}

export const countFailures = (root: FlowDescription): number =>
  membersOf(root).filter(({ state }) => FAILED.includes(state)).length;

/** Groups jobs by state, failures first. */
export const byState = (
  jobs: readonly FlowDescription[],
): readonly (readonly [FlowJobState, readonly FlowDescription[]])[] =>
  [...new Set(jobs.map(({ state }) => state))]
    .sort((a, b) => STATE_ORDER.indexOf(a) - STATE_ORDER.indexOf(b))
    .map((state) => [state, jobs.filter((job) => job.state === state)]);

export interface Bundle {
  /** Undefined if the children are few enough to keep their order. */
  readonly state: FlowJobState | undefined;
  readonly jobs: readonly FlowDescription[];
  /** The number of leading jobs that are drawn at first. */
  readonly shown: number;
}

/**
 * Bundles siblings. A job on `path` is always drawn, and so are the first jobs that have failed or have a failure below
 * them.
 */
export function bundlesOf(children: readonly FlowDescription[], path: readonly FlowDescription[]): readonly Bundle[] {
  if (children.length <= SIBLINGS_MAX) return [{ state: undefined, jobs: children, shown: children.length }];
  return byState(children).map(([state, jobs]) => {
    const failures = jobs.filter((job) => countFailures(job) > 0);
    const first = new Set([...jobs.filter((job) => path.includes(job)), ...failures.slice(0, FAILURES_SHOWN)]);
    return { state, jobs: [...new Set([...first, ...failures, ...jobs])], shown: jobs.length === 1 ? 1 : first.size };
  });
}
