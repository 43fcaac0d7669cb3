import { inMix, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("access");

export const accessMutants: readonly Mutant[] = [
  inMix(
    ["rules"],
    mutant("a denial of a topic does not hold for its dead letters", [
      "server/security/user-permissions.ts",
      " && !deniesSource(this.#options.access, ruleLists, permission)",
      "",
    ]),
  ),
  inMix(
    ["rules"],
    mutant("an open stream ignores a change of the rules", [
      "server/security/user-permissions.ts",
      "if (this.ruleLists === known && ",
      "if (",
    ]),
  ),
  inMix(
    ["rules"],
    mutant("a denial of a name also denies the names that begin like it", [
      "base/access/access.ts",
      ": pattern === name",
      ": name.startsWith(pattern)",
    ]),
  ),
  inMix(
    ["quotas"],
    mutant("the quota of a client id does not apply", [
      "server/security/quotas/precedence.ts",
      '[clientId, "*"]',
      '["*"]',
    ]),
  ),
];
