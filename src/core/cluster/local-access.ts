import type { AccessRule, Quota } from "../../base/access/access.ts";
import type { Author } from "../../base/access/authors.ts";
import type { FormerUser, IdentityView, StoredUser } from "./access-info.ts";
import type { Access } from "./metadata/access.ts";
import type { MetadataChange } from "./metadata/metadata-change.ts";
import type { Topics } from "./metadata/topics.ts";
import { SourceTopics } from "./source-topics.ts";

/** The parts of `MetadataMachine` that `LocalAccess` needs. */
interface AccessSource {
  readonly state: { readonly sections: { readonly access: Access; readonly topics: Pick<Topics, "all"> } };
  watch(changed: (change: MetadataChange) => void): unknown;
}

/**
 * This broker's view of users, rules and quotas. Unlike the section of the metadata, it stays the same object when a
 * snapshot is restored.
 */
export class LocalAccess implements IdentityView {
  readonly sources = new SourceTopics();
  readonly #source: AccessSource;
  readonly #watchers = new Set<() => void>();

  constructor(source: AccessSource) {
    this.#source = source;
    let seen = this.version;
    this.sources.update(source.state.sections.topics.all, { all: true, topics: [] });
    source.watch((change) => {
      const { version: sourcesBefore } = this.sources;
      this.sources.update(source.state.sections.topics.all, change);
      if (seen === this.version && sourcesBefore === this.sources.version) return;
      seen = this.version;
      for (const changed of [...this.#watchers]) changed();
    });
  }

  get #section(): Access {
    return this.#source.state.sections.access;
  }

  get version(): number {
    return this.#section.version;
  }

  get quotaCount(): number {
    return this.#section.quotas.count;
  }

  user(name: string): StoredUser | undefined {
    return this.#section.users.all.get(name);
  }

  userOfToken(id: string): StoredUser | undefined {
    return this.#section.users.ofToken(id);
  }

  formerUser(author: Author): FormerUser | undefined {
    const isNamesake = author.userId === undefined && this.user(author.user) !== undefined;
    return isNamesake ? undefined : this.#section.formerUsers.of(author);
  }

  users(): Iterable<StoredUser> {
    return this.#section.users.all.values();
  }

  rolesOf(user: string): readonly string[] {
    return this.user(user)?.roles ?? NO_ROLES;
  }

  rulesOf(principal: string): readonly AccessRule[] {
    return this.#section.rules.of(principal);
  }

  rules(): Iterable<AccessRule> {
    return this.#section.rules.all();
  }

  quota(of: Pick<Quota, "user" | "clientId">): Quota | undefined {
    return this.#section.quotas.get(of);
  }

  quotas(): Iterable<Quota> {
    return this.#section.quotas.all();
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }
}

const NO_ROLES: readonly string[] = [];
