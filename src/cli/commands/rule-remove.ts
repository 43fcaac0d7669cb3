import { resourceOptions, ruleArguments, rulesOf } from "../access/access-options.ts";
import { changeRules } from "../access/change-rules.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";

export const ruleRemoveCommand = command({
  usage: "rule remove <who> <operations>",
  summary: "Remove rules. They are named like in rule allow",
  positionals: ruleArguments,
  options: {
    ...resourceOptions,
    deny: { type: "boolean", default: false, describe: "Remove rules that deny, instead of rules that allow" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 rule remove shop write --topic orders", "exit code 4 if one of the rules does not exist"]],
  async run(args) {
    const rules = rulesOf(args, args.deny);
    const { removed } = await withQuire(args, (quire) => changeRules(quire, "remove", rules));
    const missing = rules.length - removed;
    // The user may still have the right, for example through a rule with `all` or `*`.
    if (missing > 0) process.exitCode = ExitCode.notFound;
    if (args.json) return printJson({ removed, missing });
    const advice =
      `; ${missing} did not exist. ` +
      `A rule must be named exactly as quire rule list shows it${args.deny ? "" : ", and a denial needs --deny"}`;
    print(`Removed ${plural(removed, "rule")}${missing > 0 ? advice : ""}.`);
  },
});
