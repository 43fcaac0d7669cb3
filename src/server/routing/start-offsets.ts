import { type CallContext, ownCall } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { Position } from "../../core/broker/data-plane-port.ts";
import type { OffsetCommit } from "../../core/broker/group-offsets/group-offsets-port.ts";
import { isNewer } from "../../core/broker/groups/group-compare.ts";
import type { MemberRequest } from "../../core/broker/groups/group-coordinator.ts";
import { type MissingStartOffsets, missingStartOffsets } from "../../core/broker/groups/missing-start-offsets.ts";
import type { GroupInfo, GroupSubscription } from "../../core/cluster/group-info.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import { awaitView } from "./await-view.ts";
import { changeGroup } from "./change-group.ts";
import { commitOffsets } from "./group-offsets.ts";
import { listOffsets } from "./list-offsets.ts";
import type { Routing } from "./routing.ts";

/** The maximum number of partitions whose offsets are committed together. */
const PARTITIONS_AT_A_TIME = 10_000;
/** The maximum number of attempts to change a group that other requests change concurrently. */
const ATTEMPTS_MAX = 20;
const CONFLICT_PAUSE_MS = 25;
const STEP_MS_MAX = 10_000;

/**
 * Commits the start offsets that a consumer requests before it enters its group: one in each partition of its topics.
 * If a partition has no committed offset afterwards, the partition was created later, and the group reads it from its
 * first record.
 */
export class StartOffsets {
  readonly #routing: Routing;
  /** The commits of start offsets in progress, by group. Another call of `begin` for the same group waits for them. */
  readonly #underWay = new Map<string, Promise<boolean>>();

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  /**
   * Commits the missing start offsets of the topics to which the member subscribes (`missingStartOffsets`). Resolves
   * with true when none is missing. Resolves with false if the group already has members, and they have no assignment
   * yet, or one of them owns one of the partitions. May be repeated, because committed offsets are not replaced. The
   * work continues if the member disconnects, so that the offsets are committed when it enters again.
   *
   * @throws QuireError the reason why an offset could not be committed; the member can enter again
   */
  async begin({ group, member }: MemberRequest, at: Position): Promise<boolean> {
    for (let before = this.#underWay.get(group); before !== undefined; before = this.#underWay.get(group))
      await before.catch(() => false);
    if (this.#missing(group, member).marks.length === 0) return true;
    const context = ownCall(() => STEP_MS_MAX);
    const work = this.#begin(group, member, at, context).finally(() => this.#underWay.delete(group));
    this.#underWay.set(group, work);
    return work;
  }

  /**
   * Returns a check of whether the present start offsets of a group still exist. The group can be deleted until a
   * member has entered it.
   */
  stillExist(name: string): () => boolean {
    const group = this.#group(name);
    if (group === undefined) return () => true;
    const { begunAfter } = group;
    return () => this.#exists({ name, begunAfter });
  }

  async #begin(name: string, member: GroupSubscription, at: Position, context: CallContext): Promise<boolean> {
    const before = this.#group(name);
    // A commit needs a generation. A group with members gets its first generation only with their first assignment.
    if (before?.generation === 0 && before.members.size > 0) return false;
    const group =
      before !== undefined && before.generation > 0
        ? before
        : await changeGroup(this.#routing, { name, before }, { newGeneration: true }, context);
    const { topics, marks } = this.#missing(name, member);
    const partitions = topics.flatMap(({ name: topic, assignments }) =>
      assignments.map(({ partition }) => ({ topic, partition })),
    );
    for (let from = 0; from < partitions.length; from += PARTITIONS_AT_A_TIME) {
      const refusal = await this.#commit(group, partitions.slice(from, from + PARTITIONS_AT_A_TIME), at, context);
      // This refusal means that a member already owns the partition.
      if (refusal?.reason === "GROUP_NOT_EMPTY") return this.#missing(name, member).marks.length === 0;
      if (refusal !== undefined) throw refusal.retry === "never" ? changedMeanwhile(name, refusal) : refusal;
    }
    await this.#mark(group, marks, context);
    this.#checkExists(group);
    return true;
  }

  /**
   * Adds `marks` to `GroupInfo.topics` after the start offsets are committed. Tries again if another request changes
   * the group at the same time.
   */
  async #mark(group: GroupInfo, marks: readonly string[], context: CallContext): Promise<void> {
    const { name } = group;
    for (let attempt = 1; ; attempt++) {
      this.#checkExists(group);
      try {
        await changeGroup(this.#routing, { name, before: this.#group(name) }, { topics: marks }, context);
        return;
      } catch (thrown) {
        if (!(thrown instanceof QuireError) || thrown.reason !== "CONFLICT" || attempt === ATTEMPTS_MAX) throw thrown;
        await awaitView(this.#routing, CONFLICT_PAUSE_MS, context.signal, () => false);
      }
    }
  }

  /**
   * Start offsets end with their group. A new group of the same name would read the marked topics from their first
   * records.
   */
  #checkExists(group: GroupInfo): void {
    if (!this.#exists(group))
      throw changedMeanwhile(group.name, new QuireError("GROUP_NOT_FOUND", "the group was deleted"));
  }

  #exists({ name, begunAfter }: Pick<GroupInfo, "name" | "begunAfter">): boolean {
    return this.#group(name)?.begunAfter === begunAfter;
  }

  /**
   * Returns the newest state of a group. The group coordinator knows its own changes before the cluster view shows
   * them.
   */
  #group(name: string): GroupInfo | undefined {
    const { coordinator, groups } = this.#routing;
    const own = coordinator.runner(name)?.group;
    const shown = groups.group(name);
    return isNewer(shown, own, groups.newestGeneration) ? shown : own;
  }

  #missing(name: string, member: GroupSubscription): MissingStartOffsets {
    return missingStartOffsets(this.#group(name), member, this.#routing.view.topics());
  }

  /** Commits the offsets at `position`, and returns the first refusal, if any. */
  async #commit(
    { name: group, generation }: GroupInfo,
    partitions: readonly TopicPartition[],
    position: Position,
    context: CallContext,
  ): Promise<QuireError | undefined> {
    const queries = partitions.map((at) => ({ ...at, position }));
    const commits: OffsetCommit[] = [];
    for (const [i, found] of (await listOffsets(this.#routing, queries, context)).entries()) {
      if (found instanceof QuireError) return found;
      commits.push({
        ...(partitions[i] as TopicPartition),
        group,
        generation,
        memberId: "",
        offset: found.offset,
        ifNone: true,
      });
    }
    const outcomes = await commitOffsets(this.#routing, commits, context);
    return outcomes.find((outcome) => outcome instanceof QuireError);
  }
}

const changedMeanwhile = (group: string, cause: QuireError): QuireError =>
  new QuireError(
    "CONFLICT",
    `group ${group} or its topics were changed while the start offsets of the group were set (${cause.message}); ` +
      "join again",
    {
      details: { group },
      retryAfterMs: 50,
      cause,
    },
  );
