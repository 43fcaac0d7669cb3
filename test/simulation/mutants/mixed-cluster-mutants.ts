import { inMix, type Mutant, mutantsOf } from "./mutant.ts";

const [cluster, storage, growth] = [mutantsOf("cluster"), mutantsOf("storage"), mutantsOf("growth")];

/** Mistakes that only the features in `run/mix/cluster-features.ts` bring to light. */
export const mixedClusterMutants: readonly Mutant[] = [
  inMix(
    ["producer", "lasting faults"],
    cluster("no topic can be created while a broker of three is away", [
      "core/cluster/controller/placement.ts",
      "return widened.length >= replicas ? widened : all;",
      "return alive;",
    ]),
  ),
  inMix(
    ["producer", "damaged journal"],
    storage("a damaged journal leaves no doubt", [
      "core/storage/journal/recover-journal.ts",
      "this.#losses = [...this.#losses, loss];",
      'if (loss.kind === "torn") this.#losses = [...this.#losses, loss];',
    ]),
  ),
  inMix(
    ["producer", "deceptive disk"],
    storage("a journal that ends in invalid bytes leaves no doubt", [
      "core/storage/journal/recover-journal.ts",
      "this.#losses = [...this.#losses, loss];",
      "",
    ]),
  ),
  inMix(
    ["producer", "machines"],
    cluster("each broker counts as a machine", ["core/cluster/failure-domains.ts", "=> machine ?? ", "=> "]),
  ),
  inMix(
    ["producer", "growth", "backups"],
    growth("a restore adds all partitions at once", [
      "tools/backup/restore-steps.ts",
      "{ partitions: partitions.length, growths }",
      "{ partitions: partitions.length }",
    ]),
  ),
  inMix(
    ["producer", "consumer group", "backups", "growth", "client crash"],
    mutantsOf("groups")("a restored group begins at the end", [
      "tools/backup/run-restore.ts",
      "offset: Math.max(offset, startOffset)",
      "offset: source.partitions[partition].endOffset",
    ]),
  ),
];
