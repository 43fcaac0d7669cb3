import type { JobEnd } from "./flow-job.ts";

export type ChildEnd = readonly [parentOffset: number, position: number, end: JobEnd];

/** The steps of flows. */
export type FlowStep =
  /** Tells parents how children have ended. A parent whose last child passes is due at `nowMs`. */
  | { readonly kind: "flow-ends"; readonly nowMs: number; readonly ends: readonly ChildEnd[] }
  | { readonly kind: "flow-forget"; readonly offsets: readonly number[] };

/** Adds what the source of this copy knows. `rows` is the result of `encodeFlowJobs` in base64. */
export interface ImportFlowsStep {
  readonly kind: "import-flows";
  readonly nowMs: number;
  /** The groups whose jobs get their own ends. */
  readonly groups: readonly (readonly [name: string, id: number])[];
  readonly rows: string;
}

export type TailJob = readonly [offset: number, priority: number, expiresMs: number, key: number, tenant: number];

export type BacklogStep =
  /** Precedes the first jobs of a restore. Without it, copied jobs for which there is no room are left out. */
  | { readonly kind: "flow-backlog" }
  /** Gives marks to the jobs in the tail of the backlog before `to`. */
  | { readonly kind: "flow-mark"; readonly to: number; readonly jobs: readonly TailJob[] }
  /** Takes jobs out of the backlog. `rows` is as in `ImportFlowsStep`, and lacks the jobs whose records are deleted. */
  | { readonly kind: "flow-load"; readonly nowMs: number; readonly offsets: readonly number[]; readonly rows: string };

export interface NameGroupStep {
  readonly kind: "name-group";
  readonly group: number;
  readonly name: string;
}
