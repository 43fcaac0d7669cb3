import { isDeepStrictEqual } from "node:util";
import type { AccessRule } from "../../../base/access/access.ts";
import type { Author } from "../../../base/access/authors.ts";
import type { FormerUser } from "../access-info.ts";

/** So many of the newest stay even if no stored route names them. Their routes may be in memory, or on their way. */
const NEWEST_KEPT = 1_000;

export interface SavedFormerUsers {
  readonly users: readonly FormerUser[];
  readonly sweepAt: number;
}

/** The last roles and rules of deleted users, with which their routes go on working. */
export class FormerUsers {
  /** In the order of their deletion. */
  readonly #byId = new Map<number, FormerUser>();
  readonly #newestByName = new Map<string, FormerUser>();
  /** The size at which unused entries are dropped. It doubles, so a deletion rarely has to visit the routes. */
  #sweepAt = 2 * NEWEST_KEPT;

  /**
   * Returns what is kept of a deleted author. An author without an id is from below feature level 11, or from a
   * backup.
   */
  of({ user, userId }: Author): FormerUser | undefined {
    return userId === undefined ? this.#newestByName.get(user) : this.#byId.get(userId);
  }

  /**
   * Adds a deleted user. Earlier users of that name get its denials too: these have stopped their routes as well, and
   * are deleted now.
   *
   * @param authors returns the authors of all stored routes
   */
  add(user: FormerUser, authors: () => Iterable<Author>): void {
    const denials = user.rules.filter(({ deny }) => deny);
    if (denials.length > 0 && this.#newestByName.has(user.name)) this.#deny(user.name, denials);
    this.#store(user);
    if (this.#byId.size < this.#sweepAt) return;
    const all = [...this.#byId.values()];
    const used = new Set<FormerUser | undefined>(all.slice(-NEWEST_KEPT));
    for (const author of authors()) used.add(this.of(author));
    const users = all.filter((each) => used.has(each));
    this.restore({ users, sweepAt: 2 * users.length });
  }

  save(): SavedFormerUsers | undefined {
    return this.#byId.size === 0 ? undefined : { users: [...this.#byId.values()], sweepAt: this.#sweepAt };
  }

  restore({ users, sweepAt }: SavedFormerUsers): void {
    this.#byId.clear();
    this.#newestByName.clear();
    for (const user of users) this.#store(user);
    this.#sweepAt = sweepAt;
  }

  #deny(name: string, denials: readonly AccessRule[]): void {
    for (const earlier of this.#byId.values()) {
      if (earlier.name !== name) continue;
      const added = denials.filter((denial) => !earlier.rules.some((rule) => isDeepStrictEqual(rule, denial)));
      this.#store({ ...earlier, rules: [...earlier.rules, ...added] });
    }
  }

  #store(user: FormerUser): void {
    this.#byId.set(user.id, user);
    this.#newestByName.set(user.name, user);
  }
}
