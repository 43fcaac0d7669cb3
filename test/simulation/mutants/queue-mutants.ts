import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const STATE = "core/broker/queues/state/queue-state.ts";
const STEPS = "core/broker/queues/state/group-steps.ts";
const DISPATCHER = "core/broker/queues/dispatch/dispatcher.ts";
const DRAFTER = "core/broker/queues/dispatch/job-drafter.ts";
const RESTORE = "core/broker/queues/dispatch/restore-waitlists.ts";
const LEASES = "core/broker/queues/dispatch/group-leases.ts";
const WATCH = "core/broker/queues/dispatch/lease-watch.ts";
const FINDER = "core/broker/queues/dispatch/job-finder.ts";
const RETRIES = "core/broker/queues/dispatch/retry-rules.ts";
const SCHEDULES = "core/broker/queues/leader/schedule-runner.ts";

const LEASE_SCENARIOS = "test/simulation/scenarios/leases.test.ts";
const LIMIT_SCENARIOS = "test/simulation/scenarios/limits.slow.test.ts";
const UNBEGUN_SCENARIOS = "test/simulation/scenarios/unbegun-jobs.test.ts";
const SUSPECT_SCENARIOS = "test/simulation/scenarios/suspect-jobs.test.ts";
const TIME_SCENARIOS = "test/simulation/scenarios/time.slow.test.ts";
const STATE_TESTS = "test/core/broker/queues/state/queue-state.slow.test.ts";

const inState: readonly Mutant[] = [
  leftTo(
    STATE_TESTS,
    mutant("a lease takes jobs that no longer wait", [
      STEPS,
      "if (!this.#isWaiting(offset) || group.leases.has(step.lease))",
      "if (group.leases.has(step.lease))",
    ]),
  ),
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
  leftTo(
    STATE_TESTS,
    mutant("a trim goes as far as the leader has proposed", [
      STATE,
      "return this.nextNeeded(Math.max(logStartOffset, this.#carriedTo));",
      "return Infinity;",
    ]),
  ),
  mutant("the log is cut behind entries with carried records", [STATE, "Math.min(oldest, index)", "oldest"]),
  leftTo(
    TIME_SCENARIOS,
    mutant("an unfinished job stops retention", [
      "core/broker/queues/leader/carry-forward.ts",
      "await carry(partition, from, to);",
      ";",
    ]),
  ),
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
  leftTo(
    LEASE_SCENARIOS,
    mutant("jobs are handed out while their late success is written", [
      DISPATCHER,
      " || this.leases.hasLateResults",
      "",
    ]),
  ),
  leftTo(
    LEASE_SCENARIOS,
    mutant("a repeated failure is reported as lost", [
      "client/queue/result-sender.ts",
      'settlement.result.outcome !== "done"',
      "false",
    ]),
  ),
  mutant("a handler that was interrupted counts as done", [
    "client/queue/job-runner.ts",
    "job.isInterrupted || isDiscarded(job)",
    "isDiscarded(job)",
  ]),
  leftTo(
    "test/client/queue/held-jobs.test.ts",
    mutant(
      "a paused worker begins jobs whose lease has ended",
      ["client/queue/job-runner.ts", "!lease.source.isConfirmed(nowMs) || ", ""],
      ["client/queue/held-jobs.ts", " || !source.isConfirmed(nowMs)", ""],
    ),
  ),
  leftTo(
    LEASE_SCENARIOS,
    mutant("leases are not renewed", ["api/queues/work-stream.ts", "queue.renew(this.workerId);", ""]),
  ),
  leftTo(LEASE_SCENARIOS, mutant("a new leader adds no grace period", [WATCH, "leaseMs + GRACE_MS", "leaseMs"])),
  leftTo(
    LEASE_SCENARIOS,
    mutant("the end of a lease closes the worker's stream", [
      LEASES,
      'group.takerOf(worker)?.revoke({ partition: partition.partition, leaseId: id, offsets }, "lost");',
      "group.takerOf(worker)?.end(timeUnknown());",
    ]),
  ),
  leftTo(
    LEASE_SCENARIOS,
    mutant("a job that kills its workers does not run alone", [RETRIES, "lostLeases > 0 && ", "false && "]),
  ),
  leftTo(
    SUSPECT_SCENARIOS,
    mutant("a suspect runs beside other workers", ["client/queue/isolation.ts", "worker.isQuiet()", "true"]),
  ),
  leftTo(
    UNBEGUN_SCENARIOS,
    mutant("a fetched job begins after its expiry", [
      "client/queue/job-runner.ts",
      " || lease.mayHaveExpired(nowMs, clock)",
      "",
    ]),
  ),
  leftTo(
    UNBEGUN_SCENARIOS,
    mutant("a block of the event loop goes unnoticed", ["client/queue/block-watch.ts", ">= BLOCKED_MS", ">= Infinity"]),
  ),
  leftTo(UNBEGUN_SCENARIOS, mutant("a returned job uses up the rate", [DISPATCHER, 'why === "released"', "false"])),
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
  leftTo(
    TIME_SCENARIOS,
    mutant("a job beyond the horizon is forgotten", [
      FINDER,
      "if (range.firstMs === Number.POSITIVE_INFINITY)",
      "if (true)",
    ]),
  ),
  leftTo(
    TIME_SCENARIOS,
    mutant("a retry is timed while the time is unknown", [LEASES, "rules.nowMs === 0 && ", "false && "]),
  ),
  leftTo(
    TIME_SCENARIOS,
    mutant("a schedule appends all occurrences of a long outage", [
      SCHEDULES,
      "Math.max(timeMs, nowMs - CATCH_UP_MS)",
      "timeMs",
    ]),
  ),
  leftTo(
    TIME_SCENARIOS,
    mutant("a leader runs schedules from old metadata", [
      "core/broker/queues/leader/queue-partition.ts",
      "queues.version < this.state.schedulesVersion",
      "false",
    ]),
  ),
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
  leftTo(
    LIMIT_SCENARIOS,
    mutant("failures are dropped at the limit", [
      STEPS,
      "return this.#endAttempt(",
      "return !this.#group.isFull && this.#endAttempt(",
    ]),
  ),
  leftTo(
    LIMIT_SCENARIOS,
    mutant("new jobs begin at the limit", [
      "core/broker/queues/state/group-state.ts",
      ">= queueLimits.triedBytesPerPartition",
      ">= Infinity",
    ]),
  ),
  leftTo(
    LIMIT_SCENARIOS,
    mutant("the limit of running jobs is a distance", [
      DISPATCHER,
      "runningMax - this.leases.running",
      "runningMax - this.leases.running - (this.leases.running > 0 ? Math.max(0, this.state.totals.done - this.state.leased.next(0)) : 0)",
    ]),
  ),
  leftTo(
    LIMIT_SCENARIOS,
    mutant("blocked jobs fill a small look-ahead", [
      "core/broker/queues/dispatch/job-waitlists.ts",
      "JOBS_MAX - this.slots.size",
      "1_000 - this.slots.size",
    ]),
  ),
  leftTo(
    "test/core/broker/queues/dispatch/job-waitlists.slow.test.ts",
    mutant("the look-ahead has no bound", [
      "core/broker/queues/dispatch/job-waitlists.ts",
      "KEYS_MAX - this.keys.size",
      "KEYS_MAX",
    ]),
  ),
  leftTo(
    LIMIT_SCENARIOS,
    mutant("a noisy tenant is served in its turn", [
      "core/broker/queues/dispatch/fair-waitlist.ts",
      "if (this.#recent.isNoisy(tenant))",
      "if (false)",
    ]),
  ),
];

