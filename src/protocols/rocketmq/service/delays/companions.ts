import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { limits, MIB } from "../../../../base/limits.ts";
import { QUEUE_NUMBERS } from "../../../../base/queues/queue-setting-rows.ts";
import { hasRetention } from "../../../../base/topics/cleanup.ts";
import {
  COMPANION_GROUP,
  COMPANION_SUFFIX,
  companionOf,
  isCompanionGroup,
} from "../../../../base/topics/companion-topic.ts";
import { topicBounds } from "../../../../base/topics/topic-settings.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { configureQueue } from "../../../../server/routing/queues/queue-groups.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { createTopic, deleteTopic, findTopic } from "../../../../server/routing/topics.ts";

const CREATE_MS_MAX = 5_000;
const TARGET_NAME_LENGTH_MAX = limits.topicNameLength - COMPANION_SUFFIX.length;

/** Leaves a mirror time to copy the finished jobs. Retention never deletes a waiting job. */
const RETENTION_MS_MIN = 3_600_000;
/** Covers weekly backups. A target may keep its records for ever, or in an object store. */
const RETENTION_MS_MAX = 14 * 86_400_000;
const SEGMENTS_PER_RETENTION = 6;

/**
 * The record limit of the target is checked before a write and before a move, so this one only has to leave room for
 * the added header.
 */
const SETTINGS = { segmentBytes: 32 * MIB, recordBytesMax: limits.largeRecordBytes, tiered: false } as const;

/**
 * Returns the durability and the retention that a companion takes from its target. A restore to a time between the
 * sending and the move of a message needs its job from the next backup.
 */
export function inheritedFrom({ replicas, writeQuorum, readQuorum, partitions, settings }: TopicInfo) {
  const { flush, flushIntervalMs } = settings;
  const kept = hasRetention(settings) ? settings : { retentionMs: 0, retentionBytes: 0 };
  const retentionMs = Math.min(Math.max(kept.retentionMs || RETENTION_MS_MAX, RETENTION_MS_MIN), RETENTION_MS_MAX);
  const retentionBytes = Math.min(kept.retentionBytes * partitions, topicBounds.retentionBytes.max);
  const segmentAgeMs = Math.ceil(retentionMs / SEGMENTS_PER_RETENTION);
  return {
    replicas,
    writeQuorum,
    readQuorum,
    settings: { flush, flushIntervalMs, retentionMs, retentionBytes, segmentAgeMs },
  };
}

/**
 * A queue of another protocol can take any free topic name, and has rules of its own.
 *
 * @throws QuireError PRECONDITION_FAILED
 */
export function checkNotQueue({ view }: Routing, companion: string): void {
  if (view.queuesOfTopic(companion).length === 0) return;
  throw new QuireError(
    "PRECONDITION_FAILED",
    `delayed messages need the topic ${companion}, which an AMQP queue uses; delete that queue`,
  );
}

/** Creates companions at their first use. */
export class Companions {
  readonly #routing: Routing;
  /** By the name of the target. */
  readonly #creating = new Map<string, Promise<void>>();

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  /**
   * Returns undefined if the companion and its group exist. Otherwise all callers get the same promise, and so keep
   * their order.
   *
   * @throws QuireError INVALID_NAME, PRECONDITION_FAILED, and the errors of creating a topic or a queue group
   */
  ensure(target: TopicInfo): Promise<void> | undefined {
    const { name } = target;
    const known = this.#creating.get(name);
    if (known !== undefined) return known;
    checkNotQueue(this.#routing, companionOf(name));
    if (this.#routing.queues.view.groupsOf(companionOf(name)).some(isCompanionGroup)) return undefined;
    if (name.length > TARGET_NAME_LENGTH_MAX) {
      throw new QuireError(
        "INVALID_NAME",
        `the name of topic ${name} has ${name.length} characters; ` +
          `delayed messages need a name of at most ${TARGET_NAME_LENGTH_MAX}`,
      );
    }
    const creating = this.#create(target).finally(() => this.#creating.delete(name));
    this.#creating.set(name, creating);
    return creating;
  }

  /**
   * Creates the companion with one partition. A client retries a send with another queue, and only one partition can
   * recognize the repetition and also keep the order of each queue. The price: a topic has at most a million waiting
   * messages, and a partition without a leader holds up those for the others once its due jobs fill a lease.
   */
  async #create(target: TopicInfo): Promise<void> {
    const routing = this.#routing;
    const context = ownCall(countdown(routing.clock, CREATE_MS_MAX));
    const name = companionOf(target.name);
    const { settings, ...quorums } = inheritedFrom(target);
    try {
      if (routing.view.topic(name) === undefined)
        await createTopic(
          routing,
          { name, partitions: 1, ...quorums, settings: { ...SETTINGS, ...settings } },
          context,
        );
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
    }
    const group = { topic: name, name: COMPANION_GROUP, create: "earliest" } as const;
    await configureQueue(routing, { ...group, settings: { lostLeasesMax: QUEUE_NUMBERS.lostLeasesMax.max } }, context);
    // The view shows the group now, so it also shows a deletion of the target that came too early for the companion.
    if (routing.view.topic(target.name) === undefined) await deleteTopic(routing, name, context);
    await findTopic(routing, target.name, context);
  }
}
