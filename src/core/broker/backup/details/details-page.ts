/**
 * A page of job details. Format (`bytes.ts`): the version 1, the jobs of flows as bytes (`flow-copy.ts`), then groups
 * until the end. A group has its name, its finished jobs as bytes (`finished-page.ts`), and after their number its
 * moved jobs, each as offset and due time. In version 2, each group ends with its `Postponements`. Only pages that have
 * any use this version.
 */
import { QuireError } from "../../../../base/errors.ts";
import { backupLimits, KIB, queueLimits } from "../../../../base/limits.ts";
import { checkCopiedLink } from "../../../../base/queues/flow-link.ts";
import { resultLimits } from "../../../../base/queues/job-results.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { checkVersion } from "../../formats/job-index.ts";
import { type CopiedFlowJob, decodeFlowJobs, encodeFlowJobs } from "../../queues/flows/flow-copy.ts";
import { BLOCKED_MS, type JobEnd } from "../../queues/flows/flow-job.ts";
import { FinishedPage } from "../../queues/results/finished-page.ts";
import { areValidPostponements, type Postponements, readPostponements, writePostponements } from "./postponements.ts";

export type MovedJob = readonly [offset: number, dueMs: number];

export interface GroupDetails {
  readonly group: string;
  readonly finished: Buffer;
  readonly moved: readonly MovedJob[];
  readonly postponed?: Postponements;
}

export interface DetailsPage {
  readonly flows: readonly CopiedFlowJob[];
  readonly groups: readonly GroupDetails[];
}

const VERSION = 1;
const POSTPONED_VERSION = 2;
const RESULT_LENGTH_MAX = 4 * Math.ceil(resultLimits.resultBytes / 3);
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Returns no bytes for an empty page. */
export function encodeDetails({ flows, groups }: DetailsPage): Buffer {
  if (flows.length + groups.length === 0) return Buffer.alloc(0);
  const writer = new ByteWriter();
  const hasPostponed = groups.some(({ postponed }) => postponed !== undefined);
  writer.number(hasPostponed ? POSTPONED_VERSION : VERSION);
  writer.bytes(encodeFlowJobs(flows));
  for (const { group, finished, moved, postponed = { jobs: [], pauses: [] } } of groups) {
    writer.latin1(group);
    writer.bytes(finished);
    for (const value of [moved.length, ...moved.flat()]) writer.number(value);
    if (hasPostponed) writePostponements(writer, postponed);
  }
  return writer.written;
}

/**
 * Checks everything, because a replica stops if it cannot apply a step.
 *
 * @throws QuireError INVALID_FIELD; UNSUPPORTED for the page of a newer release
 */
export function decodeDetails(bytes: Buffer): DetailsPage {
  if (bytes.length === 0) return { flows: [], groups: [] };
  checkDetailsSize(bytes);
  let problem = "a job has a field that is out of range";
  try {
    const page = read(new ByteReader(bytes));
    for (const { link } of page.flows) checkCopiedLink(link);
    if (page.flows.every(isValidJob) && page.groups.every(isValidGroup)) return page;
  } catch (thrown) {
    if (!(thrown instanceof QuireError) || thrown.reason === "UNSUPPORTED") throw thrown;
    problem = thrown.reason === "LOG_CORRUPT" ? "they cannot be decoded" : thrown.message;
  }
  throw invalid(`are invalid: ${problem}; pass the bytes from ExportJobDetails unchanged`);
}

/** @throws QuireError INVALID_FIELD */
export function checkDetailsSize({ length }: Buffer): void {
  if (length > backupLimits.detailsBytes)
    throw invalid(
      `have ${length} bytes; the limit is ${backupLimits.detailsBytes}: send one page, with shorter topic names`,
    );
}

const invalid = (description: string): QuireError =>
  new QuireError("INVALID_FIELD", `details ${description}`, { fields: [{ field: "details", description }] });

function read(reader: ByteReader): DetailsPage {
  const version = reader.number();
  if (version !== VERSION) checkVersion("a page of job details", version, POSTPONED_VERSION);
  const flows = decodeFlowJobs(reader.bytes());
  const groups: GroupDetails[] = [];
  while (reader.hasMore) {
    const details = { group: reader.latin1(), finished: reader.bytes(), moved: [] as MovedJob[] };
    for (let left = reader.number(); left > 0; left--) details.moved.push([reader.number(), reader.number()]);
    groups.push(version === VERSION ? details : { ...details, postponed: readPostponements(reader) });
  }
  return { flows, groups };
}

const isValidJob = ({ link, jobId, dueMs, end, childEnds }: CopiedFlowJob): boolean =>
  jobId.length <= queueLimits.nameBytes &&
  dueMs < BLOCKED_MS &&
  (end === undefined || isValidEnd(end)) &&
  childEnds.every(([position, childEnd]) => position < link.children.length && isValidEnd(childEnd));

const isValidEnd = (end: JobEnd): boolean =>
  Math.max(end.version, end.offset) < 2 ** 48 &&
  end.offset >= -1 &&
  end.jobId.length <= queueLimits.nameBytes &&
  fits(end) &&
  BASE64.test(end.result);

const fits = ({ result, error }: Pick<JobEnd, "result" | "error">): boolean =>
  result.length <= RESULT_LENGTH_MAX && error.length <= 4 * KIB;

function isValidGroup({ finished, moved, postponed }: GroupDetails): boolean {
  if (postponed !== undefined && !areValidPostponements(postponed)) return false;
  const page = new FinishedPage(finished);
  if (page.length !== finished.length || !page.rows().every((row) => fits(page.jobAt(row)))) return false;
  return moved.length <= backupLimits.movedAtOnce && moved.every(([, dueMs]) => dueMs < BLOCKED_MS);
}
