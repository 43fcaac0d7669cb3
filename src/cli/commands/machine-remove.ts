import { command } from "../command-line/command.ts";
import { machineArgument } from "../moves/find-machine.ts";
import { removalOptions, throttleFrom } from "../moves/move-options.ts";
import { removeMachine } from "../moves/remove-machine.ts";
import { withQuire } from "../options/connection.ts";

export const machineRemoveCommand = command({
  usage: "machine remove <machine>",
  summary: "Move all replicas of a machine to others, and remove its brokers. Returns when it may be switched off",
  positionals: { machine: machineArgument },
  options: removalOptions,
  examples: [
    ["$0 machine remove 4 --dry-run", "how many bytes would leave the machine of broker 4"],
    ["$0 machine resume 4", "cancels the removal"],
  ],
  async run(args) {
    const bytesPerSecond = throttleFrom(args);
    await withQuire(args, (quire) => removeMachine(quire, { old: args.machine }, { ...args, bytesPerSecond }));
  },
});

export const machineReplaceCommand = command({
  usage: "machine replace <old> <new>",
  summary: "Give the replicas of a running or lost machine to another one, and remove its brokers",
  positionals: {
    old: { ...machineArgument, describe: "The machine to remove: its name, or the node id of one of its brokers" },
    new: {
      ...machineArgument,
      describe: "The machine that takes its place, whose brokers must have joined the cluster",
    },
  },
  options: removalOptions,
  examples: [["$0 machine replace 2 4", "the brokers 4, 1004 and so on take the places of 2, 1002 and so on"]],
  async run(args) {
    const bytesPerSecond = throttleFrom(args);
    const names = { old: args.old, successor: args.new };
    await withQuire(args, (quire) => removeMachine(quire, names, { ...args, bytesPerSecond }));
  },
});
