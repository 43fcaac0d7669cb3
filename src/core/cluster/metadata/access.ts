import type { AccessRule, Quota } from "../../../base/access/access.ts";
import { QuireError } from "../../../base/errors.ts";
import {
  type AccessChange,
  type ChangeRules,
  type CreateToken,
  type DeleteToken,
  type DeleteUser,
  describeUser,
  type SetQuota,
  type SetUser,
  type StoredUser,
} from "../access-info.ts";
import { userDigest } from "../user-digest.ts";
import { FormerUsers, type SavedFormerUsers } from "./former-users.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import { QuotaTable } from "./quota-table.ts";
import { wasAppendedWith } from "./replayed-level.ts";
import { RuleTable } from "./rule-table.ts";
import { userAfter, withoutToken, withToken } from "./user-changes.ts";
import { UserTable } from "./user-table.ts";

interface SavedAccess {
  readonly access?: {
    readonly version: number;
    readonly users: StoredUser[];
    readonly rules: AccessRule[];
    readonly quotas: Quota[];
    /** Absent below feature level 11. */
    readonly formerUsers?: SavedFormerUsers | undefined;
  };
}

/** Removes the access keys from a snapshot of the metadata, so that nothing in it can be used to log in. */
export function withoutAccessKeys(snapshot: string): string {
  const saved: SavedAccess = JSON.parse(snapshot);
  if (saved.access === undefined) return snapshot;
  const users = saved.access.users.map((user) => ({
    ...user,
    tokens: user.tokens.filter(({ secret }) => secret === undefined),
  }));
  return JSON.stringify({ ...saved, access: { ...saved.access, users } });
}

/** These commands always have a time. */
type Dated = Pick<ApplyContext, "acceptedTimeMs">;

/**
 * Users with their credentials, access rules and quotas. The cost of a command depends only on the users and principals
 * that it names.
 */
export class Access implements MetadataSection {
  readonly users = new UserTable();
  readonly rules = new RuleTable();
  readonly quotas = new QuotaTable();
  readonly formerUsers = new FormerUsers();
  #version = 0;

  readonly commands = {
    "set-user": (command: SetUser, { acceptedTimeMs: nowMs = 0 }: Dated): Applied<AccessChange> =>
      this.#store(userAfter(command, this.users.all.get(command.user), { nextId: this.#version + 1, nowMs })),
    "delete-user": ({ user }: DeleteUser, { sections }: ApplyContext): Applied<AccessChange> => {
      const stored = this.users.find(user);
      if (wasAppendedWith(sections, "formerAuthors")) {
        const former = { id: stored.id, name: user, roles: stored.roles, rules: this.rules.of(`user:${user}`) };
        this.formerUsers.add(former, () => [...sections.queues.authors(), ...sections.protocols.authors()]);
      }
      this.users.delete(stored);
      this.rules.deleteAllOf(`user:${user}`);
      this.quotas.deleteAllOf(user);
      return this.#changed({});
    },
    "create-token": (command: CreateToken, { acceptedTimeMs: nowMs = 0 }: Dated): Applied<AccessChange> =>
      this.#store(withToken(this.users.find(command.user), command, nowMs)),
    "delete-token": ({ user, id }: DeleteToken): Applied<AccessChange> =>
      this.#store(withoutToken(this.users.find(user), id)),
    "change-rules": (command: ChangeRules): Applied<AccessChange> => this.#changed(this.#changeRules(command)),
    "set-quota": ({ quota, ifPresent }: SetQuota): Applied<AccessChange> => {
      const present = this.quotas.get(quota);
      this.quotas.set(present !== undefined && ifPresent !== undefined ? { ...present, ...ifPresent } : quota);
      return this.#changed({});
    },
  };

  /** The number of applied commands. It also provides the ids of users and passwords. */
  get version(): number {
    return this.#version;
  }

  /** Makes brokers decide on all permissions again. Returns the new version. */
  raiseVersion(): number {
    this.#version += 1;
    return this.#version;
  }

  save(): SavedAccess {
    if (this.#version === 0) return {};
    return {
      access: {
        version: this.#version,
        users: [...this.users.all.values()],
        rules: this.rules.all(),
        quotas: this.quotas.all(),
        formerUsers: this.formerUsers.save(),
      },
    };
  }

  restore({ access }: SavedAccess): void {
    if (access === undefined) return;
    this.#version = access.version;
    for (const user of access.users) this.users.restore(user);
    this.rules.change({ add: access.rules, remove: [] });
    for (const quota of access.quotas) this.quotas.set(quota);
    if (access.formerUsers !== undefined) this.formerUsers.restore(access.formerUsers);
  }

  #changeRules(command: ChangeRules): Pick<AccessChange, "added" | "removed"> {
    if (command.of === undefined) return this.rules.change(command);
    const { user: name, digest, notes = {} } = command.of;
    const before = this.users.find(name);
    if (userDigest(before, this.rules.of(`user:${name}`)) !== digest)
      throw new QuireError("CONFLICT", `the rules of user ${name} have changed during this call; try again`);
    const after = userAfter({ kind: "set-user", user: name, notes }, before, { nextId: before.id, nowMs: 0 });
    this.users.set(after);
    try {
      return this.rules.change(command);
    } catch (thrown) {
      this.users.delete(after);
      this.users.restore(before);
      throw thrown;
    }
  }

  #store(user: StoredUser): Applied<AccessChange> {
    this.users.set(user);
    return this.#changed({ user: describeUser(user) });
  }

  #changed(result: Omit<AccessChange, "version">): Applied<AccessChange> {
    return { result: { ...result, version: this.raiseVersion() }, change: NO_CHANGE };
  }
}
