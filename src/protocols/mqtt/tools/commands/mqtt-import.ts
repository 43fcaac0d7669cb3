/** The command `quire mqtt import`, for the users and rules of a Mosquitto. */
import { isStoredName, STORED_NAMES } from "../../../../base/access/access-names.ts";
import { QuireError } from "../../../../base/errors.ts";
import { lossyFileText } from "../../../../base/text/file-text.ts";
import { formatCount } from "../../../../base/text/format.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { ExitCode } from "../../../../cli/command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { readTextFile } from "../../../../cli/options/read-text-file.ts";
import { dryRunOption, jsonOption, passwordsOnlyOption } from "../../../../cli/options/shared-options.ts";
import { importText } from "../../../../cli/output/import-text.ts";
import { print, printJson, printMessage } from "../../../../cli/output/print.ts";
import { showProgressBar } from "../../../../cli/output/progress-bar.ts";
import { importMosquitto, importPasswords } from "../import/import-mosquitto.ts";
import { readAclFile, readPasswordFile } from "../import/mosquitto-files.ts";

const read = async <File>(
  path: string | undefined,
  content: string,
  parse: (text: string, path: string) => File,
): Promise<File | undefined> =>
  path === undefined
    ? undefined
    : parse(await readTextFile(path, { content, sizeRemedy: "check the path" }, lossyFileText), path);

export const mqttImportCommand = command({
  usage: "mqtt import",
  summary: "Create the missing users and rules from Mosquitto's files, and list what does not carry over",
  options: {
    passwords: { type: "string", requiresArg: true, describe: "Mosquitto's password_file" },
    acl: { type: "string", requiresArg: true, describe: "Mosquitto's acl_file" },
    "anonymous-user": {
      type: "string",
      requiresArg: true,
      describe: "The user in mqtt.anonymousUser, which gets the rules for clients without a login",
    },
    ...passwordsOnlyOption,
    ...dryRunOption,
    verbose: { type: "boolean", default: false, describe: "List every object that is created or left out" },
    ...jsonOption,
    ...connectionOptions,
    timeout: { ...connectionOptions.timeout, default: "60s", describe: "Give up if one request takes longer" },
  },
  examples: [
    ["$0 mqtt import --passwords passwd --acl acl --dry-run", "show what would be created, narrowed and left out"],
    ["$0 mqtt import --passwords passwd --acl acl", "can be repeated; the exit code is 1 if something conflicts"],
  ],
  async run(args) {
    if (args.passwords === undefined && args.acl === undefined)
      throw new QuireError("INVALID_FIELD", "there is nothing to import; give --passwords FILE, --acl FILE or both");
    const { "dry-run": dryRun, "anonymous-user": anonymousUser, "passwords-only": passwordsOnly } = args;
    if (passwordsOnly && (args.acl ?? anonymousUser) !== undefined)
      throw new QuireError("INVALID_FIELD", "--passwords-only changes no rule; leave out --acl and --anonymous-user");
    // A wrong file is reported without a cluster.
    if (anonymousUser !== undefined && !isStoredName(anonymousUser))
      throw new QuireError("INVALID_NAME", `--anonymous-user is not the name of a user; use ${STORED_NAMES}`);
    const passwords = await read(args.passwords, "Mosquitto's passwords", readPasswordFile);
    const acl = await read(args.acl, "Mosquitto's ACL", readAclFile);
    const entries = await withQuire(args, async (quire) => {
      const bar = showProgressBar(dryRun ? "Checking" : "Importing", { orLines: !args.json });
      let isBegun = false;
      const onProgress = (done: number, total: number): void => {
        isBegun = true;
        bar.update(done / (total || 1), () => `${formatCount(done)} of ${formatCount(total)}`);
      };
      try {
        const run = passwordsOnly ? importPasswords : importMosquitto;
        return await run(quire, { passwords, acl, anonymousUser, dryRun, onProgress }).finally(() => bar.stop());
      } catch (thrown) {
        if (isBegun && !args.json) printMessage("The import is not complete. To continue it, run the command again.");
        throw thrown;
      }
    });
    if (entries.some(({ outcome }) => outcome === "conflict")) process.exitCode = ExitCode.failed;
    if (args.json) return printJson({ dryRun, entries });
    print(importText(entries, { isDryRun: dryRun, isVerbose: args.verbose }));
  },
});
