import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { batchEnd, type Range } from "../../base/records/copied-batch.ts";
import { formatCount } from "../../base/text/format.ts";
import { partitionTitle } from "../../base/topics/display-name.ts";
import type {
  BackupCalls,
  BackupPartition,
  CapturedPartition,
  ExportedPage,
} from "../../client/backup/backup-calls.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { Store } from "../../core/object-store/store.ts";
import { forgetAncestors } from "./across-fences.ts";
import { ChunkWriter } from "./chunk-writer.ts";
import { type Chain, type Chains, type Chunk, chainName, chunkKey, type PartitionBackup } from "./manifest.ts";
import type { UnfinishedJobs } from "./unfinished-jobs.ts";
import { mayLackTombstone, usableChain } from "./usable-chain.ts";

/** What all partitions of a backup share. */
export interface CopyRun {
  readonly calls: Pick<BackupCalls, "export">;
  readonly store: Store;
  readonly clock: Clock;
  /** Updated after every chunk, so that it always says where a backup can continue. */
  readonly chains: Chains;
  /**
   * The carried records before `to` that this run has copied, by `chainName`. A later capture needs no others there,
   * because jobs only get finished.
   */
  readonly carried: Map<string, { readonly chunks: readonly Chunk[]; readonly to: number }>;
  /** The sizes of the chunks in the store, by their keys. */
  readonly sizes: Map<string, number>;
  readonly chunkBytes: number;
  readonly signal: AbortSignal;
  readonly warnings: Set<string>;
  /** Called with the number of offsets that are copied or need no copy, and with the bytes written for them. */
  advance(offsets: number, bytes: number): void;
}

type Captured = CapturedPartition & { readonly unfinished: UnfinishedJobs };

/** Copies one partition up to the end that the capture has found. */
export class PartitionCopy {
  /**
   * Set if this copy does not fit its capture any more. The next copy needs a new capture, and continues with the
   * chunks of this one.
   */
  outdatedBy: "compaction" | undefined;
  /**
   * Whether a job that the capture has as unfinished had no record any more. A new capture has that job as finished,
   * with its output.
   */
  lacksJobs = false;
  /** The first offset that was read after compaction had reached it. */
  firstCompactedRead = Number.POSITIVE_INFINITY;
  /** The first offset of an open transaction, or else the end. */
  readonly settledOffset: number;
  readonly #run: CopyRun;
  readonly #topic: TopicDescription;
  readonly #place: BackupPartition;
  readonly #captured: Captured;
  readonly #capturedMs: number;
  readonly #name: string;
  #startOffset: number;

  constructor(run: CopyRun, topic: TopicDescription, partition: number, captured: Captured, capturedMs: number) {
    this.#run = run;
    this.#topic = topic;
    this.#place = { topic: topic.name, topicId: topic.topicId, partition };
    this.#captured = captured;
    this.#capturedMs = capturedMs;
    this.#name = chainName(topic.topicId, partition);
    this.settledOffset = captured.open[0]?.from ?? captured.endOffset;
    this.#startOffset = captured.startOffset;
  }

