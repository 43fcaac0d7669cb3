import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { offset } from "../../../../base/ids.ts";
import { isStoreFailure, StoreFull } from "../../../../base/store-failures.ts";
import { compactionOf } from "../../../../base/topics/cleanup.ts";
import type { TopicInfo } from "../../../cluster/view.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import type { ModuleState } from "../../partition/partition-module.ts";
import { QueueState } from "../../queues/state/queue-state.ts";
import { readableOffset } from "../../readable-range.ts";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";
import { decodeManifest, encodeManifest, type Manifest } from "../objects/manifest.ts";
import { keyOf } from "../objects/object-names.ts";
import { captureWithdrawn } from "../objects/withdrawn-jobs.ts";
import { isNeeded, type Needs, needsOf } from "../state/needs.ts";
import { type StoredPart, spanOf } from "../state/stored-part.ts";
import type { Published } from "../state/tier-state.ts";
import { tierLimits } from "../tiers-port.ts";
import { Garbage } from "./garbage.ts";
import { readObject } from "./read-object.ts";
import type { TermWriter } from "./term-writer.ts";
import { objectBytesOf, type UploadLag } from "./upload-lag.ts";

/** A round drops about this many parts, so that uploads go on while a long history expires. */
const DROPS_PER_ROUND = 64;

type Shown = Pick<Manifest, "end" | "chunks" | "withdrawn"> & Pick<Published, "cancellations">;

/** The state of the partition that a round brings into the store. */
interface Capture extends Shown {
  readonly needs: Needs;
  readonly firstChunk: number;
  readonly hasUploads: boolean;
}

const sectionOf = (state: ModuleState | undefined): string | undefined =>
  state?.isEmpty === false ? state.encode().toString("base64") : undefined;

/** Runs the rounds of one leader: upload, drop from the state, publish. README.md explains the order. */
export class Uploads {
  readonly garbage = new Garbage();
  readonly #orphaned: () => void;
  readonly #writer: TermWriter;
  readonly #lag: UploadLag;
  #capture: Capture | undefined;
  #hasMoreToDrop = false;
  /** Whether `garbage` has got the objects that earlier leaders have dropped. */
  #hasInherited = false;

  /** @param orphaned called when objects are left to the search for orphans */
  constructor(writer: TermWriter, lag: UploadLag, orphaned: () => void) {
    this.#orphaned = orphaned;
    this.#writer = writer;
    this.#lag = lag;
  }

  get isUnfinished(): boolean {
    const { version, published } = this.#writer.state;
    return (
      this.#capture !== undefined || (this.#hasMoreToDrop && this.garbage.hasRoom) || published?.version !== version
    );
  }

  /** Whether the newest manifest, if there is any, names exactly the parts of the state. */
  get isPublished(): boolean {
    const { version, published } = this.#writer.state;
    return (published?.version ?? 0) === version;
  }

