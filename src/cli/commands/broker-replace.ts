import { command } from "../command-line/command.ts";
import { nodeIdFrom, removalOptions, throttleFrom } from "../moves/move-options.ts";
import { removeBroker } from "../moves/remove-broker.ts";
import { withQuire } from "../options/connection.ts";

export const brokerReplaceCommand = command({
  usage: "broker replace <old> <new>",
  summary: "Give the replicas of a running or lost broker to another one, and remove it from the cluster",
  positionals: {
    old: { type: "string", demandOption: true, describe: "Node id of the broker to remove" },
    new: {
      type: "string",
      demandOption: true,
      describe: "Node id of the broker that takes its place, which must have joined the cluster",
    },
  },
  options: removalOptions,
  examples: [["$0 broker replace 2 4", "if broker 2 is lost, broker 4 copies its partitions from the other replicas"]],
  async run(args) {
    const nodeId = nodeIdFrom(args.old);
    const successor = nodeIdFrom(args.new);
    const bytesPerSecond = throttleFrom(args);
    await withQuire(args, (quire) => removeBroker(quire, nodeId, successor, { ...args, bytesPerSecond }));
  },
});
