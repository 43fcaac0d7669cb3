import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";

export const schemaListCommand = command({
  usage: "schema list",
  summary: "List the subjects with their latest versions",
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 schema list", "VERSION is the latest one; versions are numbered from 1"]],
  async run(args) {
    const subjects = await withQuire(args, (quire) => quire.schemas().subjects());
    if (args.json) return printJson(subjects);
    if (subjects.length === 0) return print("No schemas. To register one: quire schema register SUBJECT FILE");
    const rows = subjects.map(({ subject, version, format, compatibility }) => [
      subject,
      version,
      format,
      compatibility,
    ]);
    print(table(["SUBJECT", "VERSION", "FORMAT", "COMPATIBILITY"], rows));
  },
});