  /**
   * Begins or continues a round. Returns early while one of its transactions is open. `uploaded` is called after each
   * object.
   */
  async run(topic: () => TopicInfo, partition: number, uploaded: () => void): Promise<void> {
    const { replica } = this.#writer;
    this.#capture ??= this.#captureNow(topic());
    const capture = this.#capture;
    try {
      if (!(await this.#upload(capture, topic, uploaded))) return;
    } catch (thrown) {
      // The failure of the upload is the one to report.
      if (isStoreFailure(thrown))
        await this.#shrink(capture, topic(), partition).catch(
          (also: unknown) => isStoreFailure(also) || Promise.reject(also),
        );
      throw thrown;
    }
    this.#lag.roundEnded();
    this.#capture = undefined;
    const needs = { offset: Math.max(capture.needs.offset, replica.logStartOffset), index: capture.needs.index };
    await this.#drop(needs);
    if (topic().settings.tiered === true && this.#isOvertaken(capture, needs)) return;
    if (compactionOf(topic().settings) === undefined) await this.#forgetAborts();
    await this.#publish(capture, topic(), partition);
  }

  /** Returns false if it must wait for a transaction. */
  async #upload(capture: Capture, topic: () => TopicInfo, uploaded: () => void): Promise<boolean> {
    const { replica, state } = this.#writer;
    while (capture.hasUploads && topic().settings.tiered === true && state.storedThrough() < capture.end.index) {
      if (readableOffset(replica) < capture.end.offset) return false;
      if (!(await this.#uploadNext(capture, objectBytesOf(topic())))) break;
      await this.#makePages();
      uploaded();
    }
    // An earlier attempt may have ended between its last object and the page.
    await this.#makePages();
    return true;
  }

  /**
   * Applies retention to the store while uploads fail. The manifest keeps its chunks and their objects, because the
   * newer chunks are not uploaded.
   */
  async #shrink({ end }: Capture, topic: TopicInfo, partition: number): Promise<void> {
    const { replica, state, machine, services, folder } = this.#writer;
    await this.#drop({ ...needsOf(replica), offset: replica.logStartOffset });
    if (this.isPublished) return;
    const content = state.published && (await services.store.get(keyOf(folder, state.published.name)));
    const former = content && decodeManifest(content);
    const [oldest] = state.parts;
    const hasAllBatches = (oldest?.startOffset ?? former?.end.offset ?? 0) <= replica.logStartOffset;
    const hasFormerChunks = oldest !== undefined && oldest.first <= (former?.parts[0]?.first ?? 0);
    if (machine.find(ChunkDirectory)?.isEmpty === false && !hasAllBatches && !hasFormerChunks) return;
    await this.#publish(
      { end, chunks: former?.chunks, withdrawn: former?.withdrawn, cancellations: state.published?.cancellations },
      topic,
      partition,
    );
  }

  #captureNow(topic: TopicInfo): Capture {
    const { replica, machine } = this.#writer;
    const chunks = machine.find(ChunkDirectory);
    const hasUploads = this.#lag.roundBegan(topic);
    if (hasUploads) replica.offloading?.checkpoint();
    const end = { index: replica.appliedIndex, offset: replica.highWatermark };
    const firstChunk = chunks?.oldestNeededIndex() ?? Number.POSITIVE_INFINITY;
    const jobs = machine.find(QueueState);
    const withdrawn = captureWithdrawn(jobs, end.offset);
    const cancellations = jobs?.cancelled.changes || undefined;
    return {
      end,
      withdrawn,
      cancellations,
      needs: needsOf(replica),
      chunks: sectionOf(chunks),
      firstChunk,
      hasUploads,
    };
  }

  /** Returns false if no needed entry of the round is left. */
  async #uploadNext(capture: Capture, objectBytes: number): Promise<boolean> {
    const { replica, state, services } = this.#writer;
    const part = await services.transfers.run(async (memory) => {
      // Fails before the entries are read, if this broker must not write.
      await this.#writer.nextId();
      const first = await this.#firstToUpload(capture);
      if (first > capture.end.index) return undefined;
      // The last object of a round is larger, so that no small one follows it.
      const bytes = this.#lag.roundBytes < 1.75 * objectBytes ? 2 * objectBytes : objectBytes;
      const object = await readObject(replica, { first, last: capture.end.index, bytes }, memory);
      const { latestMs, isCertain } = services.time.now();
      const { endedMs: acceptedMs } = object.part;
      const endedMs = acceptedMs === 0 || (isCertain && acceptedMs > latestMs) ? latestMs : acceptedMs;
      return { ...object.part, endedMs, name: await this.#writer.put({ ...object.part, kind: "log" }, object.content) };
    });
    if (part === undefined) return false;
    const { length } = state.parts;
    const newest = state.parts.at(-1);
    const at = newest !== undefined && newest.last + 1 < part.first && !isNeeded(newest, needsOf(replica)) ? 0 : length;
    this.garbage.hold(await this.#writer.splice(at, length - at, [part]));
    this.#lag.uploaded(part.bytes);
    return true;
  }

  /** Passes over the entries that retention has overtaken. */
  async #firstToUpload({ needs, end }: Capture): Promise<number> {
    const { replica, state } = this.#writer;
    const { log, logStartOffset } = replica;
    const next = Math.max(state.storedThrough(), log.logStart.index) + 1;
    const start = Math.max(needs.offset, logStartOffset);
    if (start <= Math.max(log.startOffset, state.parts.at(-1)?.endOffset ?? 0)) return next;
    return Math.max(
      next,
      Math.min(needs.index, start < end.offset ? await log.indexOfOffset(offset(start)) : end.index + 1),
    );
  }

