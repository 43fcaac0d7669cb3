import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("compaction");

const PASS = "core/broker/compaction/pass.ts";
const STATE = "core/broker/compaction/pass-state.ts";

const leftToTests = [
  mutant("compaction removes the latest record of a key", [PASS, "this.#replaced.has(offset)", "true"]),
  mutant("compaction keeps new records that were replaced", [PASS, "this.#replaced.has(offset)", "false"]),
  mutant("compaction removes unfinished jobs", [
    PASS,
    "this.#nextNeeded === offset ? Fate.hide : Fate.remove",
    "Fate.remove",
  ]),
  mutant("a pass continues after a queue group has begun", [
    STATE,
    " && running.newestGroup === this.#newestGroup",
    "",
  ]),
  mutant("the log is cut after chunks that are still needed", [
    "core/broker/compaction/chunk-directory.ts",
    "Math.min(oldest, index)",
    "oldest",
  ]),
].map((each) => leftTo("test/core/broker/compaction/compactor.slow.test.ts", each));

export const compactionMutants: readonly Mutant[] = [
  mutant("a tombstone is removed together with the earlier records of its key", [
    PASS,
    "&& offset < this.#options.tombstonesTo",
    "",
  ]),
  mutant("compaction keeps older records that were replaced", [PASS, "?? -1) > offset;", "?? -1) > offset + 1e9;"]),
  mutant("compaction keeps aborted records", [
    "core/broker/compaction/pass-log.ts",
    "frame.isTransactional && aborted",
    "false && aborted",
  ]),
  mutant("compaction ignores compactionLagMs", [
    "core/broker/compaction/compactor.ts",
    "compactionLagMs === 0 ||",
    "true ||",
  ]),
  leftTo(
    "test/client/table/table.test.ts",
    mutant("a table that may have missed a tombstone does not read again", [
      "client/table/catch-up.ts",
      "progress.mayHaveMissedTombstone(tombstoneRetentionMs)",
      "false",
    ]),
  ),
  ...leftToTests,
];
