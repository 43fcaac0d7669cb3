import { QuireError } from "../../../../base/errors.js";
import { IdMode } from "../../../../base/queues/job-options.js";
import type { TransactionId } from "../../../../base/transaction-id.js";
import type { IndexedJob } from "../../formats/job-index.js";
import type { LedQueuePartition } from "../leader/led-partition.js";
import type { GroupState } from "../state/group-state.js";
import type { KnownJobId } from "../state/job-ids.js";
import { NAMESAKES_MAX, namesakesOf, uncommittedOwner } from "./current-job.js";

/** A transaction that has been open for this time may be part of a deadlock. */
const DEADLOCK_MS = 20;
const RIVALS_MAX = 16;

/** The dispatchers of a partition, by the id of their group. */
export type IdGroups = ReadonlyMap<
  number,
  {
    readonly filter: {
      readonly isActive: boolean;
      hasPassed(offset: number): boolean;
      isSkipping(offset: number): boolean;
    };
    readonly leases: { readonly granting: { has(offset: number): boolean } };
  }
>;

/** An earlier record with the id of a new one. */
interface Namesake extends Pick<IndexedJob, "expiresMs" | "skippedBy"> {
  readonly offset: number;
}

/** A record with an id that is no duplicate, and is not applied yet. */
export interface PlacedId extends Namesake, KnownJobId {
  readonly jobId: string;
  readonly position: number;
  /** Only a guess until the batch has its place in the log. */
  offset: number;
  /** Whether the batch waits for others, to share an entry with them. */
  isWaiting: boolean;
  readonly owner: TransactionId | undefined;
  readonly replaces: readonly number[] | undefined;
  /** The record before it, if that was not applied either. */
  previous: PlacedId | undefined;
  isApplied: boolean;
}

type PlacedIds = Pick<ReadonlyMap<string, PlacedId>, "get">;

/**
 * `originalOffset` is set if no group runs the record. If `original` is set too, the offset may still change with it.
 */
export type IdVerdict = Pick<IndexedJob, "replaces" | "skippedBy" | "rivals"> & {
  readonly originalOffset?: number | undefined;
  readonly original?: PlacedId | undefined;
};

const NEW: IdVerdict = {};
const unlessEmpty = (values: readonly number[]): readonly number[] | undefined =>
  values.length > 0 ? values : undefined;

/** Decides what the job ids of one new batch do. Changes nothing, because the batch may still be refused. */
export class BatchIds {
  readonly added: PlacedId[] = [];
  /** The offsets of the jobs that the batch recalls. */
  readonly recalled: number[] = [];
  readonly #partition: LedQueuePartition;
  readonly #groups: IdGroups;
  readonly #placedIds: PlacedIds;
  readonly #owner: TransactionId | undefined;
  readonly #nowMs: number;
  readonly #newest = new Map<string, PlacedId>();
  #applied: Map<string, Namesake[]> | undefined;
  /** By group, the jobs whose success is not applied yet. */
  #succeeded: Map<number, Set<number>> | undefined;

  constructor(partition: LedQueuePartition, groups: IdGroups, placedIds: PlacedIds, owner: TransactionId | undefined) {
    this.#partition = partition;
    this.#groups = groups;
    this.#placedIds = placedIds;
    this.#owner = owner;
    this.#nowMs = partition.services.nowMs();
  }

