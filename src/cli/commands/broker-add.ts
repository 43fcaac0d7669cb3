import { folderOption } from "../certs/certificate-options.ts";
import { writtenTable } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { addBroker } from "../init/add-broker.ts";
import { joinSteps } from "../init/next-steps.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const brokerAddCommand = command({
  usage: "broker add <host>",
  summary: "Write the settings and the certificate of another broker for a cluster from quire init",
  positionals: {
    host: { type: "string", demandOption: true, describe: "Name or IP address of the new broker's machine" },
  },
  options: {
    folder: { ...folderOption.folder, describe: "Folder that quire init has written" },
    "node-id": {
      type: "number",
      requiresArg: true,
      describe: "A node id that the cluster has never had. Default: the next after those in the folder",
    },
    rack: { type: "string", requiresArg: true, describe: "Rack or zone of the machine" },
    like: {
      type: "string",
      requiresArg: true,
      describe: "Settings file of a broker to start from. Default: that of the first broker in the folder",
    },
    port: {
      type: "number",
      requiresArg: true,
      describe: "Port for clients; the other ports move with it. Default: as in --like, and on localhost the next",
    },
    ...jsonOption,
  },
  examples: [
    ["$0 broker add broker-4.example", "prints how to start the broker, which then joins"],
    ["$0 broker add localhost", "after quire init localhost localhost localhost"],
  ],
  async run({ host, folder: root, "node-id": nodeId, rack, like, port, json }) {
    const { plan, files, profile } = await addBroker({ host, root, nodeId, rack, like, port });
    if (json) printJson({ nodeId: plan.nodeId, address: plan.address, files });
    else
      print([writtenTable(files), ...plan.notes.map(paragraph), "Next steps:", joinSteps(plan, profile)].join("\n\n"));
  },
});
