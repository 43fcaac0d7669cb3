import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import type { ClusterTime } from "../../../base/ports.ts";
import type { GroupsView } from "../../cluster/group-info.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.ts";
import type { ModuleLeaderships } from "../partition/module-leaderships.ts";
import { abortedOffsets, countAbsent, earliestOffset, readableOffset } from "../readable-range.ts";
import { untilOffsetFree } from "../transactions/participant/until-offset-free.ts";
import type { BatchTime } from "./batch-times.ts";
import type { GroupOffset } from "./group-offset-table.ts";
import { GroupOffsetWriter, type WrittenGroupOffset } from "./group-offset-writer.ts";
import type { GroupOffsetChange } from "./group-offsets-entry.ts";
import type { CommittedOffset, CommittedOffsetQuery, GroupOffsets, OffsetCommit } from "./group-offsets-port.ts";
import { GroupOwners, isDeletedGroup, staleGeneration } from "./group-owners.ts";

export interface GroupOffsetsOptions extends ConfirmOptions {
  readonly time: ClusterTime;
  readonly groups: GroupsView;
  readonly leaderships: ModuleLeaderships;
}

/** The times for which a claim or a reset, and a query, wait for a transaction that holds the offset. */
const HELD_MS_MAX = 2_000;
const HELD_QUERY_MS_MAX = 250;

interface Led {
  readonly replica: Replica;
  readonly writer: GroupOffsetWriter;
}

/** Commits and reads the offsets of consumer groups in the partitions that this broker leads. */
export class LocalGroupOffsets implements Omit<GroupOffsets, "parkedOffset"> {
  readonly #options: GroupOffsetsOptions;
  readonly #owners: GroupOwners;

  constructor(options: GroupOffsetsOptions) {
    this.#options = options;
    this.#owners = new GroupOwners(options.groups, options.deadlines);
  }

