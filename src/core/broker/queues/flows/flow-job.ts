import { type FlowLink, type FlowRelative, ON_FAILURE } from "../../../../base/queues/flow-link.ts";
import { firstPosition } from "../../formats/first-position.ts";

/**
 * `pending` is a dead letter that was retried, and `missing` a job that its partition does not know. Snapshots store
 * the position of a name.
 */
export const END_STATES = [
  "done",
  "dead",
  "pending",
  "cancelled",
  "expired",
  "duplicate",
  "discarded",
  "skipped",
  "missing",
] as const;

/** How a job of a flow has ended in one queue group. */
export interface JobEnd {
  readonly state: (typeof END_STATES)[number];
  /** Rises with each end of one job, because reports can overtake each other. */
  readonly version: number;
  readonly offset: number;
  readonly jobId: string;
  /** In base64; empty if there is none. */
  readonly result: string;
  /** The last error of a dead letter, or the reason why a done job lacks its result. */
  readonly error: string;
}

export const MISSING: JobEnd = { state: "missing", version: 0, offset: -1, jobId: "", result: "", error: "" };

/** The due time in the mark of a parent that waits for children. */
export const BLOCKED_MS = 2 ** 47;

/** Estimates of the memory, without texts. */
const JOB_BYTES = 400;
const CHILD_BYTES = 150;

export const textBytesOf = (end: JobEnd | undefined): number =>
  end === undefined ? 0 : end.jobId.length + end.result.length + end.error.length;

/** What a child means for its parent. */
export function verdictOf({ onFailure }: FlowRelative, end: JobEnd | undefined): "open" | "passed" | "fail" | "skip" {
  if (end === undefined || end.state === "pending") return "open";
  const choice = ON_FAILURE[onFailure] ?? "fail";
  if ((end.state === "done" && end.error === "") || choice === "ignore") return "passed";
  if (choice !== "hold") return choice;
  return end.state === "dead" ? "open" : end.state === "cancelled" ? "passed" : "fail";
}

/** A success counts whatever its version is, because a restored child may count from an older one. */
function isNewer(end: JobEnd, known: JobEnd | undefined): boolean {
  if (known === undefined) return true;
  if (known.state === "done") return false;
  if (end.state === "missing") return known.state === "dead" || known.state === "pending";
  return end.state === "done" || end.version > known.version;
}

/** The replicated state of one record that is part of a flow. Only `FlowState` changes it. */
export class FlowJob {
  readonly offset: number;
  readonly link: FlowLink;
  readonly jobId: string;
  /** The time before which the job is not due, whatever its children do. */
  readonly dueMs: number;
  /**
   * One for each group that has finished the job, because the replicated state does not know which group has the name
   * in the link.
   */
  ends: readonly { readonly group: number; readonly end: JobEnd }[] = [];
  /** In the order of `link.children`. */
  readonly childEnds: (JobEnd | undefined)[];
  /** The number of children that have not passed. */
  unmet: number;
  /** The number of children that fail or skip this job. */
  fatal = 0;
  bytes: number;

  constructor(offset: number, link: FlowLink, { jobId, dueMs }: Pick<FlowJob, "jobId" | "dueMs">) {
    this.offset = offset;
    this.link = link;
    this.jobId = jobId;
    this.dueMs = dueMs;
    this.childEnds = link.children.map(() => undefined);
    this.unmet = link.children.length;
    this.bytes = JOB_BYTES + jobId.length + link.group.length + this.unmet * CHILD_BYTES;
  }

  get version(): number {
    return this.ends.reduce((newest, { end }) => Math.max(newest, end.version), 0);
  }

  endIn(group: number | undefined): JobEnd | undefined {
    return this.ends.find((each) => each.group === group)?.end;
  }

  setEnd(group: number, end: JobEnd): void {
    this.bytes += textBytesOf(end) - textBytesOf(this.endIn(group));
    this.ends = this.ends.filter((each) => each.group !== group).concat({ group, end });
  }

  /** Returns the position of a child, or -1. */
  positionOf({ topic, partition, node }: Omit<FlowRelative, "onFailure">): number {
    const { children } = this.link;
    const position = firstPosition(children.length, (at) => (children[at] as FlowRelative).node >= node);
    const child = children[position];
    return child?.node === node && child.topic === topic && child.partition === partition ? position : -1;
  }

  /**
   * Once all children have passed, nothing changes. The job therefore becomes due once, and all of its attempts get the
   * same results.
   */
  accepts(position: number, end: JobEnd): boolean {
    return (
      this.unmet > 0 && position >= 0 && position < this.childEnds.length && isNewer(end, this.childEnds[position])
    );
  }

  setChildEnd(position: number, end: JobEnd): void {
    this.#count(position, -1);
    this.childEnds[position] = end;
    this.#count(position, 1);
  }

  #count(position: number, sign: 1 | -1): void {
    const end = this.childEnds[position];
    const verdict = verdictOf(this.link.children[position] as FlowRelative, end);
    if (verdict !== "passed") this.unmet += sign;
    if (verdict === "fail" || verdict === "skip") this.fatal += sign;
    this.bytes += sign * textBytesOf(end);
  }
}
