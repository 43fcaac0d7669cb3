import { once } from "node:events";
import { METADATA_REPLICA_SET } from "../../base/ids.ts";
import { command } from "../command-line/command.ts";
import { formatJsonRecord } from "../lines/json-record.ts";
import { plural, printMessage } from "../output/print.ts";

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
    const { lossIn, readLostRecords } = await import("../../tools/doctor/lost-records.ts");
    const { replicaSetId, topic, partition } = await lossIn(args.folder);
    if (replicaSetId === METADATA_REPLICA_SET)
      return printMessage(
        "This folder has changes to the cluster metadata, and no records. Check the topics, groups, users and rules, " +
          "and repeat the changes that are missing. Lost records are in the folders beside it.",
      );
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
    const source = topic === "" ? "an unknown topic" : `${topic}/${partition}`;
    const again = ` Send them again with: quire produce ${topic || "TOPIC"} --records --file FILE`;
    printMessage(`Printed ${plural(printed, "record")} of ${source}.${leftOut}${printed === 0 ? "" : again}`);
  },
});