const FILTER = "core/broker/queues/dispatch/job-filter.ts";
const FILTER_STEP = "core/broker/queues/state/skip-filtered.ts";
const FILTER_TESTS = "test/core/broker/queues/dispatch/job-filter.test.ts";
const FILTER_SCENARIOS = "test/simulation/scenarios/filtered-queues.test.ts";

const inFilters: readonly Mutant[] = [
  leftTo(
    FILTER_TESTS,
    mutant("a record is a job until its filter step is applied", [FINDER, " && !this.#filter.isSkipping(offset)", ""]),
  ),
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
  leftTo(
    FILTER_TESTS,
    mutant("jobs are found before the filter has examined them", [
      FILTER,
      "Math.min(this.#next, readable) : readable",
      "readable : readable",
    ]),
  ),
  leftTo(
    STATE_TESTS,
    mutant("a filter skips jobs that have begun", [
      FILTER_STEP,
      "group.leased.count(from, to) === 0 && !group.tried.hasAny(from, to)",
      "true",
    ]),
  ),
  leftTo(
    STATE_TESTS,
    mutant("the step of a former filter counts", [FILTER_STEP, "if (version < group.filterVersion)", "if (false)"]),
  ),
  leftTo(
    FILTER_SCENARIOS,
    mutant("a new filter spares the jobs in the waitlists", [
      DISPATCHER,
      "if (this.filter.update())",
      "if (this.filter.update() && false)",
    ]),
  ),
  leftTo(
    FILTER_TESTS,
    mutant("a worker changes the filter", [
      "core/cluster/metadata/queues.ts",
      "hasNewFilter && known !== undefined && create !== undefined",
      "false",
    ]),
  ),
  leftTo(
    FILTER_TESTS,
    mutant("records count as waiting until they are skipped", [FILTER, "this.#skipping.next(0))", "Infinity)"]),
  ),
  leftTo(
    FILTER_SCENARIOS,
    mutant("a leader applies an outdated filter", [
      FILTER,
      'version < state.filterVersion ? "unknown"',
      'false ? "unknown"',
    ]),
  ),
  leftTo(
    FILTER_SCENARIOS,
    mutant("a new filter is acknowledged before the leaders have it", [
      "server/routing/queues/queue-groups.ts",
      "if (filterVersion !== undefined)",
      "if (false)",
    ]),
  ),
  leftTo(
    "test/tools/mirror/queue-mirror.slow.test.ts",
    mutant("a copy applies its filter before it has workers", [FILTER, "group.visits > 0 ||", "true ||"]),
  ),
  leftTo(
    "test/core/broker/queues/local-queues.slow.test.ts",
    mutant("only marked jobs expire without a worker", [FINDER, "appendTo(this.unmarkedExpiries, expiring);", ""]),
  ),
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