  async commitOffset(commit: OffsetCommit): ReturnType<GroupOffsets["commitOffset"]> {
    const { replica } = this.#options.partitions.serving(commit);
    const writer = this.#options.leaderships.of(replica, GroupOffsetWriter);
    const { group, memberId, generation } = commit;
    const info = await this.#owners.check({ ...commit, replicaSetId: replica.replicaSetId });
    checkOffset(commit, replica);
    // The offset of a transaction would otherwise undo the reset.
    if (memberId === "") await this.#untilFree(commit, replica, HELD_MS_MAX);
    const known = writer.table.get(group);
    if (commit.ifNone === true && known?.offset !== undefined && known.generation > info.begunAfter)
      return { offset: known.offset, term: replica.term };
    if (known !== undefined && known.generation > generation) throw staleGeneration(commit, known.generation);
    const isReset = commit.direction === undefined ? memberId === "" : commit.direction === "any";
    // Clients of protocols repeat their offsets every few seconds, and every new owner in the group raises the
    // generation.
    const isRepeated =
      commit.direction !== undefined && known?.offset === commit.offset && known.generation > info.begunAfter;
    if (isRepeated) return { offset: commit.offset, term: replica.term };
    const isCommitted =
      !isReset && known?.offset !== undefined && known.generation === generation && commit.offset <= known.offset;
    // W replicas already have the offset on disk. Another entry would only make the log longer.
    if (isCommitted) return { offset: known.offset, term: replica.term };
    const claim: GroupOffsetChange = { kind: "claim", group, generation, since: info.begunAfter };
    const change: GroupOffsetChange = {
      kind: isReset ? "reset" : "commit",
      group,
      generation,
      offset: commit.offset,
    };
    const { accepted, after, term } = await this.#write(
      writer,
      commit,
      known?.generation === generation ? [change] : [claim, change],
    );
    if (!accepted || after?.offset === undefined) throw staleGeneration(commit, after?.generation ?? generation);
    return { offset: after.offset, term };
  }

  async committedOffset(query: CommittedOffsetQuery): Promise<CommittedOffset> {
    const { replica } = this.#options.partitions.serving(query, query.assumedOffset === undefined);
    const led = { replica, writer: this.#options.leaderships.of(replica, GroupOffsetWriter) };
    if (query.assumedOffset !== undefined) {
      led.writer.noteAssumed(query.group, query.assumedOffset);
      return this.#answer("", led, { offset: query.assumedOffset, generation: 0, committedMs: 0 }, "acceptedMs");
    }
    if (query.owner !== undefined) return this.#answer(query.group, led, await this.#claimed(query, query.owner, led));
    await confirm(this.#options, query, replica);
    // A transaction that was committed before this call usually ends here within milliseconds. A query without an owner
    // does not fail because of a slow one.
    await this.#untilFree(query, replica, HELD_QUERY_MS_MAX)?.catch(() => {});
    const known = led.writer.table.get(query.group);
    const isDeleted = known !== undefined && isDeletedGroup(this.#options.groups, query.group, known.generation);
    return this.#answer(query.group, led, isDeleted ? undefined : known);
  }

  /**
   * Checks an offset of a transaction like a commit. Returns `since` for the claim of the group.
   *
   * @throws QuireError as `commitOffset`
   */
  async checkHold(commit: OffsetCommit, replica: Replica): Promise<number> {
    const writer = this.#options.leaderships.of(replica, GroupOffsetWriter);
    const { begunAfter } = await this.#owners.check({ ...commit, replicaSetId: replica.replicaSetId });
    checkOffset(commit, replica);
    writer.checkRoom(commit.group);
    return begunAfter;
  }

  /** Must be called when a transaction that held an offset of a group has ended. */
  offsetMoved(replica: Replica, group: string): void {
    this.#options.leaderships.ifUsed(replica, GroupOffsetWriter)?.updateRate(group);
  }

  close(): void {
    this.#owners.close();
  }

  /**
   * Makes sure that the log contains the owner's claim, so that older generations can no longer commit. Returns the
   * group's state in the partition.
   */
  async #claimed(
    query: CommittedOffsetQuery,
    { memberId, generation }: NonNullable<CommittedOffsetQuery["owner"]>,
    { replica, writer }: Led,
  ): Promise<GroupOffset> {
    const claim = { ...query, memberId, generation };
    const { begunAfter } = await this.#owners.check({ ...claim, replicaSetId: replica.replicaSetId });
    let known = writer.table.get(query.group);
    // The offset of a transaction of a deleted group, even a forgotten one, must not arrive after the claim, which
    // removes the offsets of that group.
    if (known === undefined || known.generation <= begunAfter) await this.#untilFree(query, replica, HELD_MS_MAX);
    if (known?.generation === generation) await confirm(this.#options, query, replica);
    else if (known === undefined || known.generation < generation)
      await this.#write(writer, query, [{ kind: "claim", group: query.group, generation, since: begunAfter }]);
    // A transaction of the former owner may still commit, and the new owner must begin after its records.
    await this.#untilFree(query, replica, HELD_MS_MAX);
    known = writer.table.get(query.group);
    if (known?.generation !== generation) throw staleGeneration(claim, known?.generation ?? generation);
    return known;
  }

  #untilFree(
    { topic, partition, group }: TopicPartition & { readonly group: string },
    replica: Replica,
    waitMs: number,
  ): Promise<void> | undefined {
    return untilOffsetFree(this.#options.deadlines, replica, { topic, partition, group, waitMs });
  }

  /** @param time the time of a batch from which its age counts */
  async #answer(
    group: string,
    { replica, writer }: Led,
    known: Pick<GroupOffset, "offset" | "generation" | "committedMs"> | undefined,
    time: keyof BatchTime = "timestampMs",
  ): Promise<CommittedOffset> {
    const { term } = replica;
    const end = readableOffset(replica);
    const logStartOffset = earliestOffset(replica);
    const first = Math.max(known?.offset ?? 0, logStartOffset);
    const next = offset(abortedOffsets(replica).nextGap(first));
    const oldest = next < end ? await writer.times.at(next, end) : undefined;
    return {
      offset: known?.offset,
      generation: known?.generation ?? 0,
      committedMs: known?.committedMs ?? 0,
      logStartOffset,
      readableOffset: end,
      nextOffset: oldest?.offset ?? next,
      abortedRecords: first < end ? countAbsent(replica, first, end) : 0,
      lagMs: oldest === undefined ? 0 : Math.max(0, this.#options.time.now().latestMs - oldest[time]),
      recordsPerSecond: writer.rateOf(group),
      term,
    };
  }

  #write(
    writer: GroupOffsetWriter,
    at: TopicPartition,
    changes: readonly GroupOffsetChange[],
  ): Promise<WrittenGroupOffset> {
    const { partitions, deadlines, confirmMsMax } = this.#options;
    let withdraw = (): boolean => false;
    const late = (): QuireError => notConfirmed(at, confirmMsMax, { isWithdrawn: withdraw() });
    return deadlines.within(confirmMsMax, late, (resolve, reject) => {
      try {
        withdraw = writer.write(changes, (outcome) =>
          outcome instanceof Error ? reject(partitions.explain(at, outcome)) : resolve(outcome),
        );
      } catch (refusal) {
        if (!(refusal instanceof QuireError)) throw refusal;
        reject(refusal);
      }
    });
  }
}

/** Checks that an offset can be committed: it may be below the log start offset, but not above the high watermark. */
function checkOffset(
  { topic, partition, offset: committed }: TopicPartition & { readonly offset: Offset },
  replica: Replica,
): void {
  const latest = replica.highWatermark;
  if (committed >= 0 && committed <= latest) return;
  throw new QuireError(
    "OFFSET_OUT_OF_RANGE",
    `offset ${committed} of ${topic}/${partition} cannot be committed; the last record ends at ${latest}`,
    {
      details: { topic, partition, offset: committed, earliest: earliestOffset(replica), latest, term: replica.term },
    },
  );
}

function notConfirmed(
  { topic, partition }: TopicPartition,
  ms: number,
  { isWithdrawn }: { readonly isWithdrawn: boolean },
): QuireError {
  const details = { topic, partition };
  if (isWithdrawn) {
    return new QuireError(
      "QUORUM_UNAVAILABLE",
      `too few replicas of ${topic}/${partition} answered within ${Math.round(ms)} ms; nothing was committed`,
      {
        details,
        retryAfterMs: 500,
      },
    );
  }
  return new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the commit for ${topic}/${partition} was not confirmed within ${Math.round(ms)} ms; sending it again does no harm`,
    {
      details,
    },
  );
}
