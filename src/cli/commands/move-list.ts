import { QuireError } from "../../base/errors.ts";
import { formatBytes, formatCount } from "../../base/text/format.ts";
import type { MoveList, Quire } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { followMoves } from "../moves/follow.ts";
import { selectionFrom, selectionOptions, waitingConnectionOptions } from "../moves/move-options.ts";
import { throttleText } from "../moves/plan-text.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, plural, table } from "../output/print.ts";
import { partitionCell } from "../output/served-queue-text.ts";

export const moveListCommand = command({
  usage: "move list",
  summary: "Show the partitions that are moving, and their progress",
  options: {
    ...selectionOptions,
    limit: { type: "number", requiresArg: true, default: 50, describe: "Maximum number of moves to list" },
    wait: { type: "boolean", default: false, describe: "Wait until the moves have ended" },
    ...watchOption,
    ...jsonOption,
    ...waitingConnectionOptions,
  },
  examples: [
    ["$0 move list --topic orders", "the last column says why a move makes no progress"],
    ["$0 move list --wait", "returns when nothing moves any more"],
  ],
  async run(args) {
    const selection = selectionFrom(args);
    if (args.watch && args.wait) throw new QuireError("INVALID_FIELD", "--watch excludes --wait, which ends by itself");
    const get = async (quire: Quire): Promise<MoveList> => {
      if (args.wait) await followMoves(quire, selection);
      return await quire.admin.moves({ ...selection, limit: args.limit });
    };
    await showReport(args, { title: "quire move list", get, json: (list) => list, text: textOf });
  },
});

function textOf({ moves, totals, bytesPerSecond }: MoveList): string {
  if (totals.moves === 0) return `Nothing is moving. Moves run ${throttleText(bytesPerSecond)}.`;
  const rows = moves.map(
    ({ topic, partition, display, present, target, phase, totalBytes, missingBytes = 0, obstacle = "" }) => [
      partitionCell({ topic, partition, display }),
      present.join(","),
      target.join(","),
      phase,
      totalBytes === undefined
        ? "?"
        : totalBytes === 0
          ? "-"
          : `${formatBytes(totalBytes - missingBytes)} of ${formatBytes(totalBytes)}`,
      obstacle,
    ],
  );
  const more =
    totals.moves > moves.length ? `\n… and ${formatCount(totals.moves - moves.length)} more; --limit lists more` : "";
  return [
    paragraph(
      `${plural(totals.moves, "move")}, ${formatBytes(totals.missingBytes)} to copy ${throttleText(bytesPerSecond)}.`,
    ),
    table(["PARTITION", "FROM", "TO", "PHASE", "COPIED", ""], rows) + more,
  ].join("\n\n");
}
