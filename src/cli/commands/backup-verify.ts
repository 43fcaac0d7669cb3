import { formatBytes } from "../../base/text/format.ts";
import { destinationArgument, openStore, storeOptions } from "../backup/open-store.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";

const SHOWN_MAX = 10;

export const backupVerifyCommand = command({
  usage: "backup verify <destination>",
  summary: "Read every file of a backup, and check its checksum. Needs no cluster",
  positionals: destinationArgument,
  options: {
    backup: { type: "string", requiresArg: true, conflicts: "all", describe: "Id of the backup. Default: the newest" },
    all: { type: "boolean", describe: "Verify all backups" },
    ...storeOptions,
    ...jsonOption,
  },
  examples: [["$0 backup verify /mnt/backups/quire --all", "ends with exit code 1 if a backup is damaged"]],
  async run(args) {
    const [{ verifyBackups }, { Destination }] = await Promise.all([
      import("../../tools/backup/verify-backups.ts"),
      import("../../tools/backup/destination.ts"),
    ]);
    const destination = new Destination(await openStore(args));
    const ids =
      args.backup === undefined ? (await destination.someIds()).slice(args.all === true ? 0 : -1) : [args.backup];
    const bar = showProgressBar("Verifying", { orLines: !args.json });
    const backups = await verifyBackups(destination, ids, (id, share) => bar.update(share, () => id)).finally(() =>
      bar.stop(),
    );
    const isDamaged = backups.some(({ problems }) => problems.length > 0);
    if (isDamaged) process.exitCode = ExitCode.failed;
    if (args.json) return printJson({ backups });
    for (const { id, chunks, bytes, problems } of backups) {
      print(
        problems.length === 0
          ? `Backup ${id} is intact: ${plural(chunks, "chunk")}, ${formatBytes(bytes)}.`
          : `Backup ${id} is damaged:`,
      );
      for (const { file, problem } of problems.slice(0, SHOWN_MAX)) print(`  ${file} ${problem}`);
      if (problems.length > SHOWN_MAX) print(`  and ${problems.length - SHOWN_MAX} more, which --json lists`);
    }
    if (isDamaged)
      printMessage(
        "Later backups would share the damaged chunks. Make an independent one with quire backup create --full.",
      );
  },
});
