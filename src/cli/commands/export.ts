import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, printMessage } from "../output/print.ts";
import { pendingInList } from "../status/pending-changes.ts";

export const exportCommand = command({
  usage: "export",
  summary: "Print topics, queue groups, users and all other definitions as YAML, without secrets",
  options: {
    schema: {
      type: "boolean",
      default: false,
      describe: "Print the JSON Schema of such files, for editors. Needs no cluster",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 export > cluster.yaml", "a file to edit, to keep in version control, and to apply"]],
  async run(args) {
    const { stateKinds } = await import("../../installed/state-kinds.ts");
    if (args.schema)
      return printJson((await import("../../tools/cluster-file/cluster-file.ts")).clusterFileSchema(stateKinds));
    const { exportCluster, exportText } = await import("../../tools/cluster-file/export-cluster.ts");
    const { leftOutOfExport } = await import("../../tools/state-kinds/left-out.ts");
    const [exported, leftOut, pending] = await withQuire(args, (quire) =>
      Promise.all([
        exportCluster(quire, stateKinds),
        leftOutOfExport(quire, stateKinds),
        quire.topics({ quorumsInEffect: true }).then((topics) => pendingInList(quire, topics)),
      ]),
    );
    if (leftOut.length > 0)
      printMessage(
        `quire: besides records, jobs, totals and producer state, the export leaves out ${leftOut.join("; ")}`,
      );
    if (exported.warning !== undefined)
      printMessage(`quire: the export is marked as partial, because ${exported.warning}`);
    // The file keeps the requested quorums, because applying those in effect would take the change back.
    if (pending.length > 0) printMessage(["quire: the export has the requested quorums", ...pending].join("\n"));
    if (args.json) return printJson({ ...(exported.warning !== undefined && { partial: true }), ...exported.sections });
    print(exportText(exported));
  },
});
