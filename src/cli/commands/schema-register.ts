import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import {
  compatibilityOption,
  fileArgument,
  messageOption,
  readSchemaFile,
  subjectArgument,
} from "../schemas/schema-options.ts";

export const schemaRegisterCommand = command({
  usage: "schema register <subject> <file>",
  summary: "Add a version to a subject, if it is compatible with the latest one",
  positionals: { ...subjectArgument, ...fileArgument },
  options: {
    compatibility: compatibilityOption(
      "It stays the subject's compatibility. Default: that of the subject, at first backward",
    ),
    ...messageOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 schema register orders order.json", "registering the same schema again changes nothing"],
    [
      "$0 schema register payments payment.proto --message Payment --compatibility full",
      "old and new programs must read each other's records",
    ],
  ],
  async run(args) {
    const { subject, file, compatibility } = args;
    const schema = await readSchemaFile(file, args.message);
    const { version, format, isNew } = await withQuire(args, (quire) =>
      quire.schemas().register(subject, schema, { compatibility }),
    );
    if (args.json) return printJson({ subject, version, format, isNew });
    print(
      isNew
        ? `${file} is registered as version ${version} of subject ${subject}.`
        : `${file} is already version ${version} of subject ${subject}. Nothing has changed.`,
    );
  },
});
