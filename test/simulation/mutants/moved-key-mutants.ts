import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");
const compaction = (name: string): string => `core/broker/compaction/${name}.ts`;

const byTest: Record<string, readonly Mutant[]> = {
  "test/core/broker/compaction/moved-keys.slow.test.ts": [
    mutant("a child removes a tombstone before its parent has passed it", [
      compaction("pass-state"),
      "&& to <= passedTo",
      "",
    ]),
    mutant("the time of a tombstone does not wait for the parent", [
      compaction("relatives"),
      "sinceMs <= timeMs",
      "true",
    ]),
    mutant("a successor expires before its parent has passed it", [
      "core/broker/retention/retention-job.ts",
      "endOffset <= passedTo",
      "true",
    ]),
    mutant("a parent reads successors before it can remove their old values", [
      compaction("moved-keys"),
      "descendant.fence > cleanTo",
      "false",
    ]),
    mutant("a successor replaces records behind its fence", [
      compaction("moved-keys"),
      "offset < (descendants[this.#successors?.get(hashes, at * HASH_WORDS) ?? -1]?.fence ?? 0)",
      "this.#successors?.get(hashes, at * HASH_WORDS) >= 0",
    ]),
    mutant("a key in a chosen partition replaces a moved one", [
      compaction("successors"),
      "|| hash % origin.to !== partition",
      "",
    ]),
  ],
  "test/tools/backup/growths.slow.test.ts": [
    mutant("a backup saves a growth without its fences", ["tools/backup/capture.ts", "growing === undefined", "true"]),
    mutant("a backup keeps a value whose tombstone is gone", [
      "tools/backup/partition-copy.ts",
      "!isBegun && compactedOffset > 0",
      "false",
    ]),
    mutant("a backup keeps a value whose successor has expired", [
      "tools/backup/create-backup.ts",
      "!this.#hasCopied",
      "false",
    ]),
    mutant("a backup ignores successors after its capture", [
      "tools/backup/across-fences.ts",
      'copy.outdatedBy = "compaction"',
      "void 0",
    ]),
    mutant("a restore to a time keeps a fence beyond its records", [
      "tools/backup/restore-point.ts",
      "fencesWithin(later, partitions)",
      "{ growths: later.growths }",
    ]),
  ],
  "test/tools/mirror/growths.slow.test.ts": [
    mutant("a mirror adds children before it has copied their parents", [
      "tools/mirror/topic-mirror.ts",
      "?? 0) < fence",
      "?? 0) < 0",
    ]),
    mutant("a mirror finishes a job before it has copied its replacement", [
      "tools/mirror/copy-finished-jobs.ts",
      "lags ? replaced : []",
      "[]",
    ]),
  ],
  "test/simulation/scenarios/tier-growth.slow.test.ts": [
    mutant("an attached topic loses its growths", [
      "core/broker/tiers/attach/attach-topics.ts",
      "...fencesWithin({ growths }, partitions),",
      "",
    ]),
  ],
};

/** Breaks the rules by which compaction and copies cross a fence. */
export const movedKeyMutants: readonly Mutant[] = [
  mutant("a parent forgets that it still has moved keys", [compaction("moved-keys"), "this.#hasMovedKeys = true;", ""]),
  ...Object.entries(byTest).flatMap(([tests, mutants]) => mutants.map((each) => leftTo(tests, each))),
];
