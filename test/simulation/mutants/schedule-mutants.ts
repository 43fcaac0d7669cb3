import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const STATE = "core/broker/queues/state/queue-state.ts";
const RUNNER = "core/broker/queues/leader/schedule-runner.ts";
const MISSED = "core/broker/queues/leader/missed-occurrences.ts";

const SCENARIOS = "test/simulation/scenarios/schedules.slow.test.ts";
const TESTS = "test/core/broker/queues/leader/schedule-rules.slow.test.ts";

export const scheduleMutants: readonly Mutant[] = [
  leftTo(
    SCENARIOS,
    mutant("a new leader forgets the last job of a schedule", [
      RUNNER,
      "this.#intake = intake;",
      "this.#intake = intake; partition.state.scheduledJobs.clear();",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("a schedule appends every occurrence that has waited", [
      RUNNER,
      "missed === undefined && !this.#hasWaited",
      "missed === undefined",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("a schedule drops an occurrence that should wait", [RUNNER, '"skip" ? nowMs : 0', '"skip" ? nowMs : nowMs']),
  ),
  leftTo(
    TESTS,
    mutant("a schedule takes an occurrence that has waited for a missed one", [
      RUNNER,
      '"skip" && !this.#hasWaited',
      '"skip"',
    ]),
  ),
  leftTo(TESTS, mutant("a snapshot lacks the last job of a schedule", [STATE, "saved.scheduledJobs ?? []", "[]"])),
  leftTo(
    TESTS,
    mutant("the backlog of a schedule has no limit", [MISSED, ".slice(0, queueLimits.missedOccurrences)", ""]),
  ),
];
