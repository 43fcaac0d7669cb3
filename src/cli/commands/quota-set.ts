import { QuireError } from "../../base/errors.ts";
import { quotaHolderOf, quotaHolderOptions } from "../access/access-options.ts";
import { quotasTable } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { sizeOf } from "../options/unit-options.ts";
import { print, printJson } from "../output/print.ts";

export const quotaSetCommand = command({
  usage: "quota set",
  summary: "Limit a user or a client id on each broker. Replaces its whole quota",
  options: {
    ...quotaHolderOptions,
    "bytes-in": { type: "string", requiresArg: true, describe: "Bytes that it may write per second, such as 10MiB" },
    "bytes-out": { type: "string", requiresArg: true, describe: "Bytes that it may read per second" },
    "records-in": { type: "number", requiresArg: true, describe: "Records that it may write per second" },
    "records-out": { type: "number", requiresArg: true, describe: "Records that it may read per second" },
    requests: { type: "number", requiresArg: true, describe: "Requests per second" },
    connections: {
      type: "number",
      requiresArg: true,
      describe: "Open connections. A client opens up to four to each broker",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 quota set --user importer --bytes-in 10MiB", "faster clients are slowed down, and lose nothing"],
    ["$0 quota set --user '*' --connections 200", "for each user without a quota of its own"],
  ],
  async run(args) {
    const limits = {
      bytesInPerSecond: bytesOf("bytes-in", args["bytes-in"]),
      bytesOutPerSecond: bytesOf("bytes-out", args["bytes-out"]),
      recordsInPerSecond: args["records-in"] ?? 0,
      recordsOutPerSecond: args["records-out"] ?? 0,
      requestsPerSecond: args.requests ?? 0,
      connections: args.connections ?? 0,
    };
    const quota = { ...quotaHolderOf(args), ...limits };
    if (Object.values(limits).every((limit) => limit === 0)) {
      throw new QuireError(
        "INVALID_FIELD",
        "the quota has no limit above 0; give one, such as --bytes-in 10MiB, or use quire quota delete",
      );
    }
    await withQuire(args, (quire) => quire.security.setQuota(quota));
    if (args.json) return printJson(quota);
    print(`${quotasTable([quota])}\n\nThe quota is set. It applies on each broker.`);
  },
});

/** @throws QuireError INVALID_FIELD */
function bytesOf(flag: string, text: string | undefined): number {
  const bytes = text === undefined ? 0 : sizeOf(flag, text.replace(/\/s$/, ""));
  if (bytes === undefined)
    throw new QuireError("INVALID_FIELD", `--${flag} ${text} is not a size such as 500KiB or 10MiB`);
  return bytes;
}
