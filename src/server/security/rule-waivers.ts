import type { Permission } from "../../base/access/access.ts";
import type { Caller } from "../../base/call-context.ts";
import type { Logger } from "../../base/ports.ts";
import type { Audit } from "./audit.ts";

/** Ends a refusal that the setting would have prevented. */
export const WAIVER_HINT = "release 0.3.0 needed no rule for this, and auth.strictRules: false makes it a warning";

/** The number of waivers that are remembered, so that a repeated one adds no line. */
const REPORTED_MAX = 10_000;

/** Reports the missing rules that `auth.strictRules: false` tolerates. */
export class RuleWaivers {
  readonly #audit: Audit;
  readonly #logger: Logger;
  readonly #settings: { readonly strictRules: boolean };
  readonly #reported = new Set<string>();

  constructor(audit: Audit, logger: Logger, settings: { readonly strictRules: boolean }) {
    this.#settings = settings;
    this.#audit = audit;
    this.#logger = logger;
  }

  get areOn(): boolean {
    return !this.#settings.strictRules;
  }

  /** @param use names the call or the route that lacks the permission */
  report(
    caller: Caller,
    use: { readonly method: string; readonly route?: string },
    { operation, resource, name }: Permission,
  ): void {
    const fields = { ...use, operation, resource, name };
    const key = JSON.stringify([caller.principal, fields]);
    if (this.#reported.has(key)) return;
    if (this.#reported.size >= REPORTED_MAX) this.#reported.clear();
    this.#reported.add(key);
    this.#audit({ event: "waived", caller, fields });
    // The logger uses the field `name` itself.
    const lack = { user: caller.principal, ...use, permission: `${operation} ${resource} ${name}`.trimEnd() };
    this.#logger.warn(lack, "a missing rule is tolerated; add it before you set auth.strictRules: true");
  }
}
