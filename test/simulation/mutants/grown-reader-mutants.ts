import { inMix, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const CHILDREN = "core/broker/groups/waiting-children.ts";

/** Breaks the rule that a child is delivered only after the fences of its ancestors. */
export const grownReaderMutants: readonly Mutant[] = [
  mutant("a waiting child gets an owner", [CHILDREN, "ancestors.length > 0", "false"]),
  inMix(
    ["producer", "commit before", "growth"],
    mutant("a child starts while its parent handles records that were committed ahead", [
      CHILDREN,
      "this.#commitsAhead !== false",
      "false",
    ]),
  ),
  mutant("a reader holds no child", ["client/read/reader.ts", "keepsKeyOrder: true", "keepsKeyOrder: false"]),
];
