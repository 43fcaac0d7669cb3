import { quotasTable } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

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
