import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const STATE = "core/broker/queues/state/queue-state.ts";
const STEPS = "core/broker/queues/state/group-steps.ts";
const DISPATCHER = "core/broker/queues/dispatch/dispatcher.ts";
const DRAFTER = "core/broker/queues/dispatch/job-drafter.ts";
const RESTORE = "core/broker/queues/dispatch/restore-waitlists.ts";
const LEASES = "core/broker/queues/dispatch/group-leases.ts";
const SCHEDULES = "core/broker/queues/leader/schedule-runner.ts";

const inState: readonly Mutant[] = [
  mutant(
    "a late success counts although another worker has the job",
    [STEPS, 'if (ending !== "done" || !this.#isWaiting(offset))', 'if (ending !== "done")'],
    [STEPS, "if (!wasLost && !wasUncommitted)", "if (!this.#group.isUnfinished(offset))"],
  ),
  mutant("an attempt whose lease was lost is not counted", [
    STEPS,
    'const hasRun = ending !== "released";',
    'const hasRun = ending !== "released" && ending !== "lost";',
  ]),
  mutant("a lost lease counts as a failure", [
    STEPS,
    'job.failures + Number(ending === "failed")',
    'job.failures + Number(ending === "failed" || ending === "lost")',
  ]),
  mutant("a snapshot does not contain the time of the next attempt", [
    "core/broker/queues/state/tried-jobs.ts",
    "job.priority, job.dueMs,",
    "job.priority, 0,",
  ]),
  mutant("a snapshot does not contain the reason of a dead letter", [
    "core/broker/queues/state/dead-letters.ts",
    "[...this.#holding, ...this.#described]",
    "[...this.#holding, ...this.#described].map(([at, letter]) => [at, { ...letter, reason: undefined }])",
  ]),
  mutant("retention deletes unfinished jobs", [
    STATE,
    "group.nextUnfinished(offset), group.dead.offsets.next(offset)",
    "group.dead.offsets.next(offset)",
  ]),
  mutant("retention deletes dead letters", [
    STATE,
    "group.nextUnfinished(offset), group.dead.offsets.next(offset)",
    "group.nextUnfinished(offset)",
  ]),
  mutant("the log is cut behind entries with carried records", [STATE, "Math.min(oldest, index)", "oldest"]),
];

const inLeases: readonly Mutant[] = [
  mutant("a dead worker counts as one that has left", [
    "api/queues/work-stream.ts",
    "this.#stop(false);",
    "this.#stop(true);",
  ]),
  mutant("a worker is not reminded of leases that it has not received", [
    "core/broker/queues/dispatch/reminders.ts",
    "taker.remind({ partition, leaseId, offsets });",
    "",
  ]),
  mutant("a new leader does not watch the leases of the former one", [
    LEASES,
    "this.#watch.add(worker, id, leaseMs, true);",
    ";",
  ]),
  mutant("a worker is not told that its result was lost", [
    "client/queue/result-sender.ts",
    'verdicts.set(offset, settlement.wasSent && settlement.result.outcome !== "done" ? "unknown" : "lost");',
    ";",
  ]),
  mutant("a handler that was interrupted counts as done", [
    "client/queue/job-runner.ts",
    "job.isInterrupted || isDiscarded(job)",
    "isDiscarded(job)",
  ]),
];

const inOrder: readonly Mutant[] = [
  mutant("an ordered group sends jobs before their lease is committed", [
    LEASES,
    "const waits = isStrict(group.info.settings);",
    "const waits = group.info.settings.strict;",
  ]),
  mutant("a new leader forgets the keys of running jobs", [RESTORE, "jobs.keys?.forEach(", "[].forEach("]),
  mutant("a new leader forgets the keys of jobs that wait for a retry", [
    RESTORE,
    "waitlists.keys.hold(job.key, offset);",
    ";",
  ]),
  mutant("a new leader forgets the keys that dead letters hold", [
    RESTORE,
    "waitlists.keys.hold(heldKey, offset);",
    ";",
  ]),
  mutant("a job whose key is not read yet passes the holders of its hash", [
    "core/broker/queues/dispatch/key-order.ts",
    "isHeld(bucket) && (fingerprint === UNKNOWN || hasUnknownHolder(bucket))",
    "false",
  ]),
  mutant("a dead letter frees its key before it is written", [
    DISPATCHER,
    "return this.#deadLetters?.add(offset);",
    "return this.#deadLetters?.add(offset), this.keyFreed(job.holdsKey ? job.key : 0, offset);",
  ]),
  mutant("a dead letter is finished without its topic's acknowledgement", [
    "core/broker/queues/dispatch/dead-letter-writer.ts",
    "await services.queueCluster().writeDeadLetters(this.#group.info, partition, letters);",
    "await services.queueCluster().writeDeadLetters(this.#group.info, partition, letters).catch(() => {});",
  ]),
];

const inTime: readonly Mutant[] = [
  mutant(
    "a new leader forgets when retries are due",
    [RESTORE, "holdsKey ? 0 : key, dueMs,", "holdsKey ? 0 : key, 0,"],
    [DRAFTER, "job.dueMs > nowMs", "false"],
  ),
  mutant("a snapshot does not contain the delays", [STATE, "this.marks.read(reader);", "new Marks().read(reader);"]),
  mutant("jobs are due by the leader's own clock", [
    "core/broker/queues/local-queues.ts",
    "nowMs: () => queueTime(options)",
    "nowMs: () => options.clock.wallMs()",
  ]),
  mutant("a new leader repeats the last occurrence of a schedule", [
    SCHEDULES,
    "Math.max(lastMs, this.#inherited",
    "Math.max(lastMs - Number(this.#next === undefined), this.#inherited",
  ]),
  mutant("job ids are known only when their batch is applied", [
    "core/broker/queues/ids/batch-ids.ts",
    "previous = this.#newest.get(jobId) ?? this.#placedIds.get(jobId)",
    "previous = this.#newest.get(jobId)",
  ]),
];

const inLimits: readonly Mutant[] = [
  mutant("the controller allocates what other partitions still hold", [
    "core/broker/queues/limit-allocator.ts",
    "settings.concurrencyMax - (held - account.held)",
    "settings.concurrencyMax",
  ]),
  mutant("starts are not deducted from an allocation", [
    DISPATCHER,
    "Math.max(0, this.allowance.starts - count)",
    "this.allowance.starts",
  ]),
];

const FILTER = "core/broker/queues/dispatch/job-filter.ts";

const inFilters: readonly Mutant[] = [
  mutant("a range of skipped records includes the jobs between them", [
    FILTER,
    "if (bounds.at(-1) === offset)",
    "if (bounds.length > 0)",
  ]),
  mutant("a new leader takes the backlog for filtered", [
    FILTER,
    "? 0 : state.filteredTo",
    "? 0 : readableOffset(partition.replica)",
  ]),
];

/** Mistakes in the code of queue groups, in all folders. They are looked for in runs with queue groups. */
export const queueMutants: readonly Mutant[] = [
  ...inState,
  ...inLeases,
  ...inOrder,
  ...inTime,
  ...inLimits,
  ...inFilters,
];
