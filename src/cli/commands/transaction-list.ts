import { fitText } from "../../base/text/fit-text.ts";
import { formatCount, formatDuration } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type { OpenTransaction, TransactionList } from "../../client/index.ts";
import { formatPartitions, noneOpenText, omittedText, unreportedText } from "../../console/web/model/transactions.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, plural, table } from "../output/print.ts";

const DESCRIPTION_COLUMNS = 40;

export const transactionListCommand = command({
  usage: "transaction list",
  summary: "List the open transactions, the oldest first, and how long readers wait for transactions",
  options: { ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 transaction list", "the cluster aborts a transaction when OPEN FOR reaches TIMEOUT"],
    ["$0 transaction list --json", "with whole descriptions, and up to 20 partitions of each transaction"],
  ],
  run: (args) =>
    showReport(args, {
      title: "quire transaction list",
      get: (quire) => quire.transactions().list(),
      json: (list) => list,
      text: listText,
    }),
});

function listText(list: TransactionList): string {
  const notes = [omittedText(list), unreportedText(list), heldText(list)].filter((note) => note !== undefined);
  return [
    list.open.length === 0 ? noneOpenText(list) : tableOf(list.open),
    ...(notes.length === 0 ? [] : ["", ...notes.map(paragraph)]),
  ].join("\n");
}

const tableOf = (open: readonly OpenTransaction[]): string =>
  table(
    ["TRANSACTION", "OPEN FOR", "TIMEOUT", "RECORDS", "PROGRAM", "PARTITIONS"],
    open.map((transaction) => [
      transaction.id,
      formatDuration(transaction.openMs),
      formatDuration(transaction.timeoutMs),
      formatCount(transaction.records),
      fitText(printable(transaction.description), DESCRIPTION_COLUMNS) || "–",
      formatPartitions(transaction),
    ]),
  );

const heldText = ({ held }: TransactionList): string | undefined =>
  held &&
  `Transactions that ended in the last one to two minutes held up readers ${plural(held.count, "time")}: ` +
    `median ${formatDuration(held.p50Ms)}, 99th percentile ${formatDuration(held.p99Ms)}.`;
