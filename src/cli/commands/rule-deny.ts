import { resourceOptions, ruleArguments, rulesOf } from "../access/access-options.js";
import { addRules } from "../access/add-rules.js";
import { command } from "../command-line/command.js";
import { connectionOptions } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";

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