  get name(): string {
    return partitionTitle({ ...this.#place, display: this.#topic.display });
  }

  /**
   * Copies the records that only queue groups keep. They disappear when their jobs are finished, so this comes first.
   */
  copyCarried(): Promise<void> {
    return this.#extendCarried(this.#captured.hasCarriedRecords);
  }

  async copyLog(): Promise<PartitionBackup> {
    const { endOffset, open, groups } = this.#captured;
    let chain = await this.#earlierChain();
    this.#run.advance(chain.to - this.#startOffset, 0);
    for (;;) {
      try {
        chain = await this.#extend(chain);
        const tail = await this.#copy({ from: Math.max(this.settledOffset, this.#startOffset), to: endOffset }, {});
        const carried = this.#run.carried.get(this.#name)?.chunks ?? [];
        return { startOffset: this.#startOffset, endOffset, carried, chain, tail, open, groups };
      } catch (thrown) {
        if (!(thrown instanceof TombstoneMissed)) await this.#expired(thrown);
        chain = this.#newChain();
      }
    }
  }

  async #extendCarried(mayHaveRecords: boolean): Promise<void> {
    const { chunks, to: from } = this.#run.carried.get(this.#name) ?? { chunks: [], to: 0 };
    const range = { from, to: Math.max(from, this.#startOffset) };
    if (!mayHaveRecords) this.lacksJobs ||= this.#captured.unfinished.hasAnyIn(range);
    const added = mayHaveRecords ? await this.#copy(range, { carried: true }) : [];
    this.#run.carried.set(this.#name, { chunks: [...chunks, ...added], to: range.to });
  }

  #newChain(): Chain {
    const { version } = this.#topic;
    return {
      chunks: [],
      to: this.#startOffset,
      sinceMs: this.#run.clock.wallMs(),
      version,
      compactedOffset: 0,
      fullBytes: 0,
      withHidden: true,
    };
  }

  async #earlierChain(): Promise<Chain> {
    const { chains, sizes, warnings } = this.#run;
    const earlier = chains.get(this.#name);
    const startOffset = this.#startOffset;
    if (earlier !== undefined && earlier.to < startOffset)
      warnings.add(this.#lost(earlier.to, startOffset, "since the last backup"));
    if (this.#captured.hasHiddenJobs && earlier?.withHidden !== true) return this.#newChain();
    const isStored = (chunk: Chunk): boolean => sizes.get(chunkKey(this.#name, chunk)) === chunk.bytes;
    const chain = usableChain(earlier, {
      topic: this.#topic,
      startOffset,
      settledOffset: this.settledOffset,
      isStored,
    });
    return chain !== undefined && (await this.#hasSameHistory(chain)) ? chain : this.#newChain();
  }

  /** After a cluster was recovered from the loss of a quorum, an offset can belong to another record than before. */
  async #hasSameHistory({ chunks }: Chain): Promise<boolean> {
    const last = chunks.at(-1)?.last;
    if (last === undefined || last.offset < this.#startOffset) return true;
    const range = { offset: last.offset, endOffset: last.offset + 1, withHidden: true };
    const page = await this.#run.calls.export(this.#place, range).catch((thrown: unknown) => {
      if (!isOutOfRange(thrown)) throw thrown;
    });
    if (page === undefined || page.compactedOffset > last.offset) return true;
    return page.batches[0]?.term === last.term && page.batches[0].acceptedMs === last.acceptedMs;
  }

  async #extend(earlier: Chain): Promise<Chain> {
    let chain = earlier;
    let isBegun = chain.chunks.length > 0;
    const onPage = ({ compactedOffset }: ExportedPage, offset: number): void => {
      if (!isBegun) chain = { ...chain, compactedOffset };
      if (!isBegun && compactedOffset > 0) forgetAncestors(this.#run.chains, this.#topic, this.#place.partition);
      isBegun = true;
      if (!mayLackTombstone(chain, this.#topic, { offset, compactedOffset, nowMs: this.#run.clock.wallMs() })) return;
      this.#run.chains.delete(this.#name);
      if (earlier.chunks.length > 0) throw new TombstoneMissed();
      const remedy = "raise tombstoneRetentionMs of the topic above the time that a backup takes";
      throw new QuireError(
        "NOT_READY",
        `compaction may have removed tombstones of ${this.name} while the backup read it; ${remedy}`,
      );
    };
    const onChunk = (chunk: Chunk): void => {
      chain = { ...chain, chunks: [...chain.chunks, chunk], to: chunk.to };
      this.#run.chains.set(this.#name, chain);
    };
    await this.#copy({ from: chain.to, to: this.settledOffset }, { onPage, onChunk });
    const fullBytes = chain.fullBytes || sumOf(chain.chunks, ({ bytes }) => bytes);
    chain = {
      ...chain,
      to: Math.max(chain.to, this.settledOffset),
      sinceMs: this.#capturedMs,
      version: this.#topic.version,
      fullBytes,
    };
    this.#run.chains.set(this.#name, chain);
    return chain;
  }

  async #copy(
    { from, to }: Range,
    {
      carried = false,
      onPage,
      onChunk,
    }: { carried?: boolean; onPage?: (page: ExportedPage, offset: number) => void; onChunk?: (chunk: Chunk) => void },
  ): Promise<Chunk[]> {
    const run = this.#run;
    const writer = new ChunkWriter(run.store, this.#name, from);
    const chunks: Chunk[] = [];
    for (let offset = from; offset < to;) {
      run.signal.throwIfAborted();
      const page = await run.calls.export(this.#place, {
        offset,
        endOffset: to,
        carried,
        withHidden: true,
      });
      onPage?.(page, offset);
      // A record after the capture may have replaced one before it, whose key would be missing.
      if (page.replacingOffset > this.settledOffset) this.outdatedBy = "compaction";
      if (offset < page.compactedOffset) this.firstCompactedRead = Math.min(this.firstCompactedRead, offset);
      if (carried || offset < page.compactedOffset)
        this.lacksJobs ||= gapsOf(page, offset).some((gap) => this.#captured.unfinished.hasAnyIn(gap));
      writer.add(page.batches);
      run.advance(carried ? 0 : page.nextOffset - offset, 0);
      offset = page.nextOffset;
      for (const chunk of writer.bytes >= run.chunkBytes || offset >= to ? await writer.flush(offset) : []) {
        chunks.push(chunk);
        run.sizes.set(chunkKey(this.#name, chunk), chunk.bytes);
        onChunk?.(chunk);
        run.advance(0, chunk.bytes);
      }
    }
    return chunks;
  }

  /** Continues at the new start of the log if retention has overtaken the copy. Throws any other error. */
  async #expired(thrown: unknown): Promise<void> {
    const earliest = isOutOfRange(thrown) ? Math.min(Number(thrown.details["earliest"]), this.#captured.endOffset) : 0;
    if (!isOutOfRange(thrown) || !(earliest > this.#startOffset)) throw thrown;
    this.#run.warnings.add(this.#lost(Number(thrown.details["offset"]), earliest, "during this backup"));
    this.#startOffset = earliest;
    await this.#extendCarried(true);
  }

  #lost(from: number, to: number, when: string): string {
    return (
      `offsets ${formatCount(from)} to ${formatCount(to - 1)} of ${this.name} were deleted ${when}, ` +
      "before they were copied"
    );
  }
}

/** Returns the ranges before, between and after the batches of a page that begins at `offset`. They may be empty. */
function gapsOf({ batches, nextOffset }: ExportedPage, offset: number): Range[] {
  const starts = [offset, ...batches.map(({ batch }) => batchEnd(batch))];
  return starts.map((from, at) => ({ from, to: batches[at]?.batch.baseOffset ?? nextOffset }));
}

class TombstoneMissed extends Error {}

const isOutOfRange = (thrown: unknown): thrown is QuireError =>
  thrown instanceof QuireError && thrown.reason === "OFFSET_OUT_OF_RANGE";
