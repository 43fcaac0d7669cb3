import type { AccessRule } from "../../client/index.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";
import { plural, print, printJson } from "../output/print.js";
import { rulesTable } from "./access-output.js";

/** The work of `rule allow` and `rule deny`. */
export async function addRules(args: ConnectionArgs & { readonly json: boolean }, rules: readonly AccessRule[]): Promise<void> {
  const { added } = await withQuire(args, (quire) => quire.security.changeRules({ add: rules }));
  if (args.json) return printJson({ added, rules });
  print(`${rulesTable(rules)}\n\nAdded ${plural(added, "rule")}${added < rules.length ? `; ${rules.length - added} existed already` : ""}.`);
}
