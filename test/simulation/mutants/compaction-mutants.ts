import { type Mutant, mutantsOf } from "./mutant.js";

const mutant = mutantsOf("compaction");

const PASS = "broker/compaction/pass.js";

export const compactionMutants: readonly Mutant[] = [
  mutant("a tombstone is removed together with the earlier records of its key", [PASS, "&& offset < this.#options.tombstonesTo", ""]),
  mutant("compaction removes no record that was replaced", [PASS, "?? -1) > offset;", "?? -1) > offset + 1e9;"]),
  mutant("compaction keeps aborted records", ["broker/compaction/pass-log.js", "frame.isTransactional && aborted", "false && aborted"]),
  mutant("a table that may have missed a tombstone does not read again", [
    "client/table/catch-up.js",
    "progress.mayHaveMissedTombstone(tombstoneRetentionMs)",
    "false",
  ]),
];
