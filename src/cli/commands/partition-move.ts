import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { approvePlan, estimateFor } from "../moves/approve-plan.ts";
import { followMoves, noteObstacles } from "../moves/follow.ts";
import { nodeIdFrom, planOptions, throttleFrom } from "../moves/move-options.ts";
import { withQuire } from "../options/connection.ts";
import { topicArgument } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const partitionMoveCommand = command({
  usage: "partition move <topic>",
  summary: "Move the replicas of a partition to other brokers. The cluster's automatic moves then leave it there",
  positionals: topicArgument,
  options: {
    partition: { type: "number", requiresArg: true, demandOption: true, describe: "Number of the partition, from 0" },
    to: {
      type: "string",
      requiresArg: true,
      demandOption: true,
      describe: "One node id for each replica, the preferred leader first: 4,2,3",
    },
    ...planOptions,
  },
  examples: [
    [
      "$0 partition move orders --partition 3 --to 4,2,3",
      "if the replicas are on 1,2,3, broker 4 takes the place of broker 1",
    ],
    [
      "$0 partition move orders --partition 3 --to 2,1,3",
      "the same brokers in another order: another preferred leader, and nothing to copy",
    ],
  ],
  async run(given) {
    const args = { ...given, bytesPerSecond: throttleFrom(given) };
    const { topic, partition } = args;
    const move = { topic, partition, target: args.to.split(",").map(nodeIdFrom) };
    const place = `${topic}/${partition}`;
    const brokers = `${move.target.length === 1 ? "broker" : "brokers"} ${move.target.join(",")}`;
    await withQuire(args, async (quire) => {
      const plan = await quire.admin.planMove(move, estimateFor(args));
      const report = (state: "planned" | "started" | "complete", text: string): void =>
        args.json ? printJson({ state, plan }) : print(paragraph(text));
      if (plan.partitions === 0) {
        // The move only pins the partition.
        if (!args["dry-run"]) await quire.admin.startMoves([move], { pin: true });
        return report("complete", `${place} is on ${brokers} already.`);
      }
      if (!(await approvePlan(quire, plan, args, { heading: `${place} moves to ${brokers}.`, word: "move" }))) {
        return args.json && args["dry-run"] ? report("planned", "") : undefined;
      }
      await quire.admin.startMoves(plan.moves, { pin: true });
      if (args["no-wait"]) {
        await noteObstacles(quire, { topic, partition });
        return report(
          "started",
          `The move has started. To wait for it: quire move list --wait --topic ${topic} --partition ${partition}`,
        );
      }
      await followMoves(quire, { topic, partition });
      // Only the controller is sure to know the end of the move. Another broker may still show its target.
      const state = (await quire.topic(topic).describe()).partitionStates[partition];
      const now = (state?.target ?? state?.replicas ?? []).join(",");
      if (now !== move.target.join(","))
        throw new QuireError("CONFLICT", `the move was cancelled or replaced by another one; ${place} is on ${now}`);
      report("complete", `${place} is on ${brokers}.`);
    });
  },
});
