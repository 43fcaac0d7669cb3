import { principalOf, whoArgument } from "../access/access-options.ts";
import { rulesTable } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const ruleListCommand = command({
  usage: "rule list [who]",
  summary: "List access rules",
  positionals: { who: whoArgument },
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 rule list alice", "the rules that name alice herself, without those of her roles and of all users"]],
  async run(args) {
    const rules = await withQuire(args, (quire) =>
      quire.security.rules(args.who === undefined ? {} : { principal: principalOf(args.who) }),
    );
    if (args.json) return printJson(rules);
    print(rules.length === 0 ? "No rules. To add one: quire rule allow USER write --topic TOPIC" : rulesTable(rules));
  },
});
