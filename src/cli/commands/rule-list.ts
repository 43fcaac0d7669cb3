import { principalOf, whoArgument } from "../access/access-options.js";
import { rulesTable } from "../access/access-output.js";
import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { print, printJson } from "../output/print.js";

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
