/**
 * The state that handlers leave on unfinished jobs: attempts with the time of the next one, and pauses of tenants.
 *
 * Postponements have pages of their own. They have no error texts, which would multiply their size.
 */
import { backupLimits } from "../../../../base/limits.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { BLOCKED_MS } from "../../queues/flows/flow-job.ts";
import type { GroupState } from "../../queues/state/group-state.ts";
import type { CopiedAttempts } from "../../queues/state/queue-steps.ts";
import { isMoved, type TriedJob, UNTRIED } from "../../queues/state/tried-jobs.ts";

export type TenantPause = readonly [tenant: number, untilMs: number];

export interface Postponements {
  readonly jobs: readonly CopiedAttempts[];
  readonly pauses: readonly TenantPause[];
}

/** Workers get the number of an attempt in 32 bits. */
const ATTEMPTS_MAX = 2 ** 30;

export const countPostponements = ({ jobs, pauses }: Postponements): number => jobs.length + pauses.length;

export function postponementsOf({ tried, leases, tenants }: GroupState, nowMs: number): Postponements {
  const jobs = new Map<number, CopiedAttempts>();
  for (const [offset, job] of tried.all) {
    const hasBegun = job.isCopied === true || (job.attempts + job.dueMs > 0 && !isMoved(job));
    if (hasBegun && job.deadReason === undefined) jobs.set(offset, attemptsOf(offset, job));
  }
  // A RocketMQ consumer backs off by moving the deadline of a job that stays leased.
  for (const lease of leases.values()) {
    for (const [key, { untilMs }] of Object.entries(lease.deadlines?.changed ?? {})) {
      const offset = Number(key);
      if (lease.find(offset) < 0) continue;
      const job = tried.get(offset) ?? UNTRIED;
      jobs.set(
        offset,
        attemptsOf(offset, { ...job, attempts: job.attempts + 1, dueMs: untilMs, holdsKey: true, mayExpire: false }),
      );
    }
  }
  const pauses: TenantPause[] = [];
  for (const tenant of tenants?.tenants() ?? []) {
    const untilMs = tenants?.timesOf(tenant).resumeMs ?? 0;
    if (untilMs > nowMs) pauses.push([tenant, untilMs]);
  }
  return { jobs: [...jobs.values()], pauses };
}

const attemptsOf = (
  offset: number,
  { dueMs, attempts, failures, lostLeases, holdsKey, mayExpire }: TriedJob,
): CopiedAttempts => ({
  offset,
  dueMs,
  attempts,
  failures,
  lostLeases,
  holdsKey,
  mayExpire,
});

const FIELDS = ["dueMs", "attempts", "failures", "lostLeases", "holdsKey", "mayExpire"] as const;

type History = Omit<CopiedAttempts, "offset"> | undefined;

export const isSameHistory = (one: History, other: History): boolean =>
  FIELDS.every((name) => one?.[name] === other?.[name]);

/** Writes both lists after their lengths, as numbers. */
export function writePostponements(writer: ByteWriter, { jobs, pauses }: Postponements): void {
  const rows = jobs.flatMap((job) => [job.offset, ...FIELDS.map((name) => Number(job[name]))]);
  for (const value of [jobs.length, ...rows, pauses.length, ...pauses.flat()]) writer.number(value);
}

export function readPostponements(reader: ByteReader): Postponements {
  const next = (): number => reader.number();
  const jobs: CopiedAttempts[] = [];
  const pauses: TenantPause[] = [];
  for (let left = next(); left > 0; left--)
    jobs.push({
      offset: next(),
      dueMs: next(),
      attempts: next(),
      failures: next(),
      lostLeases: next(),
      holdsKey: next() > 0,
      mayExpire: next() > 0,
    });
  for (let left = next(); left > 0; left--) pauses.push([next(), next()]);
  return { jobs, pauses };
}

export const areValidPostponements = (all: Postponements): boolean =>
  countPostponements(all) <= backupLimits.movedAtOnce &&
  all.jobs.every(
    ({ dueMs, attempts, failures, lostLeases }) =>
      dueMs < BLOCKED_MS && Math.max(attempts, failures, lostLeases) <= ATTEMPTS_MAX,
  ) &&
  all.pauses.every(([tenant, untilMs]) => tenant > 0 && tenant < 2 ** 52 && untilMs < BLOCKED_MS);
