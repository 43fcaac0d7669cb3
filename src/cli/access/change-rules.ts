import { QuireError } from "../../base/errors.ts";
import type { AccessRule, Quire } from "../../client/index.ts";

/** Adds or removes rules. An error names the argument of the command instead of the field of the request. */
export async function changeRules(quire: Quire, list: "add" | "remove", rules: readonly AccessRule[]) {
  try {
    return await quire.security.changeRules({ [list]: rules });
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    const [path = "", at, field] = /^(?:add|remove)\[(\d+)\]\.(\w+)/.exec(thrown.message) ?? [];
    const rule = rules[Number(at)];
    if (rule === undefined) throw thrown;
    const option = `--${rule.resource}`;
    const subjects: Readonly<Record<string, string>> = {
      principal: "the user or role",
      operation: `the operation for ${option}`,
      resource: `the resource in "${`${rule.operation} ${option} ${rule.name}`.trim()}"`,
    };
    const message = `${subjects[field ?? ""] ?? option}${thrown.message.slice(path.length)}`;
    throw new QuireError(thrown.reason, message, { details: thrown.details });
  }
}
