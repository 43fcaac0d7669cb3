/** Selects the rules whose host and certificate subject a caller has. */

import { isIP } from "node:net";
import type { AccessRule } from "../../base/access/access.ts";
import { isAtHost } from "../../base/access/networks.ts";
import { hasConditions, parsePrincipal } from "../../base/access/principals.ts";
import { splitAddress } from "../../base/address.ts";
import type { Caller } from "../../base/call-context.ts";

/** The author of a route has no address. */
export type Origin = Partial<Pick<Caller, "address" | "subject" | "clientId">>;

interface Split {
  readonly plain: readonly AccessRule[];
  readonly conditional: readonly AccessRule[];
  /** The conditional rules that apply, by origin. */
  readonly selections: Map<string, readonly AccessRule[]>;
}

/** The number of selections that are kept for one list of rules. */
const SELECTIONS_MAX = 1_000;
const CONSOLE = "console-";

/** Null for a list without conditions. */
const splits = new WeakMap<readonly AccessRule[], Split | null>();

function splitOf(rules: readonly AccessRule[]): Split | null {
  const conditional = rules.filter(({ principal }) => hasConditions(principal));
  if (conditional.length === 0) return null;
  return { plain: rules.filter(({ principal }) => !hasConditions(principal)), conditional, selections: new Map() };
}

/**
 * Returns the rules of a list that apply to a caller. All callers share the rules without conditions. Each part is the
 * same object while the list is, so that its index can be kept.
 */
export function rulesAt(rules: readonly AccessRule[], origin: Origin): (readonly AccessRule[])[] {
  const split = splits.getOrInsertComputed(rules, splitOf);
  if (split == null) return [rules];
  const { plain, conditional, selections } = split;
  const hosts = hostsOf(origin);
  const key = JSON.stringify([hosts, origin.subject]);
  const selected = selections.get(key) ?? conditional.filter((rule) => applies(rule, hosts, origin.subject));
  if (selections.size >= SELECTIONS_MAX) selections.clear();
  selections.set(key, selected);
  return [plain, selected];
}

/** The console names its browser in the client id. Nobody checks that, so this second host can only restrict. */
function hostsOf({ address, clientId }: Origin): string[] {
  if (address === undefined) return [];
  const browser = clientId?.startsWith(CONSOLE) ? clientId.slice(CONSOLE.length) : "";
  return [splitAddress(address).host, ...(isIP(browser) === 0 ? [] : [browser])].map((host) => host.replace(/%.*/, ""));
}

/**
 * A denial also applies if the caller's host or subject is unknown. A user could otherwise leave it behind by changing
 * from a certificate to a token. A route runs at no host, so the denial of one machine does not stop all routes.
 */
function applies({ principal, deny }: AccessRule, hosts: readonly string[], given: string | undefined): boolean {
  const { host, subject } = parsePrincipal(principal);
  const hasSubject = subject === undefined || (given === undefined ? deny || hosts.length === 0 : given === subject);
  if (!hasSubject || host === undefined) return hasSubject;
  const matches = (each: string): boolean => (isIP(each) === 0 ? deny : isAtHost(each, host));
  return deny ? hosts.some(matches) : hosts.every(matches);
}
