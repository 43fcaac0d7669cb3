import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("compaction");

const PASS = "core/broker/compaction/pass.ts";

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
];
