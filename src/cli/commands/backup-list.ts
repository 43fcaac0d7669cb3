import { QuireError } from "../../base/errors.ts";
import { formatBytes, formatCount } from "../../base/text/format.ts";
import { destinationArgument, openStore, storeOptions } from "../backup/open-store.ts";
import { summaryOf, timeText } from "../backup/summary.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, printMessage, table } from "../output/print.ts";

export const backupListCommand = command({
  usage: "backup list <destination>",
  summary: "List the backups of a destination, the oldest first. Needs no cluster",
  positionals: destinationArgument,
  options: { ...storeOptions, ...jsonOption },
  examples: [["$0 backup list /mnt/backups/quire", "with their sizes, and what each has added"]],
  async run(args) {
    const { Destination } = await import("../../tools/backup/destination.ts");
    const { stateKinds } = await import("../../installed/state-kinds.ts");
    const destination = new Destination(await openStore(args));
    const backups: ReturnType<typeof summaryOf>[] = [];
    const damaged: string[] = [];
    const unreadable: { id: string; why: string }[] = [];
    for (const id of await destination.someIds()) {
      const manifest = await destination.manifestOrDamage(id);
      if (!(manifest instanceof QuireError)) backups.push(summaryOf(manifest, stateKinds));
      else if (manifest.reason === "BACKUP_DAMAGED") damaged.push(id);
      else unreadable.push({ id, why: manifest.message });
    }
    if (damaged.length + unreadable.length > 0) process.exitCode = ExitCode.failed;
    if (args.json) return printJson({ backups, damaged, ...(unreadable.length > 0 && { unreadable }) });
    print(
      table(
        ["BACKUP", "TIME", "TOPICS", "RECORDS", "SIZE", "WRITTEN"],
        backups.map(({ id, timeMs, topics, records, bytes, writtenBytes }) => [
          id,
          timeText(timeMs),
          topics.length,
          formatCount(records),
          formatBytes(bytes),
          formatBytes(writtenBytes),
        ]),
      ),
    );
    for (const { id, why } of unreadable) printMessage(`Backup ${id} is left out: ${why}.`);
    for (const id of damaged)
      printMessage(
        `The manifest of backup ${id} is damaged; replace backups/${id}.jsonl with a good copy, or delete it.`,
      );
  },
});
