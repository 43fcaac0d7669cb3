import { command } from "../command-line/command.ts";
import { brokerArgument, nodeIdFrom, removalOptions, throttleFrom } from "../moves/move-options.ts";
import { removeBroker } from "../moves/remove-broker.ts";
import { withQuire } from "../options/connection.ts";

export const brokerRemoveCommand = command({
  usage: "broker remove <broker>",
  summary:
    "Move all replicas of a broker to others, and remove it from the cluster. Returns when it may be switched off",
  positionals: brokerArgument,
  options: removalOptions,
  examples: [
    ["$0 broker remove 4 --dry-run", "how many bytes would move, and how long it would take"],
    ["$0 broker remove 4 --throttle 50MB/s", "the command can be interrupted and repeated; the removal continues"],
    ["$0 broker resume 4", "cancels the removal"],
  ],
  async run(args) {
    const nodeId = nodeIdFrom(args.broker);
    const bytesPerSecond = throttleFrom(args);
    await withQuire(args, (quire) => removeBroker(quire, nodeId, undefined, { ...args, bytesPerSecond }));
  },
});
