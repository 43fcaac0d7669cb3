import { crc32 } from "../../../base/algorithms/crc32.js";
import { offset } from "../../../base/ids.js";
import { compactionOf } from "../../../base/topics/cleanup.js";
import type { TopicInfo } from "../../../cluster/view.js";
import { ChunkDirectory } from "../../compaction/chunk-directory.js";
import type { ModuleState } from "../../partition/partition-module.js";
import { readableOffset } from "../../readable-range.js";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.js";
import { encodeManifest, type Manifest } from "../objects/manifest.js";
import { copiesOf } from "../objects/object-names.js";
import { DamagedPart } from "../objects/pages.js";
import { isNeeded, type Needs, needsOf } from "../state/needs.js";
import { type StoredPart, spanOf } from "../state/stored-part.js";
import { tierLimits } from "../tiers-port.js";
import { readObject } from "./read-object.js";
import type { TermWriter } from "./term-writer.js";
import { objectBytesOf, type UploadLag } from "./upload-lag.js";

/** A round drops no further parts when this many wait for their deletion, so that uploads go on while a long history expires. */
const GARBAGE_PER_ROUND = 64;
/** Further names are left to the search for orphans. */
const GARBAGE_MAX = 1_024;
const DELETIONS_AT_ONCE = 8;

/** The state of the partition that a round brings into the store. */
interface Capture extends Pick<Manifest, "end" | "chunks"> {
  readonly needs: Needs;
  readonly firstChunk: number;
  readonly hasUploads: boolean;
}

const sectionOf = (state: ModuleState | undefined): string | undefined => (state?.isEmpty === false ? state.encode().toString("base64") : undefined);

/** Runs the rounds of one leader: upload, drop from the state, publish, delete. README.md explains the order. */
export class Rounds {
  readonly #writer: TermWriter;
  readonly #lag: UploadLag;
  #capture: Capture | undefined;
  /** The objects that the state has dropped. The newest manifest may still name them. */
  readonly #garbage: string[] = [];
  #hasMoreToDrop = false;

  constructor(writer: TermWriter, lag: UploadLag) {
    this.#writer = writer;
    this.#lag = lag;
  }

  get isUnfinished(): boolean {
    const { version, published } = this.#writer.state;
    return this.#capture !== undefined || this.#hasMoreToDrop || this.#garbage.length > 0 || published?.version !== version;
  }

