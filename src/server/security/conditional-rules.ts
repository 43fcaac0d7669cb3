/** Selects the rules whose host and certificate subject a caller has. */

import { isIP } from "node:net";
import type { AccessRule } from "../../base/access/access.js";
import { isAtHost } from "../../base/access/networks.js";
import { hasConditions, parsePrincipal } from "../../base/access/principals.js";
import { splitAddress } from "../../base/address.js";
import type { Caller } from "../../base/call-context.js";

/** The number of selections that are kept for one list of rules. */
const SELECTIONS_MAX = 1_000;

/** Null for a list without conditions. */
const selections = new WeakMap<readonly AccessRule[], Map<string, readonly AccessRule[]> | null>();

/**
 * Returns the rules of a list that apply to a caller. The result is the same object while the list is, so that its
 * index can be kept.
 */
export function rulesAt(
  rules: readonly AccessRule[],
  { address, subject }: Pick<Caller, "address" | "subject">,
): readonly AccessRule[] {
  if (!selections.has(rules))
    selections.set(rules, rules.some(({ principal }) => hasConditions(principal)) ? new Map() : null);
  const known = selections.get(rules);
  if (known == null) return rules;
  const [host = ""] = splitAddress(address).host.split("%");
  const key = `${host} ${subject}`;
  const selected = known.get(key) ?? rules.filter((rule) => applies(rule, { host, subject }));
  if (known.size >= SELECTIONS_MAX) known.clear();
  known.set(key, selected);
  return selected;
}

/**
 * A denial also applies if the caller's host or subject is unknown. A user could otherwise leave it behind by changing
 * from a certificate to a token.
 */
function applies({ principal, deny }: AccessRule, caller: { host: string; subject: string | undefined }): boolean {
  const { host, subject } = parsePrincipal(principal);
  const hasSubject = subject === undefined || (caller.subject === undefined ? deny : caller.subject === subject);
  if (!hasSubject || host === undefined) return hasSubject;
  return isIP(caller.host) === 0 ? deny : isAtHost(caller.host, host);
}
