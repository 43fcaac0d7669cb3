import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { compatibilityOption, subjectArgument } from "../schemas/schema-options.ts";

export const schemaUpdateCommand = command({
  usage: "schema update <subject>",
  summary: "Set the compatibility that later versions of a subject must keep",
  positionals: subjectArgument,
  options: {
    compatibility: { ...compatibilityOption("none allows every change"), demandOption: true },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 schema update orders --compatibility full", "existing versions are not checked again"]],
  async run(args) {
    const { subject, compatibility } = args;
    await withQuire(args, (quire) => quire.schemas().setCompatibility(subject, compatibility));
    if (args.json) return printJson({ subject, compatibility });
    print(`The compatibility of subject ${subject} is ${compatibility}.`);
  },
});
