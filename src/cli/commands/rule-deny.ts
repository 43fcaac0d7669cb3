import { resourceOptions, ruleArguments, rulesOf } from "../access/access-options.ts";
import { addRules } from "../access/add-rules.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";

export const ruleDenyCommand = command({
  usage: "rule deny <who> <operations>",
  summary: "Deny operations, even if another rule allows them",
  positionals: ruleArguments,
  options: { ...resourceOptions, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 rule deny role:support read,write --topic 'payments.*'", "an exception from a rule that allows all topics"],
  ],
  run: (args) => addRules(args, rulesOf(args, true)),
});
