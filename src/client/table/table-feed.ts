import { onAbort } from "../../base/on-abort.ts";
import { ancestorsOf, descendantsOf, type GrownTopic, type Relative } from "../../base/topics/growth.ts";
import { BodyDecompressor } from "../compression/body-decompressor.ts";
import type { FetchedBatch } from "../read/partition-subscription.ts";
import { type ReadPlan, ReadSession } from "../read/read-session.ts";
import type { ReaderParts } from "../read/reader.ts";
import { ReceivedBatch, type ReceivedRecord } from "../read/received-record.ts";
import { earliest } from "../read/topic-position.ts";
import { schemaOf } from "../schema/topic-schema.ts";
import { applyRecord, checkRecords, type RecordTarget } from "./apply-record.ts";
import { type Moment, PartitionProgress } from "./partition-progress.ts";

/** Reads all partitions of a topic into the rows of a table, until `stop` is aborted. @internal */
export class TableFeed<Value> {
  /** Indexed by partition number. */
  readonly partitions: PartitionProgress[] = [];
  /** The number of calls to `readAgain`. */
  restarts = 0;
  readonly #parts: ReaderParts<Value>;
  readonly #target: RecordTarget<Value>;
  readonly #stop: AbortSignal;
  readonly #session: ReadSession;
  readonly #decompressor: BodyDecompressor;
  /** Keyed by the partition on which their conditions depend. */
  readonly #waiters = new Map<number | "any", Set<() => void>>();
  #growths: GrownTopic["growths"];
  #wake: () => void = () => {};

  constructor(parts: ReaderParts<Value>, target: RecordTarget<Value>, stop: AbortSignal) {
    this.#parts = parts;
    this.#target = target;
    this.#stop = stop;
    this.#decompressor = new BodyDecompressor(parts.topic);
    const plan: ReadPlan = {
      topic: parts.topic,
      startPositions: new Map(),
      endOffsets: new Map(),
      includesNewPartitions: false,
      keepsKeyOrder: true,
      outOfRange: "earliest",
      uncommitted: false,
      needsLeader: (partition) => this.partitions[partition]?.isPassConfirmed !== true,
      // The deleted records may have contained tombstones.
      onSkip: (partition) => this.#skipped(partition),
      onStart: (partition, offset) => {
        this.partitions[partition]?.started(offset, this.now());
        this.progressed(partition);
      },
    };
    this.#session = new ReadSession(plan, parts, () => this.#wake());
    onAbort(stop, () => this.#session.close());
  }

  now(): Moment {
    const { clock } = this.#parts.ports;
    return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
  }

  /** Begins to read the partitions below `count` that are new. */
  include(count: number): void {
    for (let partition = this.partitions.length; partition < count; partition++) {
      const ancestors = this.ancestorsOf(partition).map((each) => this.partitions[each.partition] as PartitionProgress);
      this.partitions.push(new PartitionProgress(this.now(), ancestors));
      this.#session.add(partition, earliest);
    }
  }

  ancestorsOf(partition: number): readonly Relative[] {
    return ancestorsOf(this.#grown(), partition);
  }

  /**
   * Returns the partitions that share keys with one, including itself. They are read again together: a tombstone that
   * was missed in a child leaves a row of its ancestor, and a pass over an ancestor may bring back superseded rows.
   */
  familyOf(partition: number): number[] {
    const root = this.ancestorsOf(partition).at(-1)?.partition ?? partition;
    const descendants = descendantsOf(this.#grown(), root).map((descendant) => descendant.partition);
    return [root, ...descendants].filter((member) => member < this.partitions.length);
  }

  /** Returns the number of fences that the table has reached. */
  fencesReached(): number {
    const isReached = (fence: number | null, parent: number): boolean =>
      fence !== null && this.partitions[parent]?.hasReached(fence) === true;
    return (this.#grown().growths ?? []).reduce((sum, { fences }) => sum + fences.filter(isReached).length, 0);
  }

  readAgain(partition: number, keepsOffsets: boolean): void {
    this.restarts += 1;
    this.partitions[partition]?.beginPass(this.now(), keepsOffsets);
    this.#session.add(partition, earliest);
  }

  /**
   * Resolves when `condition` is true, which is tested after each progress of `partition`. Rejects with the signal's
   * reason.
   */
  until(condition: () => boolean, signal: AbortSignal, partition: number | "any" = "any"): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      if (condition()) return resolve();
      const waiters = this.#waiters.getOrInsertComputed(partition, () => new Set());
      const waiter = (): void => {
        if (!signal.aborted && !condition()) return;
        waiters.delete(waiter);
        stopListening();
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      const stopListening = onAbort(signal, waiter);
      waiters.add(waiter);
    });
  }

  /** Resolves after `stop`. @throws an error that must end the table */
  async run(): Promise<void> {
    const session = this.#session;
    while (!this.#stop.aborted) {
      // Comes before the waiting batches, because a backlog of other partitions could delay it forever.
      if (session.failure !== undefined) throw session.failure;
      const fetched = session.shift();
      if (fetched !== undefined) {
        await this.#apply(fetched);
        session.release(fetched);
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }

  /** The cache can forget a topic for a moment. */
  #grown(): Pick<GrownTopic, "growths"> {
    this.#growths = this.#parts.metadata.cache.topic(this.#parts.topic)?.growths ?? this.#growths;
    return { growths: this.#growths };
  }

  #skipped(partition: number): void {
    for (const member of this.familyOf(partition)) this.readAgain(member, member !== partition);
  }

  async #apply(fetched: FetchedBatch): Promise<void> {
    const { topic, serializer } = this.#parts;
    const progress = this.partitions[fetched.partition] as PartitionProgress;
    const { pass } = progress;
    const body = await this.#decompressor.body(fetched, this.#session.first);
    let records: Iterable<ReceivedRecord<Value>> = new ReceivedBatch(
      { topic, ...fetched },
      fetched.batch,
      body,
      serializer,
    );
    const schema = schemaOf(serializer);
    if (schema !== undefined && progress.pass === pass) {
      const decoded = [...records];
      await checkRecords(schema, this.#target, decoded, progress);
      records = decoded;
    }
    if (progress.pass !== pass) return;
    const ancestors = this.ancestorsOf(fetched.partition);
    for (const record of records) {
      // A listener may have closed the table.
      if (this.#stop.aborted) return;
      applyRecord(this.#target, record, progress, ancestors);
    }
    progress.advance(fetched, this.now());
    this.progressed(fetched.partition);
  }

  /** Tests the conditions of `until` again: those for any partition, and those for the given one. */
  progressed(partition?: number): void {
    for (const waiter of this.#waiters.get("any") ?? []) waiter();
    if (partition !== undefined) for (const waiter of this.#waiters.get(partition) ?? []) waiter();
  }
}
