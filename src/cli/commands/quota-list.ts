import { quotasTable } from "../access/access-output.js";
import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { print, printJson } from "../output/print.js";

export const quotaListCommand = command({
  usage: "quota list",
  summary: "List quotas",
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 quota list --json", "for programs; 0 means no limit"]],
  async run(args) {
    const quotas = await withQuire(args, (quire) => quire.security.quotas());
    if (args.json) return printJson(quotas);
    print(
      quotas.length === 0 ? "No quotas. To set one: quire quota set --user NAME --bytes-in 10MiB" : quotasTable(quotas),
    );
  },
});
