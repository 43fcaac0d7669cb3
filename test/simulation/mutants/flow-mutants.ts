import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const JOB = "core/broker/queues/flows/flow-job.ts";
const STATE = "core/broker/queues/flows/flow-state.ts";
const RUNNER = "core/broker/queues/flows/flow-runner.ts";

const inState = [
  mutant("a parent in a flow becomes due a second time", [JOB, "this.unmet > 0 && ", ""]),
  mutant("an old report of a child in a flow replaces a newer one", [JOB, "end.version > known.version", "true"]),
  mutant("a child in a flow keeps a result that was refused", [STATE, "accepted.get(offset) !== 1", "false"]),
  mutant("a parent in a flow accepts reports from any topic", [JOB, " && child.topic === topic", ""]),
];

const inScenarios = [
  mutant("a retried parent in a flow runs before its children", [
    "core/broker/queues/dispatch/job-drafter.ts",
    "inFlow.unmet > 0",
    "false",
  ]),
  mutant("a parent in a flow waits for ever for a deleted child", [RUNNER, "this.#audit.tick(seconds);", ";"]),
  mutant("a parent in a flow loses its own delay", [STATE, "Math.max(job.dueMs, nowMs)", "nowMs"]),
  mutant("any group finishes a child in a flow", [JOB, "each.group === group", "true"]),
];

export const flowMutants: readonly Mutant[] = [
  ...inState.map((each) => leftTo("test/core/broker/queues/flows", each)),
  ...inScenarios.map((each) => leftTo("test/simulation/scenarios/flows.slow.test.ts", each)),
];
