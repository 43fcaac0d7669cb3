import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const ADMIT = "core/broker/write/admit-batch.ts";
const REFUSAL = "core/broker/growth/fence-refusal.ts";

/** Breaks the rules in src/core/broker/growth/README.md, and those by which keys cross a fence. */
export const growthMutants: readonly Mutant[] = [
  mutant("a parent accepts an old divisor behind its fence", [REFUSAL, "routedBy < partitions", "false"]),
  mutant("a fence refuses the retry of a written batch", [ADMIT, "&& isUnwritten(admission)", ""]),
  mutant("a fence counts only when it is recorded", [REFUSAL, "counts ? state.partitions : 0", "0"]),
  mutant("a batch is appended behind a proposed fence", [REFUSAL, "throw fenceProposed(at)", "return undefined"]),
  mutant("placement: a producer names no divisor", [
    "client/produce/partition-producer.ts",
    "routedBy: this.routedBy,",
    "",
  ]),
  mutant("a parent forgets that it still has moved keys", [
    "core/broker/compaction/moved-keys.ts",
    "this.#hasMovedKeys = true;",
    "",
  ]),
];
