import { shellWord } from "../../base/text/shell-word.ts";
import type { BrokerProgress } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { checkDrained, drainText, followDrain } from "../moves/drain.ts";
import { findMachine, machineArgument, machineText } from "../moves/find-machine.ts";
import { waitingConnectionOptions, waitOption } from "../moves/move-options.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const machineDrainCommand = command({
  usage: "machine drain <machine>",
  summary: "Move the leaderships of all brokers of a machine to others, before maintenance",
  positionals: { machine: machineArgument },
  options: { ...waitOption, ...jsonOption, ...waitingConnectionOptions },
  examples: [
    ["$0 machine drain 2", "the machine of broker 2, with its brokers 1002, 2002 and so on"],
    ["$0 machine resume 2", "after the maintenance, because a drain outlasts a restart"],
  ],
  run: (args) =>
    withQuire(args, async (quire) => {
      const { admin } = quire;
      const machine = findMachine((await quire.cluster()).brokers, args.machine);
      const name = shellWord(machine.name);
      // All drains begin before the first wait. Otherwise a leadership could move to a broker that is drained next.
      for (const { nodeId } of machine.brokers) await admin.drainBroker(nodeId);
      const brokers: BrokerProgress[] = [];
      for (const { nodeId } of machine.brokers) {
        const started = await admin.broker(nodeId);
        const waits = !args["no-wait"] && started.state !== "leaving";
        brokers.push(waits ? await followDrain(admin, nodeId, { kind: "machine", name }) : started);
      }
      brokers.forEach(checkDrained);
      if (args.json) return printJson({ machine: machine.name, brokers });
      const unfinished = brokers.filter(({ state, leaders }) => state !== "drained" || leaders > 0);
      const lines = [
        ...(unfinished.length === 0 ? [`Machine ${machineText(machine)} is drained, and leads nothing.`] : []),
        ...unfinished.flatMap((progress) => drainText(progress, [])),
        `To let the machine lead again: quire machine resume ${name}`,
      ];
      print(lines.map(paragraph).join("\n"));
    }),
});

export const machineResumeCommand = command({
  usage: "machine resume <machine>",
  summary: "Return all brokers of a machine to normal service: end their drain, or cancel their removal",
  positionals: { machine: machineArgument },
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 machine resume 2", "its leaderships return within seconds"]],
  run: (args) =>
    withQuire(args, async (quire) => {
      const machine = findMachine((await quire.cluster()).brokers, args.machine);
      for (const { nodeId } of machine.brokers) await quire.admin.resumeBroker(nodeId);
      const brokers = machine.brokers.map(({ nodeId, state }) => ({ nodeId, before: state, state: "active" }));
      if (args.json) return printJson({ machine: machine.name, brokers });
      const rest = brokers.some(({ before }) => before === "leaving")
        ? "To return the replicas that have left it: quire cluster rebalance"
        : "Its leaderships return to the brokers that run and have caught up.";
      print(paragraph(`Machine ${machineText(machine)} is active. ${rest}`));
    }),
});
