import { command } from "../command-line/command.ts";
import { checkDrained, drainText, followDrain } from "../moves/drain.ts";
import { brokerArgument, nodeIdFrom, waitingConnectionOptions, waitOption } from "../moves/move-options.ts";
import { withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const brokerDrainCommand = command({
  usage: "broker drain <broker>",
  summary: "Move the leaderships of a broker to others, before maintenance. It keeps its replicas",
  positionals: brokerArgument,
  options: { ...waitOption, ...jsonOption, ...waitingConnectionOptions },
  examples: [
    ["$0 broker drain 2", "returns when broker 2 leads nothing that another broker can lead"],
    ["$0 broker resume 2", "after the maintenance, because a drain outlasts a restart"],
  ],
  async run(args) {
    const nodeId = nodeIdFrom(args.broker);
    const progress = await withQuire(args, async ({ admin }) => {
      await admin.drainBroker(nodeId);
      const started = await admin.broker(nodeId);
      if (args["no-wait"] || started.state === "leaving") return started;
      return await followDrain(admin, nodeId, { kind: "broker", name: String(nodeId) });
    });
    checkDrained(progress);
    if (args.json) printJson(progress);
    else
      print(
        drainText(progress, [`To let it lead again: quire broker resume ${nodeId}`])
          .map(paragraph)
          .join("\n"),
      );
  },
});
