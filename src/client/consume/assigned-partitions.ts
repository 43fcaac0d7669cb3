import type { QuireError } from "../../base/errors.ts";
import { pause } from "../../base/waiting.ts";
import { isRefusal } from "../access/refusal.ts";
import { closedError } from "../connection/connections.ts";
import { type ClaimParts, claimPartitions, type StartOffset } from "./claim-partitions.ts";
import type { OffsetCommitter } from "./offset-committer.ts";
import type { OwnedPartition, PartitionCommits } from "./partition-commits.ts";
import type { PartitionProcessor } from "./partition-processor.ts";

export interface AssignedPartitionsParts extends ClaimParts {
  readonly committer: OffsetCommitter;
  /**
   * Starts to read and process a claimed partition.
   *
   * @param onFailure called with an error that must end the consumer
   */
  readonly startProcessor: (
    commits: PartitionCommits,
    start: StartOffset,
    onFailure: (error: unknown) => void,
  ) => PartitionProcessor<unknown>;
  /** Called when the consumer has released or lost a partition. */
  readonly onReleased: (partition: OwnedPartition) => void;
  /** Called with an error that must end the consumer. */
  readonly onFailure: (error: unknown) => void;
  readonly reportOwned: (stream: number, version: number, partitions: readonly OwnedPartition[]) => void;
}

/** A partition that was assigned to the consumer and is not released yet. */
interface Owned extends OwnedPartition {
  readonly key: string;
  /** Undefined until processing begins. */
  processor: PartitionProcessor<unknown> | undefined;
  commits: PartitionCommits | undefined;
  /** Resolves when the partition is released. Undefined until the release begins. */
  releasing: Promise<void> | undefined;
  isReleased: boolean;
}

/**
 * The pause before a partition is claimed again in the same generation, usually after its leader has refused a claim or
 * a commit.
 */
const CLAIM_AGAIN_MS = 500;

const keyOf = ({ topic, partition }: OwnedPartition): string => `${topic}/${partition}`;

/**
 * Applies the assignments of one consumer. Claims new partitions and starts to process them. Releases revoked
 * partitions after waiting for their handler calls and commits. Other partitions continue without interruption.
 */
export class AssignedPartitions {
  readonly #parts: AssignedPartitionsParts;
  readonly #owned = new Map<string, Owned>();
  /**
   * The processors of lost partitions whose handlers are still running. If such a partition is assigned again, its new
   * processor starts after the old one has ended.
   */
  readonly #ending = new Map<string, PartitionProcessor<unknown>>();
  readonly #closed = new AbortController();
  #assignment: ReadonlyMap<string, OwnedPartition> = new Map();
  #stream = 0;
  #version = 0;
  #isReportScheduled = false;

  constructor(parts: AssignedPartitionsParts) {
    this.#parts = parts;
  }

