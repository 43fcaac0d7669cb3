/**
 * The jobs of flows in backups and mirrors. Format of a job (`bytes.ts`): offset, link, job id, due time, its end or 0,
 * and after their number the ends of children, each after its position. Backups keep this format, so a change needs a
 * new version in `details-page.ts`.
 */
import { type FlowLink, flowLimits, flowLinkBytes } from "../../../../base/queues/flow-link.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { readLink, writeLink } from "../../formats/flow-link-bytes.ts";
import type { Marks } from "../state/marks.ts";
import type { FlowBacklog } from "./flow-backlog.ts";
import { FlowJob, type JobEnd } from "./flow-job.ts";
import { readEnd, writeEnd } from "./flow-snapshot.ts";
import type { FlowState } from "./flow-state.ts";
import type { BacklogStep, ChildEnd, ImportFlowsStep } from "./flow-steps.ts";

/** A job with some of its ends. A parent with large results takes several of these. */
export interface CopiedFlowJob {
  readonly offset: number;
  readonly link: FlowLink;
  readonly jobId: string;
  readonly dueMs: number;
  /** In the group that the link names. */
  readonly end: JobEnd | undefined;
  readonly childEnds: readonly (readonly [position: number, end: JobEnd])[];
}

/** The changes that an export selects. */
export interface FlowSelection {
  /** The reader has the jobs before `knownOffset`, with the ends whose stamps are at most `knownStamp`. */
  readonly knownOffset: number;
  readonly knownStamp: number;
  readonly endOffset: number;
  /** The job and the child at which the page begins. */
  readonly offset: number;
  readonly child: number;
}

/** The number of jobs and children that one page examines. */
const EXAMINED_MAX = 50_000;
/** A copy may hold the history of its source, and then still has room for all jobs that the source keeps. */
const IMPORTED_BYTES_MAX = flowLimits.admittedBytes + flowLimits.keptBytes;
const NUMBERS_BYTES = 32;

const bytesOf = (end: JobEnd | undefined): number =>
  end === undefined ? 0 : NUMBERS_BYTES + end.result.length + 3 * (end.jobId.length + end.error.length);

/** Returns an upper bound for the size of a job without its ends. */
export const rowBytesOf = ({ jobId, link }: Pick<FlowJob, "jobId" | "link">): number =>
  NUMBERS_BYTES + 3 * jobId.length + flowLinkBytes(link);

/**
 * Returns a page of changed jobs, and the beginning of the next page unless it is the last. `groups` has the ids of the
 * groups whose ends are wanted.
 */
export function exportFlowJobs(
  flows: FlowState,
  groups: ReadonlyMap<string, number>,
  selection: FlowSelection,
  pageBytes: number,
): { readonly jobs: CopiedFlowJob[]; readonly next?: Pick<FlowSelection, "offset" | "child"> } {
  const jobs: CopiedFlowJob[] = [];
  let bytes = 0;
  let examined = 0;
  const next = (from: number): number => Math.min(flows.offsets.next(from), flows.forgotten.offsets.next(from));
  for (let offset = next(selection.offset); offset < selection.endOffset; offset = next(offset + 1)) {
    if (bytes >= pageBytes || examined >= EXAMINED_MAX) return { jobs, next: { offset, child: 0 } };
    const job = (flows.jobs.get(offset) ?? flows.forgotten.get(offset)) as FlowJob;
    const isNew = offset >= selection.knownOffset;
    const ifChanged = (end: JobEnd | undefined): JobEnd | undefined =>
      end && (isNew || flows.stampOf(end) > selection.knownStamp) ? end : undefined;
    const { link, jobId, dueMs } = job;
    const end = ifChanged(job.endIn(groups.get(link.group)));
    const childEnds: [number, JobEnd][] = [];
    let child = offset === selection.offset ? selection.child : 0;
    for (bytes += bytesOf(end); child < link.children.length && bytes < pageBytes; child++) {
      const childEnd = ifChanged(job.childEnds[child]);
      if (childEnd !== undefined) childEnds.push([child, childEnd]);
      bytes += bytesOf(childEnd);
    }
    examined += 1 + child;
    if (!isNew && end === undefined && childEnds.length === 0) continue;
    jobs.push({ offset, link, jobId, dueMs, end, childEnds });
    bytes += rowBytesOf(job);
    if (child < link.children.length) return { jobs, next: { offset, child } };
  }
  return { jobs };
}

