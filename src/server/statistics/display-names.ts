/** Finds the names under which people see topics and queue groups. */
import { isCompanion, isCompanionGroup, targetOf } from "../../base/topics/companion-topic.ts";
import { type DisplayName, displayName } from "../../base/topics/display-name.ts";
import { REPLY_RETENTION_MS, REPLY_SUFFIX } from "../../base/topics/reply-topic.ts";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.ts";
import type { QueueGroupInfo, QueuesView } from "../../core/cluster/queue-info.ts";
import type { ClusterView, TopicInfo } from "../../core/cluster/view.ts";

/**
 * A protocol's names for its topics and queue groups; undefined for all others. Lists call these functions for every
 * row, so they must not search. A name must reveal no more than the description of the topic or group.
 */
export interface ProtocolNames {
  ofTopic?(topic: TopicInfo): DisplayName | undefined;
  ofQueue?(group: QueueGroupInfo): DisplayName | undefined;
}

export interface DisplayNamesOptions {
  readonly view: Pick<ClusterView, "topic">;
  readonly queues: () => Pick<QueuesView, "groupsOf">;
  readonly protocolNames?: () => readonly ProtocolNames[];
}

const OUTBOX_TOPIC = /^outbox\.(.+)\.[0-9a-f]{12}$/;

/** Derives each name from the metadata when it is needed, so nothing is stored or sent between brokers. */
export class DisplayNames {
  readonly #options: DisplayNamesOptions;
  #protocols: readonly ProtocolNames[] | undefined;

  constructor(options: DisplayNamesOptions) {
    this.#options = options;
  }

  /** Undefined if the topic's own name is the one that its user has chosen. */
  ofTopic(topic: TopicInfo): DisplayName | undefined {
    for (const names of this.#ofProtocols()) {
      const found = names.ofTopic?.(topic);
      if (found !== undefined) return found;
    }
    const { name, settings } = topic;
    if (isCompanion(name)) return this.#delaysOf(name);
    // A user may have a topic such as `comments.replies`, so the name alone does not decide.
    if (name.endsWith(REPLY_SUFFIX) && settings.segmentAgeMs === REPLY_RETENTION_MS)
      return this.#keeps("replies", name.slice(0, -REPLY_SUFFIX.length));
    if (name.endsWith(".dead")) return this.#deadLettersIn(name);
    if (name === SCHEMAS_TOPIC) return displayName({ kind: "schema registry", name, isDerived: true });
    const table = name.startsWith("outbox.") ? OUTBOX_TOPIC.exec(name)?.[1] : undefined;
    return table === undefined ? undefined : displayName({ kind: "outbox table", name: table, role: "relay" });
  }

  /** Undefined for an ordinary queue group. */
  ofQueue(group: QueueGroupInfo): DisplayName | undefined {
    for (const names of this.#ofProtocols()) {
      const found = names.ofQueue?.(group);
      if (found !== undefined) return found;
    }
    return isCompanionGroup(group) ? this.#delaysOf(group.topic) : undefined;
  }

  /** Like `ofTopic`, or with a group like `ofQueue`. Undefined also if there is none with this name. */
  of(topic: string, group?: string): DisplayName | undefined {
    if (!group) {
      const info = this.#options.view.topic(topic);
      return info && this.ofTopic(info);
    }
    const info = this.#queueNamed(topic, group);
    return info && this.ofQueue(info);
  }

  #ofProtocols(): readonly ProtocolNames[] {
    this.#protocols ??= this.#options.protocolNames?.() ?? [];
    return this.#protocols;
  }

  #queueNamed(topic: string, group: string): QueueGroupInfo | undefined {
    return this.#options
      .queues()
      .groupsOf(topic)
      .find(({ name }) => name === group);
  }

  /** A topic whose owner was deleted is listed again, so that somebody notices it. */
  #keeps(role: string, owner: string): DisplayName | undefined {
    if (this.#options.view.topic(owner) === undefined) return undefined;
    return displayName({ kind: "topic", name: owner, role, ownerTopic: owner });
  }

  /** The target can be a derived topic itself, such as one for retries. */
  #delaysOf(companion: string): DisplayName | undefined {
    const target = targetOf(companion);
    const ofTarget = this.of(target);
    if (!ofTarget?.role) return this.#keeps("delayed messages", target);
    return { ...ofTarget, role: `delayed ${ofTarget.role}`, ownerTopic: target };
  }

  /** Only for the default name, `TOPIC.GROUP.dead`. Both parts can contain dots. */
  #deadLettersIn(name: string): DisplayName | undefined {
    const end = name.lastIndexOf(".");
    for (let dot = name.indexOf("."); dot < end; dot = name.indexOf(".", dot + 1)) {
      const group = this.#queueNamed(name.slice(0, dot), name.slice(dot + 1, end));
      if (group?.settings.deadLetterTopic === name)
        return displayName({ kind: "queue group", name: group.name, role: "dead letters", ownerTopic: group.topic });
    }
    return undefined;
  }
}
