import type { AccessAdmin, AccessChange, AccessCommand } from "../../src/core/cluster/access-info.ts";
import { LocalAccess } from "../../src/core/cluster/local-access.ts";
import { Access } from "../../src/core/cluster/metadata/access.ts";
import type { MetadataChange } from "../../src/core/cluster/metadata/metadata-change.ts";
import { type ApplyContext, NO_CHANGE } from "../../src/core/cluster/metadata/metadata-section.ts";

/** Users, rules and quotas that a test changes with `apply`, without a replicated log. Watchers are called at once. */
export class FakeAccess extends LocalAccess implements AccessAdmin {
  readonly #access: Access;
  readonly #listeners: readonly ((change: MetadataChange) => void)[];

  constructor() {
    const access = new Access();
    const listeners: ((change: MetadataChange) => void)[] = [];
    super({ state: { sections: { access, topics: { all: new Map() } } }, watch: (changed) => listeners.push(changed) });
    this.#access = access;
    this.#listeners = listeners;
  }

  apply(command: AccessCommand, acceptedTimeMs = 0): AccessChange {
    // At this level, nothing is kept of a deleted user.
    const context = { acceptedTimeMs, sections: { featureLevel: { level: 10 } } } as ApplyContext;
    const { result } = this.#access.commands[command.kind](command as never, context);
    for (const changed of this.#listeners) changed(NO_CHANGE);
    return result;
  }

  async changeAccess(command: AccessCommand): Promise<AccessChange> {
    return this.apply(command);
  }

  async newestAccessVersion(): Promise<number> {
    return this.version;
  }
}
