import { QuireError } from "../../../base/errors.ts";
import { accessLimits } from "../../../base/limits.ts";
import type { StoredUser } from "../access-info.ts";
import { checkAccessLimit } from "./access-limit.ts";

/** The stored users, by name and by the ids of their tokens. */
export class UserTable {
  readonly #byName = new Map<string, StoredUser>();
  readonly #byToken = new Map<string, StoredUser>();
  #bytes = 0;

  get all(): ReadonlyMap<string, StoredUser> {
    return this.#byName;
  }

  /** @throws QuireError USER_NOT_FOUND */
  find(name: string): StoredUser {
    const user = this.#byName.get(name);
    if (user === undefined) throw userNotFound(name);
    return user;
  }

  ofToken(id: string): StoredUser | undefined {
    return this.#byToken.get(id);
  }

  /** Adds or replaces a user. @throws QuireError QUOTA_EXCEEDED */
  set(user: StoredUser): void {
    const known = this.#byName.get(user.name);
    const bytes = this.#bytes + bytesOf(user) - (known === undefined ? 0 : bytesOf(known));
    if (known === undefined)
      checkAccessLimit("the cluster", "users", { count: this.#byName.size + 1, limit: accessLimits.users });
    if (known === undefined || growsByRequest(known, user)) {
      checkAccessLimit("the cluster", "bytes of users and tokens", { count: bytes, limit: accessLimits.usersBytes });
    }
    for (const { id } of known?.tokens ?? []) this.#byToken.delete(id);
    for (const { id } of user.tokens) this.#byToken.set(id, user);
    this.#byName.set(user.name, user);
    this.#bytes = bytes;
  }

  /** Adds a user of a snapshot, which has passed the limits before. */
  restore(user: StoredUser): void {
    for (const { id } of user.tokens) this.#byToken.set(id, user);
    this.#byName.set(user.name, user);
    this.#bytes += bytesOf(user);
  }

  delete(user: StoredUser): void {
    for (const { id } of user.tokens) this.#byToken.delete(id);
    this.#byName.delete(user.name);
    this.#bytes -= bytesOf(user);
  }
}

const bytesOf = (user: StoredUser): number => Buffer.byteLength(JSON.stringify(user));

/**
 * Whether tokens, roles or notes need more room. A change of the password does not count, because it must work in a
 * full cluster too.
 */
const growsByRequest = (before: StoredUser, after: StoredUser): boolean =>
  JSON.stringify([after.roles, after.tokens, after.notes]).length >
  JSON.stringify([before.roles, before.tokens, before.notes]).length;

export const userNotFound = (user: string): QuireError =>
  new QuireError("USER_NOT_FOUND", `there is no user ${user}; "quire user list" shows the existing ones`, {
    details: { user },
  });