  /** The partitions that are being claimed or processed, without those that are being released. */
  get active(): readonly Pick<Owned, "topic" | "partition" | "processor" | "commits">[] {
    return [...this.#owned.values()].filter(({ releasing }) => releasing === undefined);
  }

  assign(stream: number, version: number, partitions: readonly OwnedPartition[]): void {
    if (this.#closed.signal.aborted) return;
    this.#stream = stream;
    this.#version = version;
    this.#assignment = new Map(partitions.map((partition) => [keyOf(partition), partition]));
    for (const owned of this.#owned.values())
      if (this.#assignment.get(owned.key)?.generation !== owned.generation) this.#release(owned);
    this.#claim([...this.#assignment.values()].filter((partition) => !this.#owned.has(keyOf(partition))));
    this.#scheduleReport();
  }

  /** Gives up all partitions without further commits, for example because other members may own them now. */
  loseAll(error: QuireError): void {
    this.#assignment = new Map();
    for (const owned of this.#owned.values()) this.#lose(owned, error);
  }

  /** Returns a processor whose handler call has been running for longer than `progressTimeoutMs`. */
  findHanging(nowMs: number, progressTimeoutMs: number): PartitionProcessor<unknown> | undefined {
    const processors = [...this.#ending.values(), ...[...this.#owned.values()].map(({ processor }) => processor)];
    return processors.find((processor) => {
      const attemptSinceMs = processor?.attemptSinceMs ?? 0;
      return attemptSinceMs !== 0 && nowMs - attemptSinceMs > progressTimeoutMs;
    });
  }

  /** Gives up a partition without waiting for its handler. */
  abandon(processor: PartitionProcessor<unknown>, error: QuireError): void {
    for (const owned of this.#owned.values()) if (owned.processor === processor) this.#lose(owned, error);
  }

  /**
   * Releases all partitions. Resolves when their handlers have ended and their offsets are committed. Waits at most
   * `deliveryTimeoutMs` for the commits.
   */
  async drain(): Promise<void> {
    this.#assignment = new Map();
    for (const owned of this.#owned.values()) this.#release(owned);
    await Promise.all([...this.#owned.values()].map(({ releasing }) => releasing));
  }

  /** Gives up all partitions permanently, and aborts the signals of their handlers. Does not wait for the handlers. */
  close(error: QuireError = closedError()): void {
    this.loseAll(error);
    this.#closed.abort(error);
  }

  #claim(partitions: readonly OwnedPartition[]): void {
    if (partitions.length === 0 || this.#closed.signal.aborted) return;
    const claimed = partitions.map(({ topic, partition, generation }): Owned => {
      const key = keyOf({ topic, partition, generation });
      return {
        topic,
        partition,
        generation,
        key,
        processor: undefined,
        commits: undefined,
        releasing: undefined,
        isReleased: false,
      };
    });
    for (const owned of claimed) this.#owned.set(owned.key, owned);
    const isNeeded = (owned: Owned): boolean => owned.releasing === undefined && !owned.isReleased;
    const events = {
      onClaimed: (owned: Owned, start: StartOffset): void => {
        if (!isNeeded(owned)) return;
        const previous = this.#ending.get(owned.key);
        if (previous === undefined) this.#start(owned, start);
        else void previous.ended().then(() => isNeeded(owned) && this.#start(owned, start));
      },
      onLost: (owned: Owned, error: QuireError): void => this.#refused(owned, error),
    };
    for (const group of this.#byLeader(claimed)) {
      claimPartitions(this.#parts, group, isNeeded, events, this.#closed.signal).catch((error: unknown) =>
        this.#parts.onFailure(error),
      );
    }
  }

  /**
   * Groups partitions by leader, so that a leader that does not answer delays only the claims of its own partitions.
   */
  #byLeader(partitions: readonly Owned[]): Iterable<readonly Owned[]> {
    const { cache } = this.#parts.metadata;
    return Map.groupBy(partitions, ({ topic, partition }) => cache.leader(topic, partition)?.nodeId ?? 0).values();
  }

  #start(owned: Owned, start: StartOffset): void {
    const { committer, startProcessor, onFailure } = this.#parts;
    const { topic, partition, generation } = owned;
    const commits = committer.track({ topic, partition, generation }, start.committed, (error) =>
      this.#refused(owned, error),
    );
    owned.commits = commits;
    if (start.commitFirst >= 0) commits.markProcessed(start.commitFirst);
    owned.processor = startProcessor(commits, start, (error) => {
      if (!owned.isReleased) onFailure(error);
    });
  }

  #release(owned: Owned): void {
    owned.releasing ??= this.#finish(owned);
  }

  async #finish(owned: Owned): Promise<void> {
    await owned.processor?.stop();
    if (owned.commits?.isDirty === true && !owned.isReleased) {
      const { ports, options } = this.#parts;
      // The wait is limited, because a partition without a leader accepts no commits. The next owner continues at the
      // committed offset and may process some records again.
      await Promise.race([
        owned.commits.settled().catch(() => {}),
        pause(ports.clock, options.deliveryTimeoutMs, this.#closed.signal),
      ]);
    }
    this.#remove(owned);
  }

  /**
   * Handles a refused claim or commit. Claiming the partition again does not help a consumer that lacks the permission.
   */
  #refused(owned: Owned, error: QuireError): void {
    this.#lose(owned, error);
    if (isRefusal(error)) this.#parts.onFailure(error);
  }

  #lose(owned: Owned, error: QuireError): void {
    if (owned.isReleased) return;
    const { options, group } = this.#parts;
    const { topic, partition, generation, processor, commits } = owned;
    const details = { group, topic, partition, generation, error: error.message };
    options.logger.info(details, "lost a partition; its next owner processes the uncommitted records again");
    processor?.abort(error);
    commits?.close(error);
    if (processor !== undefined) this.#awaitEnd(owned.key, processor);
    this.#remove(owned);
  }

  #awaitEnd(key: string, processor: PartitionProcessor<unknown>): void {
    this.#ending.set(key, processor);
    void processor.ended().then(() => {
      if (this.#ending.get(key) === processor) this.#ending.delete(key);
    });
  }

  #remove(owned: Owned): void {
    if (owned.isReleased) return;
    owned.isReleased = true;
    owned.commits?.close(closedError());
    this.#owned.delete(owned.key);
    this.#parts.onReleased(owned);
    const assigned = this.#assignment.get(owned.key);
    if (assigned !== undefined && assigned.generation !== owned.generation) this.#claim([assigned]);
    else if (assigned !== undefined) this.#claimLater(owned);
    this.#scheduleReport();
  }

  /**
   * Claims a partition again after a pause, if it is still assigned in the same generation. Usually, its leader has
   * refused a claim or a commit. Either the leader or the group coordinator then has outdated information.
   */
  #claimLater({ key, generation }: Owned): void {
    this.#parts.ports.clock.after(CLAIM_AGAIN_MS, () => {
      const assigned = this.#assignment.get(key);
      if (assigned?.generation === generation && !this.#owned.has(key)) this.#claim([assigned]);
      this.#scheduleReport();
    });
  }

  /** Schedules one report for all changes in the event loop's current turn. */
  #scheduleReport(): void {
    if (this.#isReportScheduled) return;
    this.#isReportScheduled = true;
    this.#parts.ports.clock.soon(() => {
      this.#isReportScheduled = false;
      if (this.#closed.signal.aborted) return;
      const partitions = [...this.#owned.values()].map(({ topic, partition, generation }) => ({
        topic,
        partition,
        generation,
      }));
      this.#parts.reportOwned(this.#stream, this.#version, partitions);
    });
  }
}
