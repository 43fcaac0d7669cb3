import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("operations");
const file = (name: string): string => `core/broker/tiers/${name}.ts`;

const byTest: Record<string, readonly Mutant[]> = {
  "test/core/broker/store-claim.test.ts": [
    mutant("a claim ignores its rival", [file("owner/claimant"), "rival === undefined && ", ""]),
    mutant("a former owner of the store never notices a takeover", [
      file("owner/held-claim"),
      " && isRecent(this.#last)",
      "",
    ]),
    mutant("a broker uploads to a store without its cluster's claim", [
      file("owner/claims"),
      "!listed.some(({ token }) => token === noted.token)",
      "false",
    ]),
  ],
  "test/simulation/scenarios/tier-attach.slow.test.ts": [
    mutant("a deleted topic is searched only once", [file("owner/topic-purge"), "? 0 : former.empty + 1", "? 99 : 99"]),
    mutant("deleting a read-only topic deletes its objects", [
      "core/cluster/metadata/store-section.ts",
      " && isReadOnly !== true",
      "",
    ]),
    mutant("the objects of a lost log are collected", [
      file("upload/collect-orphans"),
      "named.generation < before.generation",
      "false",
    ]),
    mutant("aborts beyond the store hide new records", [file("attach/seed"), "Number.isFinite(from)", "false"]),
  ],
};

export const attachMutants: readonly Mutant[] = Object.entries(byTest).flatMap(([tests, mutants]) =>
  mutants.map((each) => leftTo(tests, each)),
);
