import { QuireError } from "../../base/errors.ts";
import type { MovePlan, Quire } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { approvePlan, estimateFor } from "../moves/approve-plan.ts";
import { followMoves, noteObstacles } from "../moves/follow.ts";
import { planOptions, throttleFrom } from "../moves/move-options.ts";
import { planText } from "../moves/plan-text.ts";
import { withQuire } from "../options/connection.ts";
import { plural, print, printJson } from "../output/print.ts";

const BALANCED =
  "Nothing to move: the brokers are as even as their racks, their disks and the sizes of the partitions allow.";

export const clusterRebalanceCommand = command({
  usage: "cluster rebalance",
  summary: "Spread bytes, replicas and leaders evenly over the brokers, and each partition over the racks",
  options: planOptions,
  examples: [
    ["$0 cluster rebalance --dry-run", "the plan, with its bytes and time"],
    ["$0 cluster rebalance --throttle 50MB/s", "shows the plan, asks, and waits until it is carried out"],
  ],
  async run(given) {
    const args = { ...given, bytesPerSecond: throttleFrom(given) };
    await withQuire(args, async (quire) => {
      const plan = await quire.admin.planRebalance(estimateFor(args));
      const report = (state: "planned" | "started" | "complete", text: string): void =>
        args.json ? printJson({ state, plan }) : print(text);
      if (plan.partitions === 0) return report("complete", planText(BALANCED, plan));
      if (!(await approvePlan(quire, plan, args, { heading: "This plan evens out the brokers.", word: "rebalance" }))) {
        return args.json && args["dry-run"] ? report("planned", "") : undefined;
      }
      await quire.admin.startMoves(plan.moves);
      if (args["no-wait"]) {
        await noteObstacles(quire, {});
        return report("started", "The moves have started. To wait for them: quire move list --wait");
      }
      await followMoves(quire, {});
      await checkCarriedOut(quire, plan);
      report("complete", `The plan is carried out: ${plural(plan.partitions, "partition")} changed.`);
    });
  },
});

/** Moves also end when they are cancelled. @throws QuireError CONFLICT */
async function checkCarriedOut(quire: Quire, { moves }: MovePlan): Promise<void> {
  const topics = new Map((await quire.topics()).map(({ name, partitionStates }) => [name, partitionStates]));
  const others = moves.filter(({ topic, partition, target }) => {
    const state = topics.get(topic)?.[partition];
    // A broker other than the controller may still show the target of a complete move.
    return state !== undefined && (state.target ?? state.replicas).join() !== target.join();
  });
  if (others.length === 0) return;
  throw new QuireError(
    "CONFLICT",
    `${others.length} of ${plural(moves.length, "move")} were cancelled or replaced; ` +
      "run the command again for a new plan",
  );
}
