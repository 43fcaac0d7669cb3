import { formatBytes, formatDuration } from "../../base/text/format.ts";
import { destinationArgument, openStore, storeOptions } from "../backup/open-store.ts";
import { leftOutText, partReports, summaryOf } from "../backup/summary.ts";
import { command } from "../command-line/command.ts";
import { interruption } from "../command-line/signals.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";

export const backupCreateCommand = command({
  usage: "backup create <destination>",
  summary: "Write a consistent copy of the cluster while it works. Copies only what the destination lacks",
  positionals: destinationArgument,
  options: {
    topic: {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "Only these topics, without users, rules and quotas; * matches any text",
    },
    full: {
      type: "boolean",
      default: false,
      describe: "Read all records again, for example after backup verify has found damage",
    },
    ...storeOptions,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 backup create /mnt/backups/quire", "everything, into a folder"],
    ["$0 backup create s3://backups/quire --s3-endpoint https://s3.eu-west-1.amazonaws.com", "into a bucket"],
    ["$0 backup create /mnt/backups/shop --topic 'shop.*'", "some topics"],
  ],
  async run(args) {
    // Loaded only here, because `--help` does not need gRPC.
    const [{ createBackup }, { Destination }] = await Promise.all([
      import("../../tools/backup/create-backup.ts"),
      import("../../tools/backup/destination.ts"),
    ]);
    const { stateKinds } = await import("../../installed/state-kinds.ts");
    const destination = new Destination(await openStore(args));
    const signal = interruption();
    const bar = showProgressBar("Backing up", { orLines: !args.json });
    const onProgress = (share: number, bytes: number): void => bar.update(share, () => `${formatBytes(bytes)} written`);
    const result = await withQuire(
      args,
      (quire) =>
        createBackup(quire, destination, { topics: args.topic ?? [], full: args.full, stateKinds, signal, onProgress }),
      signal,
    )
      .catch((thrown: unknown) => {
        if (!signal.aborted) throw thrown;
      })
      .finally(() => bar.stop());
    if (result === undefined) {
      const next = args.full ? "a full backup starts over" : "the same command continues this one";
      return printMessage(`Interrupted. The earlier backups are unchanged, and ${next}.`);
    }
    const { manifest, leftOut, pausedMs, warnings } = result;
    const summary = summaryOf(manifest, stateKinds);
    if (args.json) return printJson({ ...summary, pausedMs, warnings, leftOut: manifest.leftOut });
    for (const warning of warnings) printMessage(`Warning: ${warning}.`);
    const content =
      `${plural(summary.topics.length, "topic")}, ${plural(summary.records, "record")}, ` +
      `${formatBytes(summary.bytes)}`;
    print(
      `Backup ${summary.id} is complete: ${content}. ` +
        `Wrote ${formatBytes(summary.writtenBytes)} to ${destination.store.name}.`,
    );
    for (const line of partReports(manifest, stateKinds).flatMap(({ report }) => report.lines)) print(line);
    for (const text of leftOutText("Not in the backup", leftOut)) print(text);
    if (pausedMs > 0) print(`Transactions waited for at most ${formatDuration(pausedMs)}.`);
  },
});
