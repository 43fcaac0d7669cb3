import { QuireError } from "../../base/errors.ts";
import { formatDuration } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type { OpenTransaction, TransactionList } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

export const transactionAbortCommand = command({
  usage: "transaction abort <id>",
  summary: "Abort an open transaction, so that the readers of its partitions continue",
  positionals: {
    id: { type: "string", demandOption: true, describe: "Id from quire transaction list, such as 1007-42" },
  },
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [
    [
      "$0 transaction abort 1007-42 --yes",
      "without confirmation; exit code 4 if it is not open, and 1 if its commit came first",
    ],
  ],
  async run(args) {
    const { id } = args;
    if (!/^\d+-\d+$/.test(id)) {
      throw new QuireError(
        "INVALID_FIELD",
        `"${printable(id)}" is not the id of a transaction; use one from quire transaction list, such as 1007-42`,
      );
    }
    await withQuire(args, async (quire) => {
      const list = await quire.transactions().list();
      const found = list.open.find((transaction) => transaction.id === id);
      // An abort also ends the earlier epochs of its producer, so a mistyped epoch would abort transactions that have
      // not begun yet.
      if (found === undefined && isComplete(list)) return report(id, "not-open", args);
      if (!(await isConfirmed({ question: questionOf(id, found), word: id, yes: args.yes }))) return;
      report(id, await quire.transactions().abort(id), args);
    });
  },
});

const isComplete = ({ open, total, unreportedBrokers }: TransactionList): boolean =>
  total <= open.length && unreportedBrokers.length === 0;

function questionOf(id: string, found: OpenTransaction | undefined): string {
  const effect = "Its records are discarded, its offsets and jobs stay unprocessed, and its commit will fail.";
  if (found === undefined)
    return (
      `This aborts transaction ${id}. The list of open transactions is incomplete and lacks it, so check the id.\n` +
      `${effect}`
    );
  const program = found.description === "" ? "" : ` of ${printable(found.description)}`;
  return (
    `This aborts transaction ${id}${program}, ` +
    `which has been open for ${formatDuration(found.openMs)} and has ${plural(found.records, "record")}.\n${effect}`
  );
}

const OUTCOMES = {
  aborted: {
    exitCode: ExitCode.ok,
    text: "is aborted. The readers of its partitions continue in a moment. A client that still runs may repeat it.",
  },
  committed: { exitCode: ExitCode.failed, text: "was committed before the abort arrived" },
  "not-open": { exitCode: ExitCode.notFound, text: "is not open; see quire transaction list" },
} as const;

function report(id: string, outcome: keyof typeof OUTCOMES, { json }: { readonly json: boolean }): void {
  const { exitCode, text } = OUTCOMES[outcome];
  process.exitCode = exitCode;
  if (json) printJson({ id, outcome });
  else if (outcome === "aborted") print(`Transaction ${id} ${text}`);
  else printMessage(`quire: nothing was aborted: transaction ${id} ${text}`);
}
