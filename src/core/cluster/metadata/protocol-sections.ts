/** The sections of the cluster metadata that belong to protocols. `installed/state.ts` lists them. */

import type { Author } from "../../../base/access/authors.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { finish, type Sliced } from "../../../base/scheduler/sliced.ts";
import type { QueueGroupInfo } from "../queue-info.ts";
import type { TopicInfo } from "../view.ts";
import type { MetadataChange } from "./metadata-change.ts";
import type { MetadataSection } from "./metadata-section.ts";
import { restoreSections } from "./metadata-section.ts";
import { SECTION_FIELDS, type SectionField, type SectionKey, type TopicQueue } from "./section-key.ts";

/**
 * A protocol's section. The core's sections call its hooks while they apply a command, so the hooks must be
 * deterministic too.
 */
export interface ProtocolSection extends MetadataSection {
  /** Rises with every change for which other brokers may wait. */
  readonly version: number;
  queuesOfTopic?(topic: string): readonly TopicQueue[];
  /** Returns the authors of all its routes, in any order. */
  authors?(): Iterable<Author>;
  topicCreated?(topic: TopicInfo): void;
  /** Returns the reason why a topic must not be deleted. */
  deletionRefusal?(topic: string): QuireError | undefined;
  /** Returns the section's own fields of the `MetadataChange`. */
  topicDeleted?(topic: string): object;
  /**
   * Called before a queue group is deleted. Returns the same as `topicDeleted`.
   *
   * @throws QuireError to refuse the deletion
   */
  deletingGroup?(group: QueueGroupInfo): object;
}

/** Combines the installed sections into one, which has their commands, their fields of a snapshot and their hooks. */
export class ProtocolSections implements MetadataSection {
  /** The commands are not part of `MetadataCommand`. `CommandOf` gives their types. */
  readonly commands: Record<never, never>;
  readonly #byField: ReadonlyMap<SectionField, ProtocolSection>;
  readonly #all: readonly ProtocolSection[];

  constructor(keys: readonly SectionKey<ProtocolSection>[]) {
    this.#byField = new Map(keys.map((key) => [key.field, new key()]));
    this.#all = [...this.#byField.values()];
    this.commands = Object.assign({}, ...this.#all.map(({ commands }) => commands));
  }

  get<Section extends object>(key: SectionKey<Section>): Section {
    const section = this.#byField.get(key.field);
    assert(section instanceof key, "the section of a running protocol is installed");
    return section;
  }

  versionOf(field: SectionField): number {
    return this.#byField.get(field)?.version ?? 0;
  }

  queuesOfTopic(topic: string): readonly TopicQueue[] {
    return this.#all.flatMap((section) => section.queuesOfTopic?.(topic) ?? []);
  }

  authors(): Author[] {
    return this.#all.flatMap((section) => [...(section.authors?.() ?? [])]);
  }

  topicCreated(topic: TopicInfo): void {
    for (const section of this.#all) section.topicCreated?.(topic);
  }

  deletionRefusal(topic: string): QuireError | undefined {
    return this.#all.flatMap((section) => section.deletionRefusal?.(topic) ?? [])[0];
  }

  topicDeleted(topic: string): Partial<MetadataChange> {
    return Object.assign({}, ...this.#all.map((section) => section.topicDeleted?.(topic)));
  }

  deletingGroup(group: QueueGroupInfo): Partial<MetadataChange> {
    return Object.assign({}, ...this.#all.map((section) => section.deletingGroup?.(group)));
  }

  save(): object {
    return Object.assign({}, ...this.#all.map((section) => section.save()));
  }

  /**
   * @throws QuireError UNSUPPORTED for the state of a protocol that is not installed, because the next snapshot would
   *   lack it
   */
  restore(snapshot: Partial<Record<SectionField, unknown>>): void {
    finish(this.restoreInSlices(snapshot));
  }

  *restoreInSlices(snapshot: Partial<Record<SectionField, unknown>>): Sliced<void> {
    const missing = SECTION_FIELDS.find((field) => snapshot[field] !== undefined && !this.#byField.has(field));
    if (missing !== undefined) {
      const protocol = missing.toUpperCase();
      throw new QuireError(
        "UNSUPPORTED",
        `the cluster metadata has state of ${protocol}, which this build lacks; run a build with ${protocol}`,
      );
    }
    yield* restoreSections(this.#all, snapshot);
  }
}
