import type { GroupSummary } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, prefixOption } from "../options/shared-options.ts";
import { table } from "../output/print.ts";
import { kindOf, strategyOf } from "../status/kafka-group.ts";

export const groupListCommand = command({
  usage: "group list",
  summary: "List consumer groups",
  options: { ...prefixOption, ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 group list --prefix billing.", "groups whose names begin with billing."]],
  run: (args) =>
    showReport(args, {
      title: "quire group list",
      get: (quire) => quire.groups().list({ prefix: args.prefix, withKafka: true }),
      json: (groups) => groups,
      text: textOf,
    }),
});

function textOf(groups: readonly GroupSummary[]): string {
  if (groups.length === 0) return "No consumer groups. To create one: quire consume TOPIC --group NAME";
  const isMixed = groups.some((group) => kindOf(group) !== "quire");
  const ifMixed = (cell: string): string[] => (isMixed ? [cell] : []);
  return table(
    ["GROUP", ...ifMixed("KIND"), "STATE", "MEMBERS", "STRATEGY", "COORDINATOR", "TOPICS"],
    groups.map((group) => {
      const { name, state, members, coordinator, topics } = group;
      return [
        name,
        ...ifMixed(kindOf(group)),
        state,
        members,
        strategyOf(group),
        coordinator ?? "none",
        topics.join(","),
      ];
    }),
  );
}
