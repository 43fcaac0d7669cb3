import { InvariantError } from "../../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { offsetsIn } from "./places.ts";

/** A round takes no further record once it replaces this many jobs. */
const JOBS_PER_ROUND = 2_000;
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 250;

/**
 * Tells the ancestors which of their jobs the committed records of this partition replace, until they have applied it.
 * The replicated state lists what is owed, so the next leader continues.
 */
export class ReplacementReporter {
  readonly #partition: LedQueuePartition;
  /** By ancestor, the jobs that were reported in this term. An answer that is still on its way may name them. */
  readonly #reported = new Map<number, OffsetSet>();
  /** Each is called after a round, and at the end of the term. */
  readonly #waiters = new Set<() => void>();
  #isRunning = false;

  constructor(partition: LedQueuePartition) {
    this.#partition = partition;
  }

  /** May be called while an entry is applied. */
  wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#partition.services.clock.soon(() => void this.#run(RETRY_MS_MIN));
  }

  /** Whether an applied and committed record replaces this job of an ancestor, as far as this leader has seen. */
  hasReplaced(ancestor: number, offset: number): boolean {
    if (this.#reported.get(ancestor)?.has(offset) === true) return true;
    return this.#partition.state.idEffects.owed.values().some((places) => offsetsIn(places, ancestor).includes(offset));
  }

  /** Resolves when the records before `end` owe nothing. @throws QuireError WRITE_OUTCOME_UNKNOWN */
  async untilReported(end: number, timeoutMs: number): Promise<void> {
    const { state, services, topic, partition } = this.#partition;
    const unknown = (): QuireError =>
      new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `the records are in ${topic}/${partition}, but an older partition has not confirmed that their earlier jobs ` +
          "are replaced; that follows when it has a leader",
        { details: { topic, partition, timeoutMs } },
      );
    let check = (): void => {};
    try {
      await services.deadlines.within<void>(timeoutMs, unknown, (resolve, reject) => {
        check = () => {
          if (state.idEffects.firstOwed >= end) resolve();
          else if (!this.#partition.isLed) reject(unknown());
        };
        this.#waiters.add(check);
        check();
      });
    } finally {
      this.#waiters.delete(check);
    }
  }

  close(): void {
    for (const check of this.#waiters) check();
  }

  async #run(retryMs: number): Promise<void> {
    const { state, services, topic, partition } = this.#partition;
    try {
      while (this.#partition.isLed && state.idEffects.owed.size > 0) {
        await this.#reportSome();
        for (const check of this.#waiters) check();
      }
      this.#isRunning = false;
    } catch (thrown) {
      if (thrown instanceof InvariantError) throw thrown;
      const why = toQuireError(thrown).message;
      services.logger.debug({ topic, partition, why }, "replacements did not reach an ancestor");
      if (this.#partition.isLed)
        services.clock.after(retryMs, () => void this.#run(Math.min(2 * retryMs, RETRY_MS_MAX)));
    }
  }

  async #reportSome(): Promise<void> {
    const { state, services, writer, replica, topic } = this.#partition;
    const info = services.view.partitionOf(replica.replicaSetId)?.topic;
    if (info === undefined) throw new QuireError("NOT_READY", "the topic is not in the metadata");
    const records: number[] = [];
    const places: number[] = [];
    for (const [offset, replaced] of state.idEffects.owed) {
      records.push(offset);
      if (places.push(...replaced) >= 2 * JOBS_PER_ROUND) break;
    }
    for (const { partition, fence } of ancestorsOf(info, this.#partition.partition)) {
      // Beyond a fence that was lowered, the offsets belong to other records.
      const offsets = offsetsIn(places, partition).filter((offset) => offset < (fence ?? Number.POSITIVE_INFINITY));
      if (offsets.length === 0) continue;
      if (fence === null) throw new QuireError("NOT_READY", `the fence of partition ${partition} is not recorded yet`);
      await services.queueCluster().askRelative({ kind: "replace", topic, topicId: info.topicId, partition, offsets });
      const reported = this.#reported.getOrInsertComputed(partition, () => new OffsetSet());
      for (const offset of offsets) reported.add(offset);
    }
    await writer.write({ kind: "replaced-inherited", offsets: records });
  }
}
