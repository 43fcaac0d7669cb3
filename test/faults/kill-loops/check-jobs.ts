/**
 * The ledger of the kill loop for queue groups: compares what workers did with what was sent, and with what the cluster
 * has counted.
 */

import type { JobVerdict, QueueDescription } from "../../../src/client/index.ts";
import { termOfLease } from "../../../src/core/broker/queues/state/lease-id.ts";
import type { PlacedRecord } from "./check-deliveries.ts";

const FAILURES_MAX = 3;
const retries = { attempts: FAILURES_MAX, delayMsMin: 50, delayMsMax: 500, lostLeases: 1_000 };

/** The first group sends a job before its lease is committed, and the second one afterwards. */
export const JOB_GROUPS = { unordered: { retries }, ordered: { retries, order: "key" } } as const;

const numberIn = (value: string): number => Number(value.split("-")[1]);
const isPoison = (value: string): boolean => numberIn(value) % 211 === 0;

/** Whether the handler throws: for a few jobs always, and for some more in their first attempt. */
export const throwsFor = (value: string, attempt: number): boolean =>
  isPoison(value) || (numberIn(value) % 13 === 0 && attempt === 1);

/** A step of a handler call, or the verdict about its result. `atMs` is by one clock for all processes. */
export interface WorkerAction extends PlacedRecord {
  readonly kind: "began" | "succeeded" | "threw" | JobVerdict;
  readonly atMs: number;
  readonly group: string;
  readonly key: string;
  readonly attempt: number;
  readonly lease: number;
}

/** What is known about one group after it has finished all jobs. */
export interface GroupRun {
  readonly isOrdered: boolean;
  readonly acknowledged: readonly PlacedRecord[];
  /** The number of records in the topic, including those whose acknowledgement was lost. */
  readonly records: number;
  readonly actions: readonly WorkerAction[];
  /** The dead letters in their topic, at the places of their origins. */
  readonly deadLetters: readonly PlacedRecord[];
  readonly totals: Pick<QueueDescription["totals"], "done" | "deadLettered" | "lostLeases">;
}

export interface JobsResult {
  readonly calls: number;
  /** The number of calls that were not the first for their job, by their reason. */
  readonly repeated: ReadonlyMap<string, number>;
  readonly violations: readonly string[];
}

/** One handler call, with the times of its actions by their kind. */
type Call = Omit<WorkerAction, "kind"> & { readonly times: Partial<Record<WorkerAction["kind"], number>> };

const LOST = "after a lost lease";
const UNCOMMITTED = "because of a lease that its leader did not commit";
const placeOf = ({ partition, offset }: PlacedRecord): string => `${partition}/${offset}`;

export function checkJobs(run: GroupRun): JobsResult {
  const jobs = callsByJob(run.actions);
  const repeated = new Map<string, number>();
  const violations = [...finishProblems(run, jobs), ...(run.isOrdered ? orderProblems(jobs) : [])];
  for (const [place, calls] of jobs) {
    for (const [at, call] of calls.slice(1).entries()) {
      const previous = calls[at] as Call;
      const reason = reasonFor(call, previous, run.isOrdered);
      if (reason === undefined)
        violations.push(
          `${place} ran as attempt ${call.attempt} after attempt ${previous.attempt} (${Object.keys(previous.times).join(", ")})`,
        );
      else repeated.set(reason, (repeated.get(reason) ?? 0) + 1);
    }
  }
  const lost = repeated.get(LOST) ?? 0;
  if (lost > run.totals.lostLeases)
    violations.push(`${lost} calls followed a lost lease, and the cluster has counted ${run.totals.lostLeases}`);
  return { calls: [...jobs.values()].flat().length, repeated, violations };
}

/** The calls of each job are sorted by lease, which is the order in which leaders have granted them. */
function callsByJob(actions: readonly WorkerAction[]): Map<string, Call[]> {
  const jobs = new Map<string, Call[]>();
  for (const { kind, ...action } of actions.toSorted((a, b) => a.lease - b.lease)) {
    const calls = jobs.getOrInsert(placeOf(action), []);
    if (kind === "began") calls.push({ ...action, times: {} });
    const call = calls.at(-1);
    if (call !== undefined) call.times[kind] = action.atMs;
  }
  return jobs;
}

function reasonFor(call: Call, { attempt, lease, times }: Call, isOrdered: boolean): string | undefined {
  if (("succeeded" in times && "accepted" in times) || call.attempt < attempt || call.lease === lease) return undefined;
  // A leader that has failed may have sent the job again before the next one got the late success.
  if ("late" in times) return isOrdered || "accepted" in call.times ? undefined : UNCOMMITTED;
  if (call.attempt > attempt) return "threw" in times && !("lost" in times) ? "after a failure" : LOST;
  return !isOrdered && !("accepted" in times) && termOfLease(call.lease) > termOfLease(lease) ? UNCOMMITTED : undefined;
}

function* finishProblems(
  { acknowledged, records, deadLetters, totals }: GroupRun,
  jobs: ReadonlyMap<string, Call[]>,
): Iterable<string> {
  for (const record of acknowledged) {
    if (jobs.get(placeOf(record))?.every(({ value }) => value === record.value) !== true)
      yield `no handler got ${record.value} at ${placeOf(record)}`;
  }
  const dead = new Map(deadLetters.map((letter) => [placeOf(letter), letter.value]));
  for (const [place, calls] of jobs) {
    const { value } = calls[0] as Call;
    if (dead.get(place) !== (isPoison(value) ? value : undefined))
      yield `the dead letter of ${value} at ${place} is ${dead.get(place) ?? "missing"}`;
    if (finishedMs(calls) === Number.POSITIVE_INFINITY)
      yield `${value} at ${place} has neither succeeded nor used up its attempts`;
  }
  if (jobs.size === records && totals.deadLettered === dead.size && totals.done === records - dead.size) return;
  yield `of ${records} records, handlers got ${jobs.size} and ${dead.size} are dead letters; the cluster has counted ${totals.done} done and ${totals.deadLettered} dead`;
}

/** The earliest time at which the job can have been settled. */
function finishedMs(calls: readonly Call[]): number {
  const failuresMs = calls.flatMap(({ times }) => times.threw ?? []).sort((a, b) => a - b);
  return Math.min(
    ...calls.flatMap(({ times }) => times.succeeded ?? []),
    failuresMs[FAILURES_MAX - 1] ?? Number.POSITIVE_INFINITY,
  );
}

function* orderProblems(jobs: ReadonlyMap<string, Call[]>): Iterable<string> {
  const lastOfKey = new Map<string, Call[]>();
  for (const calls of [...jobs.values()].sort(([a], [b]) => (a?.offset ?? 0) - (b?.offset ?? 0))) {
    const first = calls[0] as Call;
    const previous = lastOfKey.get(first.key);
    lastOfKey.set(first.key, calls);
    if (previous === undefined || calls.every(({ atMs }) => atMs >= finishedMs(previous))) continue;
    yield `${placeOf(first)} began before ${placeOf(previous[0] as Call)} of the same key was finished`;
  }
}
