import { once } from "node:events";
import { command } from "../command-line/command.js";
import { formatJsonRecord } from "../lines/json-record.js";
import { plural, printMessage } from "../output/print.js";

export const doctorLostRecordsCommand = command({
  usage: "doctor lost-records <folder>",
  summary: "Print the records that a broker has set aside after a data folder went back in time",
  positionals: {
    folder: { type: "string", demandOption: true, describe: "The folder that the problem RECORDS_LOST names" },
  },
  options: {
    uncommitted: {
      type: "boolean",
      default: false,
      describe: "Also print the records of transactions, which may have been aborted",
    },
  },
  examples: [
    ["$0 doctor lost-records /var/lib/quire/lost-records/7-21-5 > lost.jsonl", "as quire consume --json prints them"],
    ["$0 produce orders --records --file lost.jsonl", "send them again"],
  ],
  async run(args) {
    const { readLostRecords } = await import("../../tools/doctor/lost-records.js");
    let printed = 0;
    let skipped = 0;
    for await (const record of readLostRecords(args.folder)) {
      if (record.isTransactional && !args.uncommitted) {
        skipped += 1;
        continue;
      }
      printed += 1;
      if (!process.stdout.write(formatJsonRecord(record))) await once(process.stdout, "drain");
    }
    const leftOut = skipped === 0 ? "" : ` Left out ${plural(skipped, "record")} of transactions; see --uncommitted.`;
    printMessage(`Printed ${plural(printed, "record")}.${leftOut}`);
  },
});