  async #makePages(): Promise<void> {
    const { state } = this.#writer;
    const { pageParts, oldestParts } = tierLimits;
    const beginsRun = ({ level }: StoredPart, at: number, all: readonly StoredPart[]): boolean =>
      at >= oldestParts && all.slice(at, at + pageParts).filter((part) => part.level === level).length === pageParts;
    for (let at = state.parts.findIndex(beginsRun); at >= 0; at = state.parts.findIndex(beginsRun)) {
      const parts = state.parts.slice(at, at + pageParts);
      const span = spanOf(parts);
      const content = Buffer.from(JSON.stringify(parts));
      const name = await this.#writer.put({ ...span, kind: "page" }, content);
      await this.#writer.splice(at, pageParts, [{ ...span, name, crc32: crc32(content) }]);
    }
  }

  /** Drops the objects that are not needed, and opens the oldest page, so that retention can choose among its parts. */
  async #drop(needs: Needs): Promise<void> {
    const { state, services, folder } = this.#writer;
    let dropped = 0;
    this.#hasMoreToDrop = true;
    for (
      let [oldest] = state.parts;
      oldest !== undefined && (oldest.level > 0 || !isNeeded(oldest, needs));
      [oldest] = state.parts
    ) {
      if (dropped >= DROPS_PER_ROUND || !this.garbage.hasRoom) return;
      if (oldest.level === 0) {
        const kept = state.parts.findIndex((part) => part.level > 0 || isNeeded(part, needs));
        const count = kept < 0 ? state.parts.length : kept;
        this.garbage.hold(await this.#writer.splice(0, count, []));
        dropped += count;
        continue;
      }
      const parts = await services.pages
        .open(folder, oldest)
        .catch((thrown: unknown) => (isStoreFailure(thrown) ? [] : Promise.reject(thrown)));
      // A page that cannot be read expires as a whole. Its objects become orphans.
      if (parts.length === 0 && isNeeded(oldest, needs)) break;
      if (parts.length === 0) this.#orphaned();
      this.garbage.hold(await this.#writer.splice(0, 1, parts));
    }
    this.#hasMoreToDrop = false;
  }

  /**
   * Whether compaction has removed entries of the round before their upload. Their records are in later chunks, which
   * the next round captures.
   */
  #isOvertaken({ end, firstChunk }: Capture, needs: Needs): boolean {
    const { state, machine } = this.#writer;
    if ((machine.find(ChunkDirectory)?.lastIndex ?? 0) <= end.index) return false;
    const [oldest] = state.parts;
    return (
      oldest === undefined ||
      state.storedThrough() < end.index ||
      oldest.first > firstChunk ||
      oldest.startOffset > needs.offset
    );
  }

  /** Compaction forgets aborts itself, and holds frames from the disk for long. */
  async #forgetAborts(): Promise<void> {
    const { state, machine, replica } = this.#writer;
    const { index } = replica.log.logStart;
    const { startOffset } = replica.log;
    if (index > state.storedThrough() || index <= (state.forgottenAborts?.index ?? 0)) return;
    if ((machine.find(AbortedOffsets)?.offsets.count(0, startOffset) ?? 0) < tierLimits.abortedOffsets) return;
    await this.#writer.commit({ kind: "forget-aborts", version: state.version, index, offset: startOffset });
  }

  async #publish(
    { end, chunks, withdrawn, cancellations }: Shown,
    { assignments: _, ...topic }: TopicInfo,
    partition: number,
  ): Promise<void> {
    const { state, machine, replica, services } = this.#writer;
    const { version, parts, published: former } = state;
    const { logStartOffset } = replica;
    const publishedMs = services.time.now().latestMs;
    const aborted = sectionOf(machine.find(AbortedOffsets));
    const content = encodeManifest({
      version: 1,
      topic,
      partition,
      publishedMs,
      end,
      logStartOffset,
      parts,
      lineage: state.lineage,
      chunks,
      aborted,
      withdrawn,
    });
    const name = await this.#writer
      .put({ kind: "manifest", first: parts[0]?.first ?? end.index, last: end.index }, content)
      .catch(async (thrown: unknown) => {
        if (thrown instanceof StoreFull) await this.#releaseTrimmed(logStartOffset);
        throw thrown;
      });
    await this.#writer.commit({
      kind: "published",
      name,
      version,
      logStartOffset,
      topicVersion: topic.version,
      cancellations,
    });
    this.garbage.published(former?.name);
  }

  /**
   * Only deletions can make room for a manifest in a full store. These objects have no record that it would still
   * offer.
   */
  async #releaseTrimmed(logStartOffset: number): Promise<void> {
    const { state, services, folder } = this.#writer;
    const isTrimmed = ({ endOffset }: StoredPart): boolean => endOffset <= logStartOffset;
    this.garbage.release(isTrimmed);
    if (this.#hasInherited || state.published === undefined) return;
    // An earlier leader may have dropped objects without deleting them, and the search for orphans waits for a
    // manifest.
    const content = await services.store.get(keyOf(folder, state.published.name));
    const named = (content && decodeManifest(content)?.parts) ?? [];
    this.garbage.hold(
      named.filter(({ level, last }) => level === 0 && last < (state.parts[0]?.first ?? Number.POSITIVE_INFINITY)),
    );
    this.garbage.release(isTrimmed);
    this.#hasInherited = true;
  }
}
