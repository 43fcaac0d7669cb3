import { buildIn, findBuild, ROOT } from "./builds.ts";
import type { Options } from "./options.ts";
import { PEERS } from "./scenario.ts";
import { SCENARIOS } from "./scenarios.ts";
import type { SidePlan } from "./side.ts";

export type Sides = readonly [own: SidePlan, ...others: SidePlan[]];

/**
 * Returns the side of this build, and one for each `--against`.
 *
 * @throws Error if one of those names nothing that can run the scenario
 */
export function planSides(scenario: string, { against, setup }: Pick<Options, "against" | "setup">): Sides {
  const own: SidePlan = { name: "this build", scenario, peer: undefined, setup: { ...setup, build: buildIn(ROOT) } };
  const planOther = (name: string): SidePlan => {
    const peer = PEERS.find((each) => each === name);
    // A peer comes first, because `rocketmq` also names a scenario.
    if (peer !== undefined && SCENARIOS.get(scenario)?.peers?.[peer] !== undefined) return { ...own, name, peer };
    if (SCENARIOS.has(name)) return { ...own, name, scenario: name };
    if (peer !== undefined) throw new Error(`${scenario} has no peer ${peer}; --list shows the peers`);
    const build = findBuild(name);
    if (build === undefined)
      throw new Error(`--against ${name} is not a commit, a checkout, a node program, a peer or a scenario`);
    return { ...own, name, setup: { ...setup, build } };
  };
  return [own, ...against.map(planOther)];
}