/** The effect of an `import-flows` step. */
export function importFlowJobs(flows: FlowState, step: ImportFlowsStep, marks: Marks, backlog?: FlowBacklog): void {
  const groups = new Map(step.groups);
  const received: ChildEnd[] = [];
  const loaded: number[] = [];
  for (const copied of decodeFlowJobs(Buffer.from(step.rows, "base64"))) {
    const { offset, link, end, childEnds } = copied;
    const isInTail = backlog?.isInTail(offset) === true && !flows.jobs.has(offset);
    if (!flows.jobs.has(offset) && flows.bytes < IMPORTED_BYTES_MAX) flows.add(new FlowJob(offset, link, copied));
    const job = flows.jobs.get(offset);
    if (job?.link.flowId !== link.flowId || job.link.node !== link.node) continue;
    if (isInTail || backlog?.take(offset) === true) loaded.push(offset);
    const group = groups.get(job.link.group);
    if (end !== undefined && group !== undefined && replaces(end, job.endIn(group))) flows.setEnd(job, group, end);
    for (const [position, childEnd] of childEnds) received.push([offset, position, childEnd]);
  }
  flows.loaded(loaded, step.nowMs, marks);
  flows.receive(received, step.nowMs, marks);
}

/** The effect of a `flow-load` step. An import may have overtaken it. */
export function loadFlowJobs(
  flows: FlowState,
  step: Extract<BacklogStep, { kind: "flow-load" }>,
  marks: Marks,
  backlog: FlowBacklog,
): void {
  for (const job of decodeFlowJobs(Buffer.from(step.rows, "base64")))
    if (backlog.offsets.has(job.offset)) flows.add(new FlowJob(job.offset, job.link, job));
  const loaded = step.offsets.filter((offset) => backlog.take(offset));
  flows.loaded(loaded, step.nowMs, marks);
}

/** The source wins a tie, because a copy counts a version of its own for a replaced job or a held dead letter. */
const replaces = (end: JobEnd, known: JobEnd | undefined): boolean =>
  known?.state !== "done" && (end.state === "done" || end.version >= (known?.version ?? 0));

export function encodeFlowJobs(jobs: readonly CopiedFlowJob[]): Buffer {
  const writer = new ByteWriter();
  for (const { offset, link, jobId, dueMs, end, childEnds } of jobs) {
    writer.number(offset);
    writeLink(writer, link);
    writer.text(jobId);
    writer.number(dueMs);
    writeEnd(writer, end);
    writer.number(childEnds.length);
    for (const [position, childEnd] of childEnds) {
      writer.number(position);
      writeEnd(writer, childEnd);
    }
  }
  return writer.written;
}

/** @throws QuireError LOG_CORRUPT */
export function decodeFlowJobs(bytes: Buffer): CopiedFlowJob[] {
  const jobs: CopiedFlowJob[] = [];
  for (const reader = new ByteReader(bytes); reader.hasMore;) {
    const job = { offset: reader.number(), link: readLink(reader), jobId: reader.text(), dueMs: reader.number() };
    const code = reader.number();
    const end = code === 0 ? undefined : readEnd(reader, code);
    const childEnds: [number, JobEnd][] = [];
    for (let left = reader.number(); left > 0; left--)
      childEnds.push([reader.number(), readEnd(reader, reader.number())]);
    jobs.push({ ...job, end, childEnds });
  }
  return jobs;
}
