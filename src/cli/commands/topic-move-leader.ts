import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, topicArgument } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const topicMoveLeaderCommand = command({
  usage: "topic move-leader <topic>",
  summary: "Temporarily make another broker the leader of a partition",
  positionals: topicArgument,
  options: {
    partition: { type: "number", requiresArg: true, demandOption: true, describe: "Number of the partition, from 0" },
    broker: {
      type: "number",
      requiresArg: true,
      demandOption: true,
      describe: "Node id of the new leader, which needs a replica that is nearly complete",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      "$0 topic move-leader orders --partition 3 --broker 2",
      "after about 10 s, the first of the partition's replicas leads again",
    ],
  ],
  async run(args) {
    const { topic: name, partition, broker } = args;
    const place = `${name}/${partition}`;
    const { before, preferred } = await withQuire(args, async (quire) => {
      const topic = quire.topic(name);
      const state = (await topic.partitions())[partition];
      if (state === undefined)
        throw new QuireError("PARTITION_NOT_FOUND", `topic ${name} has no partition ${partition}`);
      await topic.transferLeader(partition, broker);
      return { before: state.leader, preferred: state.replicas[0] };
    });
    if (args.json) return printJson({ topic: name, partition, before: before ?? null, leader: broker });
    if (before === broker) return print(`Broker ${broker} already leads ${place}.`);
    const next =
      preferred === broker ? "" : ` After about 10 s, its preferred leader takes over again: broker ${preferred}.`;
    print(
      paragraph(`Broker ${broker} leads ${place}${before === undefined ? "" : ` instead of broker ${before}`}.${next}`),
    );
  },
});
