import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const IDS = "core/broker/queues/ids/batch-ids.ts";
const INTAKE = "core/broker/queues/leader/job-intake.ts";
const STATE = "core/broker/queues/state/queue-state.ts";
const NOTES = "core/broker/queues/state/note-jobs.ts";
const LEASES = "core/broker/queues/dispatch/group-leases.ts";

/** Breaks the rules in src/core/broker/queues/ids/README.md. */
export const jobIdMutants: readonly Mutant[] = [
  mutant("an idle group makes all groups skip a unique job", [
    IDS,
    "skippedBy.length === holds.length",
    "skippedBy.length > 0",
  ]),
  mutant("a slow group gets a unique job twice", [NOTES, "skippedBy.includes(id)", "false"]),
  mutant("a lingering success holds its unique id", [IDS, "!this.#succeededIn(id).has(offset)", "true"]),
  mutant("a cancelled job holds its unique id", [IDS, "history?.isCancelled", "false"]),
  mutant("a record holds its unique id before the filter", [IDS, "!hasFilter ||", "true ||"]),
  mutant("a replacement overtakes a lingering grant", [INTAKE, "this.#partition.writer.flush()", "void 0"]),
  mutant("a job is delivered while it is being replaced", [INTAKE, "this.#replacing.has(offset)", "false"]),
  mutant("a replaced job is retried", [
    "core/broker/queues/state/group-steps.ts",
    "this.#context.replaced?.has(offset)",
    "false",
  ]),
  mutant("a new group runs replaced jobs", [STATE, "this.idEffects.begin(group);", ""]),
  mutant("a transaction replaces a job before its commit", [
    NOTES,
    "state.idEffects.defer(baseOffset + job.position, job)",
    "applyIdEffect(state, baseOffset + job.position, job, entry)",
  ]),
  mutant("a job begins while a transaction replaces it", [
    "core/broker/queues/dispatch/job-drafter.ts",
    "partition.state.idEffects.isDoomed(offset)",
    "false",
  ]),
  mutant("an abort keeps its job ids", [STATE, "this.jobIds.abort(from, to)", "void 0"]),
  mutant("an open transaction does not lock its job ids", [IDS, "const own = this.#owner;", "const own = other;"]),
  mutant("transactions wait for each other's job ids", [IDS, "own.producerId > other.producerId", "false"]),
  mutant("a job of a flow is skipped", [INTAKE, "this.#checkFlows(batch, jobs);", ""]),
  mutant("a promoted job overtakes its key after a failover", [
    "core/broker/queues/dispatch/job-waitlists.ts",
    " && key === 0 ?",
    " ?",
  ]),
  mutant("a committed lease lacks the retries of its jobs", [LEASES, "state.leases.get(lease)?.retries ?? ", ""]),
  mutant("a lingering lease lacks the retries of its jobs", [LEASES, " ?? this.#proposedRetries.get(lease)", ""]),
].map((each) => leftTo("test/simulation/scenarios/job-ids.slow.test.ts", each));
