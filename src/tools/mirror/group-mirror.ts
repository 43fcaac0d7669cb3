import { QuireError } from "../../base/errors.ts";
import { at, attempt, hasReason, type MirrorContext } from "./mirror-context.ts";
import type { MirroredGroups, MirroredPosition } from "./mirror-source.ts";
import type { PartitionMirror } from "./partition-mirror.ts";
import type { TopicMirror } from "./topic-mirror.ts";

/** A group has no members in the target, so it expires there (`groups.expireMs`) unless its positions are set again. */
const RENEW_MS = 600_000;
/**
 * The number of deleted groups whose positions are remembered. A group that is created again may begin earlier, which
 * is a reset too.
 */
const DELETED_MAX = 1_000;

interface Wanted extends MirroredPosition {
  /** Names the partition of the copy, and differs for a copy that was created again. */
  readonly key: string;
  readonly mirror: PartitionMirror;
}

interface CopiedGroup {
  /** The positions that the source had at the last success, as far as the records were copied. By `Wanted.key`. */
  readonly offsets: ReadonlyMap<string, number>;
  /** The time at which all positions were last set, including the unchanged ones. */
  readonly renewedMs: number;
}

/**
 * Decides whether the position of a group in the target is set. It moves back only from where this mirror has put it,
 * because the group was then reset in the source. Any other position ahead of the source is the work of consumers in
 * the target.
 */
export const shouldMove = ({
  wanted,
  present,
  copied,
}: {
  wanted: number;
  present: number | undefined;
  copied: number | undefined;
}): boolean => present === undefined || present < wanted || (present > wanted && present === copied);

/**
 * A group names its topics without their ids, so its positions may belong to a topic that was created again after the
 * round began.
 *
 * @throws QuireError TOPIC_NOT_FOUND
 */
async function checkSameTopics(positions: readonly Wanted[]): Promise<void> {
  for (const mirror of new Map(positions.map(({ topic, mirror }) => [topic, mirror])).values()) {
    await mirror.look().catch((thrown: unknown) => {
      // The partition reports its other errors itself, and they must not hold up the positions in other topics.
      if (!(thrown instanceof QuireError) || thrown.reason === "TOPIC_NOT_FOUND") throw thrown;
    });
  }
}

/** Copies the committed offsets of consumer groups. */
export class GroupMirror {
  readonly #context: MirrorContext;
  readonly #groups: MirroredGroups;
  readonly #kind: "group" | "Kafka group";
  readonly #copied = new Map<string, CopiedGroup>();
  /** The oldest deletion comes first. */
  readonly #deleted = new Map<string, CopiedGroup>();

  constructor(context: MirrorContext, groups: MirroredGroups, kind: "group" | "Kafka group") {
    this.#context = context;
    this.#groups = groups;
    this.#kind = kind;
  }

  /** The number of groups with a position in a mirrored topic. */
  get count(): number {
    return this.#copied.size;
  }

