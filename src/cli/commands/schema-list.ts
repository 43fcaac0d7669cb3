import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { print, printJson, table } from "../output/print.js";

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