  /** Begins or continues a round. Returns early while one of its transactions is open. `uploaded` is awaited after each object. */
  async run(topic: () => TopicInfo, partition: number, uploaded: () => Promise<void>): Promise<void> {
    const { replica, state } = this.#writer;
    this.#capture ??= this.#captureNow(topic());
    const capture = this.#capture;
    while (capture.hasUploads && topic().settings.tiered === true && state.storedThrough() < capture.end.index) {
      if (readableOffset(replica) < capture.end.offset) return;
      if (!(await this.#uploadNext(capture, objectBytesOf(topic())))) break;
      await this.#makePages();
      await uploaded();
    }
    // An earlier attempt may have ended between its last object and the page.
    await this.#makePages();
    this.#lag.roundEnded();
    this.#capture = undefined;
    const needs = { offset: Math.max(capture.needs.offset, replica.logStartOffset), index: capture.needs.index };
    await this.#drop(needs);
    if (topic().settings.tiered === true && this.#isOvertaken(capture, needs)) return;
    if (compactionOf(topic().settings) === undefined) await this.#forgetAborts();
    await this.#publish(capture, topic(), partition);
    while (this.#garbage.length > 0) {
      await Promise.all(this.#garbage.slice(0, DELETIONS_AT_ONCE).map((name) => this.#writer.delete(name)));
      this.#garbage.splice(0, DELETIONS_AT_ONCE);
    }
  }

  #captureNow(topic: TopicInfo): Capture {
    const { replica, machine } = this.#writer;
    const chunks = machine.find(ChunkDirectory);
    const hasUploads = this.#lag.roundBegan(topic);
    if (hasUploads) replica.offloading?.checkpoint();
    const [end, firstChunk] = [{ index: replica.appliedIndex, offset: replica.highWatermark }, chunks?.oldestNeededIndex() ?? Number.POSITIVE_INFINITY];
    return { end, needs: needsOf(replica), chunks: sectionOf(chunks), firstChunk, hasUploads };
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
    this.#discard(await this.#writer.splice(at, length - at, [part]));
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
    return Math.max(next, Math.min(needs.index, start < end.offset ? await log.indexOfOffset(offset(start)) : end.index + 1));
  }

  async #makePages(): Promise<void> {
    const { state } = this.#writer;
    const { pageParts, oldestParts } = tierLimits;
    const beginsRun = ({ level }: StoredPart, at: number, all: readonly StoredPart[]): boolean =>
      at >= oldestParts && all.slice(at, at + pageParts).filter((part) => part.level === level).length === pageParts;
    for (let at = state.parts.findIndex(beginsRun); at >= 0; at = state.parts.findIndex(beginsRun)) {
      const parts = state.parts.slice(at, at + pageParts);
      const [span, content] = [spanOf(parts), Buffer.from(JSON.stringify(parts))];
      const name = await this.#writer.put({ ...span, kind: "page" }, content);
      await this.#writer.splice(at, pageParts, [{ ...span, name, crc32: crc32(content) }]);
    }
  }

  /** Drops the objects that are not needed, and opens the oldest page, so that retention can choose among its parts. */
  async #drop(needs: Needs): Promise<void> {
    const { state, services, folder } = this.#writer;
    const garbageMax = Math.min(this.#garbage.length + GARBAGE_PER_ROUND, GARBAGE_MAX);
    this.#hasMoreToDrop = true;
    for (let [oldest] = state.parts; oldest !== undefined && (oldest.level > 0 || !isNeeded(oldest, needs)); [oldest] = state.parts) {
      if (this.#garbage.length >= garbageMax) return;
      if (oldest.level === 0) {
        const kept = state.parts.findIndex((part) => part.level > 0 || isNeeded(part, needs));
        this.#discard(await this.#writer.splice(0, kept < 0 ? state.parts.length : kept, []));
        continue;
      }
      const parts = await services.pages.open(folder, oldest).catch((thrown: unknown) => (thrown instanceof DamagedPart ? [] : Promise.reject(thrown)));
      // A damaged page expires as a whole.
      if (parts.length === 0 && isNeeded(oldest, needs)) break;
      this.#discard(await this.#writer.splice(0, 1, parts));
    }
    this.#hasMoreToDrop = false;
  }

  /** Whether compaction has removed entries of the round before their upload. Their records are in later chunks, which the next round captures. */
  #isOvertaken({ end, firstChunk }: Capture, needs: Needs): boolean {
    const { state, machine } = this.#writer;
    if ((machine.find(ChunkDirectory)?.lastIndex ?? 0) <= end.index) return false;
    const [oldest] = state.parts;
    return oldest === undefined || state.storedThrough() < end.index || oldest.first > firstChunk || oldest.startOffset > needs.offset;
  }

  /** Compaction forgets aborts itself, and holds frames from the disk for long. */
  async #forgetAborts(): Promise<void> {
    const { state, machine, replica } = this.#writer;
    const [{ index }, { startOffset }] = [replica.log.logStart, replica.log];
    if (index > state.storedThrough() || index <= (state.forgottenAborts?.index ?? 0)) return;
    if ((machine.find(AbortedOffsets)?.offsets.count(0, startOffset) ?? 0) < tierLimits.abortedOffsets) return;
    await this.#writer.commit({ kind: "forget-aborts", version: state.version, index, offset: startOffset });
  }

  async #publish({ end, chunks }: Capture, { assignments: _, ...topic }: TopicInfo, partition: number): Promise<void> {
    const { state, machine, replica, services } = this.#writer;
    const { version, parts, published: former } = state;
    const [{ logStartOffset }, publishedMs, aborted] = [replica, services.time.now().latestMs, sectionOf(machine.find(AbortedOffsets))];
    const content = encodeManifest({ version: 1, topic, partition, publishedMs, end, logStartOffset, parts, lineage: state.lineage, chunks, aborted });
    const name = await this.#writer.put({ kind: "manifest", first: parts[0]?.first ?? end.index, last: end.index }, content);
    await this.#writer.commit({ kind: "published", name, version, logStartOffset, topicVersion: topic.version });
    if (former !== undefined && this.#garbage.length < GARBAGE_MAX) this.#garbage.unshift(former.name);
  }

  #discard(parts: readonly StoredPart[]): void {
    if (this.#garbage.length < GARBAGE_MAX) this.#garbage.push(...parts.flatMap(copiesOf));
  }
}
