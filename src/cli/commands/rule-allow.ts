import { resourceOptions, ruleArguments, rulesOf } from "../access/access-options.ts";
import { addRules } from "../access/add-rules.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";

export const ruleAllowCommand = command({
  usage: "rule allow <who> <operations>",
  summary: "Allow operations on topics, groups, producer names, MQTT topics or the cluster",
  positionals: ruleArguments,
  options: { ...resourceOptions, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 rule allow shop write --topic orders", "a producer"],
    ["$0 rule allow billing read --topic orders --group billing", "a consumer or a worker"],
    ["$0 rule allow role:payments all --topic 'payments.*' --group 'payments.*'", "a team with its own prefix"],
    ["$0 rule allow role:sensors write --mqtt 'sensors/%u/#'", "each MQTT device under its own MQTT topic"],
    [
      "$0 rule allow '*' describe --cluster --topic '*' --group '*'",
      "all users may watch the cluster, without seeing records",
    ],
  ],
  run: (args) => addRules(args, rulesOf(args, false)),
});