  /** @param topics by their names in the source */
  async round(topics: ReadonlyMap<string, TopicMirror>): Promise<void> {
    const { choice, findings } = this.#context;
    const start = `${this.#kind} `;
    let names: string[] = [];
    await attempt(this.#context, this.#kind === "group" ? "consumer groups" : "Kafka groups", async () => {
      names = (await at("source", this.#groups.list())).filter(choice.hasGroup);
      const existing = new Set(names);
      this.#noteDeletions(existing);
      findings.forget((subject) => subject.startsWith(start) && !existing.has(subject.slice(start.length)));
    });
    const copyIds = new Set([...topics.values()].map(({ copy }) => copy.topicId));
    await Promise.all(
      names.map((name) => attempt(this.#context, start + name, () => this.#copy(name, topics, copyIds))),
    );
  }

  #noteDeletions(existing: ReadonlySet<string>): void {
    for (const [name, group] of this.#copied)
      if (!existing.has(name) && this.#copied.delete(name)) this.#deleted.set(name, group);
    for (const [name, group] of this.#deleted) {
      if (existing.has(name)) this.#copied.set(name, group);
      if (existing.has(name) || this.#deleted.size > DELETED_MAX) this.#deleted.delete(name);
    }
  }

  async #copy(group: string, topics: ReadonlyMap<string, TopicMirror>, copyIds: ReadonlySet<string>): Promise<void> {
    const { wanted, failure } = await this.#wanted(group, topics);
    const copied = this.#copied.get(group);
    const nowMs = this.#context.clock.monotonicMs();
    const renews = copied === undefined || nowMs - copied.renewedMs >= RENEW_MS;
    const due = renews ? wanted : wanted.filter(({ key, offset }) => copied.offsets.get(key) !== offset);
    await checkSameTopics(due);
    if (due.length > 0 && !(await this.#set(group, due, renews))) return;
    // A group that was created again commits in one partition after the other, so a position stays known while the
    // source has none.
    const offsets = new Map(
      [...(copied?.offsets ?? [])].filter(([key]) => copyIds.has(key.slice(0, key.lastIndexOf("/")))),
    );
    for (const { key, offset } of wanted) offsets.set(key, offset);
    if (wanted.length > 0) this.#copied.set(group, { offsets, renewedMs: renews ? nowMs : copied.renewedMs });
    if (failure !== undefined) throw new QuireError(failure.reason, `source: ${failure.message}`, { cause: failure });
  }

  /**
   * Returns the positions in the source, but none beyond the copied records, which consumers in the target would
   * otherwise skip.
   */
  async #wanted(
    group: string,
    topics: ReadonlyMap<string, TopicMirror>,
  ): Promise<{ wanted: Wanted[]; failure: QuireError | undefined }> {
    const described = await at("source", this.#groups.inSource(group)).catch((thrown: unknown) => {
      if (hasReason(thrown, "GROUP_NOT_FOUND")) return [];
      // The id that one Kafka consumer has chosen must not fail every mirror.
      if (!(hasReason(thrown, "INVALID_NAME") && group.endsWith("*"))) throw thrown;
      this.#context.findings.notice(
        `${this.#kind} ${group}`,
        "is not copied, because its id ends in *; mirror as an administrator",
      );
      return [];
    });
    const wanted: Wanted[] = [];
    let failure: QuireError | undefined;
    for (const { topic, partition, committed, metadata, error } of described) {
      const mirror = topics.get(topic);
      const partitionMirror = mirror?.partitions[partition];
      if (mirror === undefined || partitionMirror === undefined || !mirror.isRunning) continue;
      failure ??= error;
      if (committed === undefined) continue;
      const { writer } = partitionMirror;
      const offset = Math.min(Math.max(committed, writer.logStartOffset), writer.endOffset);
      wanted.push({
        topic: mirror.copy.name,
        partition,
        offset,
        metadata,
        key: `${mirror.copy.topicId}/${partition}`,
        mirror: partitionMirror,
      });
    }
    return { wanted, failure };
  }

  /** Returns false if the group has members in the target. */
  async #set(group: string, due: readonly Wanted[], renews: boolean): Promise<boolean> {
    const { findings } = this.#context;
    const found = await at("target", this.#groups.inTarget(group, due)).catch((thrown: unknown) => {
      if (hasReason(thrown, "GROUP_NOT_FOUND")) return [];
      throw thrown;
    });
    const inTarget = new Map(found.map(({ topic, partition, offset }) => [`${topic}/${partition}`, offset]));
    const positions = due.filter(({ topic, partition, offset: wanted, key }) => {
      const present = inTarget.get(`${topic}/${partition}`);
      return (
        (renews && present === wanted) ||
        shouldMove({ wanted, present, copied: this.#copied.get(group)?.offsets.get(key) })
      );
    });
    try {
      await at("target", this.#groups.setInTarget(group, positions));
      return true;
    } catch (thrown) {
      if (!hasReason(thrown, "GROUP_NOT_EMPTY")) throw thrown;
      findings.notice(`${this.#kind} ${group}`, "has members in the target, so its positions are not copied");
      return false;
    }
  }
}