  /** @throws QuireError NOT_READY or TRANSACTION_ABORTED if another open transaction has the id */
  judge({ jobId, position, idMode, uniqueUntilMs, expiresMs }: IndexedJob): IdVerdict {
    const { state, replica } = this.#partition;
    const previous = this.#newest.get(jobId) ?? this.#placedIds.get(jobId);
    const newest = previous ?? state.jobIds.find(jobId);
    let verdict = NEW;
    if (newest !== undefined) {
      this.#checkOwner(
        jobId,
        previous === undefined ? uncommittedOwner(this.#partition, newest.offset) : previous.owner,
      );
      if (idMode === IdMode.unique) verdict = this.#judgeUnique(this.#namesakes(jobId, previous));
      else if (idMode === IdMode.replace)
        verdict = { replaces: unlessEmpty(this.#namesakes(jobId, previous).map(({ offset }) => offset)) };
      else if (newest.uniqueUntilMs > this.#nowMs) verdict = { originalOffset: newest.offset, original: previous };
    }
    if (verdict.originalOffset !== undefined) return verdict;
    const { replaces, skippedBy } = verdict;
    const offset = replica.log.endOffset + position;
    const placed = {
      jobId,
      position,
      offset,
      isWaiting: false,
      uniqueUntilMs,
      expiresMs,
      replaces,
      skippedBy,
      owner: this.#owner,
      previous,
      isApplied: false,
    };
    this.#newest.set(jobId, placed);
    this.added.push(placed);
    return verdict;
  }

  /**
   * Returns the job as it is stored: a replacement that groups skip like a duplicate.
   *
   * @throws QuireError INVALID_FIELD, and the errors of `judge`
   */
  recall(job: IndexedJob): IndexedJob {
    const { jobId } = job;
    const { state, topic, partition } = this.#partition;
    const refusal = (why: string): QuireError =>
      new QuireError(
        "INVALID_FIELD",
        `the job ${JSON.stringify(jobId)} of ${topic}/${partition} cannot be recalled, because ${why}`,
        {
          details: { field: "job_id" },
        },
      );
    if (this.#isOverdue(job))
      throw refusal(`the time for its recall ended at ${new Date(job.expiresMs).toISOString()}`);
    const placed = this.#newest.get(jobId) ?? this.#placedIds.get(jobId);
    const offset = (placed ?? state.jobIds.find(jobId))?.offset;
    if (offset === undefined) throw refusal("the partition does not know it");
    this.#checkOwner(jobId, placed === undefined ? uncommittedOwner(this.#partition, offset) : placed.owner);
    for (const [id, { leased }] of state.groups)
      if (leased.has(offset) || this.#groups.get(id)?.leases.granting.has(offset)) throw refusal("a worker has it");
    this.recalled.push(offset);
    return { ...job, dueMs: 0, expiresMs: 0, isDuplicate: true, idMode: IdMode.replace, replaces: [offset] };
  }

  /** In every cycle of waiting transactions, one waits for a lower producer id. That one gives up. */
  #checkOwner(jobId: string, other: (TransactionId & { readonly sinceMs?: number }) | undefined): void {
    const own = this.#owner;
    if (other === undefined || (other.producerId === own?.producerId && other.epoch === own.epoch)) return;
    const { topic, partition } = this.#partition;
    const problem = `another open transaction has the job id ${JSON.stringify(jobId)} in ${topic}/${partition}`;
    if (
      own !== undefined &&
      own.producerId > other.producerId &&
      this.#nowMs - (other.sinceMs ?? this.#nowMs) >= DEADLOCK_MS
    ) {
      throw new QuireError(
        "TRANSACTION_ABORTED",
        `${problem}, and may be waiting for this one; abort this transaction, and repeat it`,
      );
    }
    throw new QuireError("NOT_READY", `${problem}; try again in a moment`, {
      details: { topic, partition },
      retryAfterMs: 10,
    });
  }

  /** Returns the records with the id that some group may still run, and that nothing replaces yet. Newest first. */
  #namesakes(jobId: string, newest: PlacedId | undefined): Namesake[] {
    const placed: Namesake[] = [];
    for (let each = newest; each !== undefined && !each.isApplied; each = each.previous) {
      if (placed.push(each) >= NAMESAKES_MAX || each.replaces !== undefined) return placed;
    }
    this.#applied ??= new Map();
    const applied = this.#applied.get(jobId) ?? this.#appliedNamesakes(jobId);
    this.#applied.set(jobId, applied);
    return placed.concat(applied);
  }

  #appliedNamesakes(jobId: string): Namesake[] {
    const { state, replica } = this.#partition;
    const { idEffects, marks } = state;
    const isAwaited = state.keepsJobId(this.#nowMs, replica.logStartOffset);
    return namesakesOf(this.#partition, jobId).flatMap((offset) => {
      if (!isAwaited(offset, 0) || idEffects.replaced.has(offset) || idEffects.isDoomed(offset)) return [];
      const namesake = { offset, expiresMs: 0, skippedBy: idEffects.deferredAt(offset)?.skippedBy };
      if (marks.offsets.has(offset))
        marks.forEach(offset, offset + 1, ({ expiresMs }) => Object.assign(namesake, { expiresMs }));
      return namesake;
    });
  }

  #judgeUnique(namesakes: readonly Namesake[]): IdVerdict {
    const { groups } = this.#partition.state;
    if (groups.size === 0) return { originalOffset: namesakes.find((each) => !this.#isOverdue(each))?.offset };
    const skippedBy: number[] = [];
    const rivals = new Set<number>();
    let originalOffset = 0;
    for (const [id, group] of groups) {
      const filter = this.#groups.get(id)?.filter;
      const hasFilter = filter?.isActive ?? this.#hasFilter(id, group);
      const offsets = namesakes
        .filter((each) => this.#holdsId(id, group, each) && !filter?.isSkipping(each.offset))
        .map(({ offset }) => offset);
      const holder = offsets.find((offset) => !hasFilter || !group.isUntouched(offset) || filter?.hasPassed(offset));
      if (holder === undefined) for (const offset of offsets.slice(-RIVALS_MAX)) rivals.add(offset);
      else {
        skippedBy.push(id);
        originalOffset = Math.max(originalOffset, holder);
      }
    }
    return skippedBy.length === groups.size
      ? { originalOffset }
      : { skippedBy: unlessEmpty(skippedBy), rivals: unlessEmpty([...rivals]) };
  }

  /** For a group without a dispatcher, which the metadata of this broker may lack. */
  #hasFilter(id: number, { filterVersion }: GroupState): boolean {
    const { services, topic } = this.#partition;
    const infos = services.queues().groupsOf(topic);
    return filterVersion > 0 || infos.some((info) => info.id === id && info.settings.filter !== undefined);
  }

  /**
   * A job whose end is certain frees its id at once. Otherwise, a new job would be skipped for one that never runs
   * again.
   */
  #holdsId(id: number, group: GroupState, namesake: Namesake): boolean {
    const { offset, skippedBy } = namesake;
    const history = group.tried.get(offset);
    if (
      !group.isUnfinished(offset) ||
      skippedBy?.includes(id) ||
      history?.isCancelled ||
      history?.deadReason !== undefined
    )
      return false;
    if (group.leased.has(offset) || this.#groups.get(id)?.leases.granting.has(offset))
      return !this.#succeededIn(id).has(offset);
    return history?.mayExpire === false || !this.#isOverdue(namesake);
  }

  #isOverdue({ expiresMs }: Pick<Namesake, "expiresMs">): boolean {
    return expiresMs !== 0 && expiresMs <= this.#nowMs;
  }

  #succeededIn(id: number): Set<number> {
    this.#succeeded ??= new Map();
    let offsets = this.#succeeded.get(id);
    if (offsets === undefined) {
      const steps = this.#partition.writer.unapplied;
      offsets = new Set(
        steps.flatMap((step) =>
          step.kind === "settle" && step.group === id && step.ending === "done" ? (step.offsets ?? []) : [],
        ),
      );
      this.#succeeded.set(id, offsets);
    }
    return offsets;
  }
}
