import { command } from "../command-line/command.ts";
import { brokerArgument, nodeIdFrom } from "../moves/move-options.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const brokerResumeCommand = command({
  usage: "broker resume <broker>",
  summary: "Return a broker to normal service: end its drain, or cancel its removal",
  positionals: brokerArgument,
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 broker resume 2", "its leaderships return within seconds"]],
  async run(args) {
    const nodeId = nodeIdFrom(args.broker);
    const { state: before, alive } = await withQuire(args, async ({ admin }) => {
      const broker = await admin.broker(nodeId);
      await admin.resumeBroker(nodeId);
      return broker;
    });
    if (args.json) return printJson({ nodeId, before, state: "active" });
    if (before === "active") return print(`Broker ${nodeId} is active already.`);
    const rest =
      before === "leaving"
        ? "To return the replicas that have left it: quire cluster rebalance"
        : alive
          ? "Its leaderships return within seconds."
          : "It is not connected, so its leaderships return only when it runs and has caught up.";
    print(paragraph(`Broker ${nodeId} is active again. ${rest}`));
  },
});
