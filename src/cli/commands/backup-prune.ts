import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatBytes } from "../../base/text/format.ts";
import { destinationArgument, openStore, storeOptions } from "../backup/open-store.ts";
import { command } from "../command-line/command.ts";
import { dryRunOption, jsonOption, yesOption } from "../options/shared-options.ts";
import { durationOf } from "../options/unit-options.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

export const backupPruneCommand = command({
  usage: "backup prune <destination>",
  summary: "Delete old backups, and the chunks that no other backup needs. The newest backup always stays",
  positionals: destinationArgument,
  options: {
    keep: { type: "number", requiresArg: true, describe: "Keep this many of the newest backups" },
    "keep-within": {
      type: "string",
      requiresArg: true,
      describe: "Keep the backups that are younger than this, such as 30d. The unit m means minutes",
    },
    ...dryRunOption,
    ...yesOption,
    ...storeOptions,
    ...jsonOption,
  },
  examples: [
    ["$0 backup prune /mnt/backups/quire --keep-within 30d --keep 10", "keep 30 days, but at least 10 backups"],
  ],
  async run(args) {
    const keep = parseKeep(args.keep, args["keep-within"]);
    const [{ pruneBackups }, { Destination }] = await Promise.all([
      import("../../tools/backup/prune-backups.ts"),
      import("../../tools/backup/destination.ts"),
    ]);
    const destination = new Destination(await openStore(args));
    const dryRun = args["dry-run"];
    if (!dryRun && !args.yes && process.stdin.isTTY === true) {
      const { deleted } = await pruneBackups(destination, keep, { dryRun: true });
      const question = `This deletes ${plural(deleted.length, "backup")} from ${destination.store.name}, up to ${deleted.at(-1)}.`;
      if (!(await isConfirmed({ question, word: "prune", yes: deleted.length === 0 }))) return;
    }
    const pruned = await pruneBackups(destination, keep, { dryRun });
    if (destination.store.keepsDeletedFiles === true && pruned.files > 0) {
      printMessage(
        "The bucket keeps deleted files as old versions. " +
          "Only a lifecycle rule that expires noncurrent versions frees their space.",
      );
    }
    if (args.json) return printJson(pruned);
    const verb = dryRun ? "Would delete" : "Deleted";
    for (const id of pruned.deleted) print(`${verb} backup ${id}.`);
    print(
      `${verb} ${plural(pruned.files, "chunk")}, ${formatBytes(pruned.bytes)}. ` +
        `Kept ${plural(pruned.kept.length, "backup")}.`,
    );
  },
});

/** @throws QuireError INVALID_FIELD */
function parseKeep(count: number | undefined, within: string | undefined): { count: number; afterMs: number } {
  if (count === undefined && within === undefined)
    throw new QuireError("INVALID_FIELD", "say what to keep: --keep 10, --keep-within 30d, or both");
  if (count === 0)
    throw new QuireError("INVALID_FIELD", "--keep is 0, but the newest backup always stays; use 1 or more");
  if (within === undefined) return { count: count ?? 1, afterMs: Number.POSITIVE_INFINITY };
  // A number without a unit would be milliseconds, and delete nearly everything.
  const ms = /[a-zM]$/.test(within) ? durationOf("keep-within", within) : undefined;
  if (ms === undefined)
    throw new QuireError("INVALID_FIELD", `--keep-within ${within} is not a duration such as 12h or 30d`);
  return { count: count ?? 1, afterMs: systemClock.wallMs() - ms };
}
