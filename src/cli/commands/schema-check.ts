import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print } from "../output/print.ts";
import { printReport } from "../schemas/print-report.ts";
import {
  compatibilityOption,
  fileArgument,
  messageOption,
  readSchemaFile,
  subjectArgument,
} from "../schemas/schema-options.ts";

export const schemaCheckCommand = command({
  usage: "schema check <subject> <file>",
  summary: "Compare a file with the latest version of a subject. Exit code 1 unless it is proven compatible",
  positionals: { ...subjectArgument, ...fileArgument },
  options: {
    compatibility: compatibilityOption("Default: that of the subject"),
    "allow-new": { type: "boolean", default: false, describe: "Succeed if the subject has no version yet" },
    ...messageOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 schema check orders order.json", "in continuous integration; it changes nothing"]],
  async run(args) {
    const { subject, file, compatibility, json } = args;
    const schema = await readSchemaFile(file, args.message);
    const report = await withQuire(args, (quire) => quire.schemas().check(subject, schema, { compatibility }));
    // A misspelt subject must not pass continuous integration.
    if (report.version === undefined && !args["allow-new"])
      throw new QuireError(
        "SCHEMA_NOT_FOUND",
        `subject ${subject} has no version to compare ${file} with; check its name, or add --allow-new`,
        {
          details: { subject },
        },
      );
    if (report.version === undefined && !json)
      return print(`${file} is valid. Subject ${subject} has no version to compare it with.`);
    printReport(report, { file, previous: `version ${report.version} of subject ${subject}`, json });
  },
});
