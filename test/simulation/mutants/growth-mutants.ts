import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const ADMIT = "core/broker/write/admit-batch.ts";
const REFUSAL = "core/broker/growth/fence-refusal.ts";
const WRITER = "core/broker/growth/fence-writer.ts";
const JOB = "server/routing/growth/growth-job.ts";
const LEADER_TESTS = "test/core/broker/growth/fence.test.ts";
const SCENARIOS = "test/simulation/scenarios/growth.slow.test.ts";

/** Breaks the rules in src/core/broker/growth/README.md. */
export const growthMutants: readonly Mutant[] = [
  mutant("a parent accepts an old divisor behind its fence", [REFUSAL, "routedBy < partitions", "false"]),
  mutant("a fence refuses the retry of a written batch", [ADMIT, "&& isUnwritten(admission)", ""]),
  mutant("a fence counts only when it is recorded", [REFUSAL, "counts ? state.partitions : 0", "0"]),
  mutant("a batch is appended behind a proposed fence", [REFUSAL, "throw fenceProposed(at)", "return undefined"]),
  leftTo(
    "test/server/routing/growth/growth.slow.test.ts",
    mutant("the job gives up a parent after a failure", [JOB, "progress.asked.delete(parent)", "void 0"]),
  ),
  ...[
    mutant("a fence overtakes the merger", [WRITER, "merger.flush();", ""]),
    mutant("a proposed fence refuses for good", [REFUSAL, "throw fenceProposed(at)", "return partitionsAdded(at, 0)"]),
    mutant("a new leader accepts a divisor before it knows its fences", [ADMIT, "&& routedBy === undefined", ""]),
    mutant("a given fence refuses nothing", [REFUSAL, ": 0, recorded)", ": 0, 0)"]),
    mutant("a fence outlives its growth after a recovery", [REFUSAL, "state.clusterId === view.clusterId", "true"]),
    mutant("a child opens before its fence is recorded", [
      "core/broker/write/check-room.ts",
      "!isOpen(topic, at.partition)",
      "false",
    ]),
    mutant("a replaced leader lowers a fence", [WRITER, "replica.highWatermark < request.expectedEnd", "false"]),
  ].map((each) => leftTo(LEADER_TESTS, each)),
  ...[
    mutant("a fence stays beyond the end of its log", [JOB, "recorded > end", "false"]),
    mutant("a fence is written before the children have leaders", [JOB, "haveLeaders = false", "void 0"]),
  ].map((each) => leftTo(SCENARIOS, each)),
];
