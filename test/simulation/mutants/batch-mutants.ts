import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const RUNNER = "client/queue/job-runner.ts";
const SLOTS = "client/queue/batch-slots.ts";

const SCENARIOS = "test/simulation/scenarios/job-batches.slow.test.ts";
const SUSPECT_SCENARIOS = "test/simulation/scenarios/suspect-jobs.test.ts";
const TESTS = "test/client/queue/batches.test.ts";

export const batchMutants: readonly Mutant[] = [
  leftTo(
    SCENARIOS,
    mutant("a worker fetches fewer jobs than a large batch needs", [
      "client/queue/job-window.ts",
      "Math.max(UNSTARTED_MIN, batchSize)",
      "UNSTARTED_MIN",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("a worker fetches jobs that wait behind a small batch", [RUNNER, "this.#parts.batches?.occupied ?? ", ""]),
  ),
  leftTo(SUSPECT_SCENARIOS, mutant("a suspect waits for a full batch", [SLOTS, " || isAlone", ""])),
  leftTo(
    TESTS,
    mutant("an error that a batch returns counts as a result", [
      "client/queue/batch-call.ts",
      "member.reject(failure.reason)",
      "member.resolve()",
    ]),
  ),
];
