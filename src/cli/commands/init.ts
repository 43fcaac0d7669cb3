import { REBUILD_AFTER_MS } from "../../base/limits.ts";
import { checkPortBase, PORT_BASE } from "../../tools/local-cluster/port-base.ts";
import { folderOption } from "../certs/certificate-options.ts";
import { writtenTable } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { planCluster } from "../init/cluster-plan.ts";
import { nextSteps } from "../init/next-steps.ts";
import { writeCluster } from "../init/write-cluster.ts";
import { durationWithin } from "../options/job-options.ts";
import { chosenListeners, listenerOptions } from "../options/listener-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const initCommand = command({
  usage: "init <hosts..>",
  summary: "Write the settings, certificates and administrator of a secure cluster of three brokers",
  positionals: {
    hosts: { type: "string", array: true, demandOption: true, describe: "Names or IP addresses of the three machines" },
  },
  options: {
    folder: { ...folderOption.folder, describe: "Folder to write into, which must be new or empty" },
    admin: { type: "string", requiresArg: true, default: "admin", describe: "Name of the administrator" },
    "port-base": {
      type: "number",
      requiresArg: true,
      default: PORT_BASE,
      describe:
        "Port for clients, on localhost the first of three; " +
        "the ports for brokers are 100 higher, and those for HTTP 100 lower",
    },
    "rebuild-after": {
      type: "string",
      requiresArg: true,
      describe: "Rebuild the replicas of a broker that is down for this long, such as 30min, on a spare machine",
    },
    ...listenerOptions({
      usual: (port) => `on port ${port}; on localhost, that is the first of three`,
      other: "Another port",
    }),
    ...jsonOption,
  },
  examples: [
    ["$0 init broker-1.example broker-2.example broker-3.example", "for three machines with systemd"],
    ["$0 init b1.example b2.example b3.example --rebuild-after 30min", "to repair a lost broker without a person"],
    ["$0 init localhost localhost localhost", "to try TLS and logins on this machine"],
  ],
  async run(args) {
    const { hosts, folder: root, admin: administrator } = args;
    const plan = planCluster({
      hosts,
      root,
      portBase: checkPortBase(args["port-base"]),
      listeners: chosenListeners(args),
      rebuildAfterMs: durationWithin("rebuild-after", args["rebuild-after"], REBUILD_AFTER_MS),
    });
    const { files, profile } = await writeCluster(plan, { root, administrator });
    if (args.json) printJson({ files, profile });
    else print(`${writtenTable(files)}\n\nNext steps:\n\n${nextSteps(plan, { root, profile, administrator })}`);
  },
});
