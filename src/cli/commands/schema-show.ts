import { printable } from "../../base/text/printable.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { subjectArgument } from "../schemas/schema-options.ts";

export const schemaShowCommand = command({
  usage: "schema show <subject>",
  summary: "Print a schema as it was registered",
  positionals: subjectArgument,
  options: {
    at: { type: "number", requiresArg: true, describe: "Number of the version. Default: the latest" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 schema show orders --at 1 > order-1.json", "save the first version"]],
  async run(args) {
    const schema = await withQuire(args, (quire) => quire.schemas().get(args.subject, { version: args.at }));
    if (args.json) return printJson(schema);
    const text = schema.definition.trimEnd();
    print(process.stdout.isTTY ? text.replace(/[^\t\r\n]+/g, (part) => printable(part)) : text);
  },
});
