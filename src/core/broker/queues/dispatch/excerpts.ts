import { KIB } from "../../../../base/limits.ts";
import { BatchList } from "../leader/batch-list.ts";
import type { JobBatch, JobRecords } from "../leader/job-batch.ts";
import type { QueueServices } from "../queue-services.ts";
import type { GroupState } from "../state/group-state.ts";
import { Excerpt } from "./excerpt.ts";
import type { JobWaitlists } from "./job-waitlists.ts";
import { upcomingJobs } from "./upcoming-jobs.ts";

const BYTES_MAX = 128 * KIB;
/** An excerpt is chosen among at most this many offsets, which takes a few milliseconds. */
const OFFSETS_MAX = 16_384;
const LIFETIME_MS = 120_000;

/** A larger record would leave little room for others, and is not much cheaper to keep than its batch. */
export const isExcerptable = (batch: JobBatch, offset: number): boolean =>
  batch.size(batch.positionOf(offset)) <= BYTES_MAX / 2;

/**
 * Keeps the next jobs of each batch, for one group and partition. Random delays and order by key take jobs from
 * hundreds of batches in turn. If these batches exceed the cache, each job would otherwise cost a read of its whole
 * batch. Single records cannot be read from a compressed batch.
 */
export class Excerpts {
  readonly #group: GroupState;
  readonly #services: Pick<QueueServices, "cache" | "excerptCache" | "clock" | "nowMs">;
  readonly #list: BatchList<Excerpt>;

  constructor(group: GroupState, services: Pick<QueueServices, "cache" | "excerptCache" | "clock" | "nowMs">) {
    this.#group = group;
    this.#services = services;
    this.#list = new BatchList(services.excerptCache);
  }

  /**
   * Does not touch the cache, which therefore drops the oldest excerpts first. These were made when the shares were
   * larger.
   */
  find(offset: number): JobRecords | undefined {
    const excerpt = this.#list.at(offset);
    return excerpt !== undefined && excerpt.positionOf(offset) >= 0 ? excerpt : undefined;
  }

  /**
   * Notes that a job had to wait for a read. Jobs that seem to run in log order get no excerpt, which would only cost
   * time.
   */
  missed(batch: JobBatch, offset: number, waitlists: JobWaitlists): void {
    const dueMs = (this.#group.tried.get(offset) ?? batch.job(batch.positionOf(offset)))?.dueMs ?? 0;
    if (offset > batch.from && (this.#group.isOrdered || dueMs > 0 || waitlists.hasTenantLimits))
      this.add(batch, offset, waitlists);
  }

  /**
   * Makes an excerpt around the job at `offset`, unless its batch will stay cached. Returns the end of the offsets that
   * were considered.
   */
  add(batch: JobBatch, offset: number, waitlists: JobWaitlists): number {
    const { cache, excerptCache, clock, nowMs } = this.#services;
    if (!cache.isNearlyFull) return batch.to;
    const from = offset - ((offset - batch.from) % OFFSETS_MAX);
    const range = { from, to: Math.min(batch.to, from + OFFSETS_MAX) };
    const offsets: number[] = [];
    let room = Math.min(BYTES_MAX, excerptCache.shareBytes) - Excerpt.EMPTY_BYTES;
    for (const upcoming of upcomingJobs({ group: this.#group, waitlists }, batch, range, nowMs() + LIFETIME_MS)) {
      if (!isExcerptable(batch, upcoming)) continue;
      room -= Excerpt.bytesOf(batch, batch.positionOf(upcoming));
      if (room < 0) break;
      offsets.push(upcoming);
    }
    offsets.sort((a, b) => a - b);
    if (offsets.length > 0) this.#list.add(new Excerpt(batch, range, offsets, clock.monotonicMs()));
    return range.to;
  }

  /** Drops the excerpts that are old or used up. Called every second. */
  tick(): void {
    const oldMs = this.#services.clock.monotonicMs() - LIFETIME_MS;
    this.#list.retain(
      (excerpt) => excerpt.createdMs > oldMs && excerpt.hasAny((offset) => this.#group.isUnfinished(offset)),
    );
  }

  clear(): void {
    this.#list.retain(() => false);
  }
}
