import { isStoredName } from "../../base/access/access-names.ts";
import { QuireError } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import type { AccessRule, Quire } from "../../client/index.ts";
import { protocolRuleChecks } from "../../installed/commands.ts";
import { type ConnectionArgs, withQuire } from "../options/connection.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { rulesTable } from "./access-output.ts";
import { changeRules } from "./change-rules.ts";

/** The work of `rule allow` and `rule deny`. */
export async function addRules(
  args: ConnectionArgs & { readonly json: boolean },
  rules: readonly AccessRule[],
): Promise<void> {
  const { added } = await withQuire(args, async (quire) => {
    // Before the change, which may take the right to list users from the caller.
    const unknown = await unknownUser(quire, rules[0]?.principal ?? "");
    const result = await changeRules(quire, "add", rules);
    if (unknown !== undefined)
      printMessage(`There is no user ${unknown} yet. Check the name, or run: quire user create ${shellWord(unknown)}`);
    for (const warning of await warningsAbout(quire, rules)) printMessage(printable(`Warning: ${warning}`));
    return result;
  });
  if (args.json) return printJson({ added, rules });
  print(
    `${rulesTable(rules)}\n\n` +
      `Added ${plural(added, "rule")}${added < rules.length ? `; ${rules.length - added} existed already` : ""}.`,
  );
}

/** The rules are stored, so a check that fails does not fail the command. */
async function warningsAbout(quire: Quire, rules: readonly AccessRule[]): Promise<Set<string>> {
  const found = protocolRuleChecks.map((check) =>
    check(quire, rules).catch((thrown: unknown) => {
      if (thrown instanceof QuireError) return [];
      throw thrown;
    }),
  );
  return new Set((await Promise.all(found)).flat());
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
