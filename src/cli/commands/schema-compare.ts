import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";
import { printReport } from "../schemas/print-report.ts";
import { compatibilityOption, messageOption, readSchemaFile } from "../schemas/schema-options.ts";

export const schemaCompareCommand = command({
  usage: "schema compare <old> <new>",
  summary: "Compare two files, without a cluster. Exit code 1 unless they are proven compatible",
  positionals: {
    old: { type: "string", demandOption: true, describe: "File with the present JSON Schema, or a .proto file" },
    new: { type: "string", demandOption: true, describe: "File with the changed schema" },
  },
  options: { compatibility: compatibilityOption("Default: backward"), ...messageOption, ...jsonOption },
  examples: [
    [
      "git show main:order.proto > old.proto\n$0 schema compare old.proto order.proto --compatibility full",
      "check the change of a branch",
    ],
  ],
  async run(args) {
    const { checkCompatibility } = await import("../../client/index.ts");
    const report = await checkCompatibility(
      await readSchemaFile(args.old, args.message),
      await readSchemaFile(args.new, args.message),
      args.compatibility,
    );
    printReport(report, { file: args.new, previous: args.old, json: args.json });
  },
});
