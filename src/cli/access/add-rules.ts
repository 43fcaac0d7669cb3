import { isStoredName } from "../../base/access/access-names.js";
import { shellWord } from "../../base/text/shell-word.js";
import type { AccessRule, Quire } from "../../client/index.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";
import { plural, print, printJson, printMessage } from "../output/print.js";
import { rulesTable } from "./access-output.js";

/** The work of `rule allow` and `rule deny`. */
export async function addRules(
  args: ConnectionArgs & { readonly json: boolean },
  rules: readonly AccessRule[],
): Promise<void> {
  const { added } = await withQuire(args, async (quire) => {
    // Before the change, which may take the right to list users from the caller.
    const unknown = await unknownUser(quire, rules[0]?.principal ?? "");
    const result = await quire.security.changeRules({ add: rules });
    if (unknown !== undefined)
      printMessage(`There is no user ${unknown} yet. Check the name, or run: quire user create ${shellWord(unknown)}`);
    return result;
  });
  if (args.json) return printJson({ added, rules });
  print(
    `${rulesTable(rules)}\n\n` +
      `Added ${plural(added, "rule")}${added < rules.length ? `; ${rules.length - added} existed already` : ""}.`,
  );
}

/**
 * A rule may come before its user, so a misspelt name is no error. Roles, `*`, devices and the users of JWTs are not
 * stored.
 */
async function unknownUser(quire: Quire, principal: string): Promise<string | undefined> {
  const name = /^user:(.+)$/.exec(principal)?.[1];
  if (name === undefined || !isStoredName(name)) return undefined;
  const users = await quire.security.users({ prefix: name });
  return users.some((user) => user.name === name) ? undefined : name;
}
