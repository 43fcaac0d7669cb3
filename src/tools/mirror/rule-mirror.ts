import { parsePrincipal } from "../../base/access/principals.ts";
import { accessLimits } from "../../base/limits.ts";
import type { AccessRule } from "../../client/index.ts";
import { at, attempt, type MirrorContext } from "./mirror-context.ts";

const SUBJECT = "access rules";

const keyOf = ({ principal, deny, operation, resource, name }: AccessRule): string =>
  JSON.stringify([principal, deny, operation, resource, name]);

/**
 * Copies the access rules of the source. Removes only the rules that it has copied since its start, because the target
 * has rules of its own.
 */
export class RuleMirror {
  readonly #context: MirrorContext;
  readonly #copied = new Map<string, AccessRule>();

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  async round(): Promise<void> {
    const { source, findings } = this.#context;
    const read = source.rules?.bind(source);
    if (read === undefined) return;
    await attempt(this.#context, SUBJECT, async () => {
      const { rules, leftOut } = await at("source", read());
      for (const text of leftOut) findings.notice("not copied", text);
      await at("target", this.#follow(rules));
    });
  }

  async #follow(rules: readonly AccessRule[]): Promise<void> {
    const wanted = new Set(rules.map(keyOf));
    const unknown = rules.filter((rule) => !this.#copied.has(keyOf(rule)));
    const own = new Set(unknown.length === 0 ? [] : (await this.#context.target.security.rules()).map(keyOf));
    const added = unknown.filter((rule) => !own.has(keyOf(rule)));
    const removed = [...this.#copied].flatMap(([key, rule]) => (wanted.has(key) ? [] : rule));
    const isDenial = ({ deny }: AccessRule): boolean => deny;
    const isGrant = ({ deny }: AccessRule): boolean => !deny;
    // No step allows more than the start or the end.
    await this.#change("add", added.filter(isDenial));
    await this.#change("remove", removed.filter(isGrant));
    await this.#createUsers(added);
    await this.#change("add", added.filter(isGrant));
    await this.#change("remove", removed.filter(isDenial));
  }

  async #change(kind: "add" | "remove", rules: AccessRule[]): Promise<void> {
    while (rules.length > 0) {
      const some = rules.splice(0, accessLimits.rulesPerRequest);
      await this.#context.target.security.changeRules({ [kind]: some });
      for (const rule of some) {
        if (kind === "add") this.#copied.set(keyOf(rule), rule);
        else this.#copied.delete(keyOf(rule));
      }
    }
  }

  /** A certificate logs in only as a user that exists. It needs no secret, so the mirror can create that user. */
  async #createUsers(rules: readonly AccessRule[]): Promise<void> {
    const { security } = this.#context.target;
    const principals = rules.flatMap(({ principal, deny }) => (deny ? [] : parsePrincipal(principal)));
    const names = new Set(principals.flatMap(({ holder, subject }) => (subject ? holder.slice("user:".length) : [])));
    if (names.size === 0) return;
    for (const { name } of await security.users()) names.delete(name);
    for (const name of names) await security.createUser(name);
  }
}
