import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { LogIndex } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import type { FrameHeader } from "../../../base/records/frame-codec.ts";
import type { Doubt } from "../../consensus/types.ts";
import { type Files, type OpenFile, readFully, withFile } from "../files.ts";
import type { Checkpoint } from "./checkpoint.ts";
import type { LogEnd } from "./log-ends.ts";
import { type Durable, LogState } from "./log-state.ts";
import { OffsetIndex } from "./offset-index.ts";
import { doubtAfter, isPlausible, judgeHeader, provesDamage, type ScanPoint } from "./recovery-rules.ts";
import {
  decodeSegmentHeader,
  firstIndexesOf,
  SEGMENT_HEADER_BYTES,
  type SegmentStart,
  segmentName,
} from "./segment.ts";
import { findHeaders, type ScanEnd, scanFrames } from "./segment-scan.ts";

const INDEX_EVERY_BYTES = 128 * KIB;

/**
 * Returns the header of a segment, or undefined if the header is missing or damaged.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH
 */
async function readSegmentHeader(
  files: Files,
  folder: string,
  first: LogIndex,
): Promise<{ start: SegmentStart; group: number } | undefined> {
  return withFile(files, `${folder}/${segmentName(first)}`, "read", async (file) => {
    const header = decodeSegmentHeader(await readFully(file, zeroedBuffer(SEGMENT_HEADER_BYTES), 0));
    if (header === "newer") throw newerRelease(folder);
    return header?.start.first === first ? header : undefined;
  });
}

export const newerRelease = (folder: string): QuireError =>
  new QuireError(
    "DATA_FOLDER_MISMATCH",
    `the log in ${folder} was written by a newer release; run that release, or one after it`,
    { details: { folder } },
  );

export interface LogScanOptions {
  readonly files: Files;
  readonly folder: string;
  readonly checkpoint: Checkpoint;
  /** The names of the files in the folder. */
  readonly names: readonly string[];
  /**
   * Whether the log's checkpoint is lost. If so, `checkpoint` is that of an empty log, although the segments may
   * contain acknowledged entries.
   */
  readonly isCheckpointLost: boolean;
  /** Whether a sync may have failed earlier. If so, the page cache may contain bytes that are not on disk. */
  readonly isUnsure: boolean;
}

/**
 * Reads the entries of a log that its last checkpoint does not cover. Does not change the files; `repairLog` changes
 * them afterwards. Call `checkKnownSegments` first, then `scanTail` if the result was true, then `checkEnd`.
 */
export class LogScan {
  readonly state: LogState;
  doubt: Doubt | undefined;
  /** The first log index of each segment whose files have to be removed. */
  readonly removed = new Set<LogIndex>();
  /** Whether the file of the last segment has to be shortened to the end of the last valid entry. */
  isTailCut = false;
  /** Whether the scan has accepted entries. They must be synced before they count. */
  isTailUnsynced = false;
  readonly #options: LogScanOptions;
  /** The write group of the last accepted entry. */
  #group: number;
  /**
   * The highest number of a write group that was found, even in bytes that will be removed. New write groups must have
   * higher numbers.
   */
  #groupMax: number;

  constructor(options: LogScanOptions) {
    const { checkpoint } = options;
    this.#options = options;
    this.state = new LogState(checkpoint);
    this.#group = checkpoint.group;
    this.#groupMax = checkpoint.group;
    const { head } = this.state;
    if (head !== undefined && checkpoint.index !== null) {
      head.index = new OffsetIndex(
        { index: head.first, offset: head.baseOffset, position: SEGMENT_HEADER_BYTES },
        checkpoint.index,
      );
    }
  }

  get durable(): Durable {
    return { index: this.state.lastIndex, place: this.state.end, group: this.#groupMax };
  }

  /**
   * Compares the segments in the checkpoint with the sizes of their files. If a file is missing or too short, ends the
   * log at the last valid entry before the missing bytes, and returns false.
   */
  async checkKnownSegments(): Promise<boolean> {
    const { files, folder, names } = this.#options;
    const { segments } = this.state;
    const sizes = await Promise.all(segments.map((segment) => files.size(this.#path(segment.first))));
    const broken = segments.findIndex((segment, i) => (sizes[i] ?? -1) < segment.bytes);
    const segment = segments[broken];
    if (segment === undefined) return true;
    const size = sizes[broken];
    for (const first of firstIndexesOf(names)) if (first > segment.first) this.removed.add(first);
    this.state.cut(segment.first, { position: SEGMENT_HEADER_BYTES, offset: segment.baseOffset });
    this.#group = 0;
    if (size !== undefined && (await readSegmentHeader(files, folder, segment.first)) !== undefined) {
      this.state.beginFrom(segment);
      await this.#scanHead(size, -1);
    }
    if (this.state.lastIndex < segment.first) this.removed.add(segment.first);
    this.state.dropEmptyHead();
    this.doubt = doubtAfter(this.#point, { isProven: true, isFollowed: false });
    return false;
  }

  /** Reads and checks the entries that the checkpoint does not cover. */
  async scanTail(): Promise<void> {
    const { files, folder, names, checkpoint, isUnsure, isCheckpointLost } = this.#options;
    const { head } = this.state;
    const closedGroup = checkpoint.group;
    const after = head?.first ?? this.state.logStart.index;
    const known = new Set(this.state.segments.map((segment) => segment.first));
    for (const first of firstIndexesOf(names)) if (first <= after && !known.has(first)) this.removed.add(first);
    let end: ScanEnd | undefined;
    let hasRemains = false;
    if (head !== undefined) end = await this.#scanHead((await files.size(this.#path(head.first))) ?? 0, closedGroup);
    const later = firstIndexesOf(names).filter((first) => first > after);
    for (const [i, first] of later.entries()) {
      const size = (await files.size(this.#path(first))) ?? 0;
      const header = await readSegmentHeader(files, folder, first);
      // After a truncation, nothing new is written until the truncated entries are removed. If some of them are still
      // on disk, an unreadable file therefore contains truncated entries too.
      hasRemains ||= end?.why === "stale" || (header !== undefined && header.group <= closedGroup);
      if (header === undefined ? hasRemains : header.group <= closedGroup) {
        this.removed.add(first);
        continue;
      }
      const isLast = i === later.length - 1;
      if (end !== undefined && end.why !== "end") return this.#giveUp(later.slice(i), { isFollowed: true });
      if (header === undefined && isLast) {
        // The previous process probably ended before the first write to this segment was complete. If the file is
        // empty, nothing was written, so no entry is missing.
        return this.#giveUp(later.slice(i), size === 0 ? undefined : { isFollowed: false });
      }
      const { lastIndex, endOffset } = this.state;
      if (header === undefined || header.start.first !== lastIndex + 1 || header.start.baseOffset !== endOffset) {
        return this.#giveUp(later.slice(i), { isFollowed: true });
      }
      this.#groupMax = Math.max(this.#groupMax, header.group);
      if (isUnsure && !isCheckpointLost) {
        // No checkpoint names this segment or a later one. The entries of these segments were not acknowledged, or are
        // still in the journal. The segments are removed, because even their names may be missing on disk.
        for (const each of later.slice(i)) this.removed.add(each);
        break;
      }
      this.state.beginFrom(header.start);
      end = await this.#scanHead(size, closedGroup);
      if (this.state.lastIndex < first) this.removed.add(first);
    }
    if (end?.why === "bad") this.doubt ??= doubtAfter(this.#point, { isProven: false, isFollowed: false });
    this.state.dropEmptyHead();
  }

  /**
   * Compares the end of the log with the end that `LogEnds` saved. If the log ends earlier, synced entries are missing,
   * which causes a doubt. Ignores a saved end that is not newer than the checkpoint, because the log may have been
   * truncated since.
   */
  checkEnd(noted: LogEnd | undefined): void {
    if (noted === undefined || noted.group <= this.#options.checkpoint.group || noted.index <= this.state.lastIndex)
      return;
    this.#groupMax = Math.max(this.#groupMax, noted.group);
    this.doubt = doubtAfter(this.#point, { isProven: true, isFollowed: false });
  }

  /** Whether the last segment is missing from the checkpoint. */
  get isHeadUnnamed(): boolean {
    const { head } = this.state;
    return head !== undefined && this.#options.checkpoint.segments.at(-1)?.first !== head.first;
  }

  /** Ends the log before these segments. If there is a `reason`, entries may be missing, which causes a doubt. */
  #giveUp(segments: readonly LogIndex[], reason: { isFollowed: boolean } | undefined): void {
    for (const first of segments) this.removed.add(first);
    if (reason?.isFollowed) this.doubt = doubtAfter(this.#point, { isProven: false, isFollowed: true });
    else if (reason !== undefined) this.doubt ??= doubtAfter(this.#point, { isProven: false, isFollowed: false });
    this.state.dropEmptyHead();
  }

  async #scanHead(size: number, closedGroup: number): Promise<ScanEnd> {
    const { files, folder } = this.#options;
    const { head } = this.state;
    assert(head !== undefined, "a segment is scanned");
    const position = head.bytes;
    if (size <= position) return { position, why: "end" };
    return withFile(files, this.#path(head.first), "read", async (file) => {
      const end = await scanFrames(
        file,
        { position, size },
        (header) => judgeHeader(header, this.#point, closedGroup),
        (header) => this.#accept(header),
      );
      if (end.why === "newer") throw newerRelease(folder);
      if (end.why === "end") return end;
      this.isTailCut = true;
      return this.#lookBeyond(file, { position: end.position, size, why: end.why }, closedGroup);
    });
  }

  /**
   * Searches for intact frame headers after the first unusable byte, because they can prove that a synced entry is
   * missing.
   */
  async #lookBeyond(
    file: OpenFile,
    end: { position: number; size: number; why: "bad" | "stale" },
    closedGroup: number,
  ): Promise<ScanEnd> {
    const at = this.#point;
    let isProven = false;
    let isNewerThanStale = false;
    await findHeaders(file, { position: end.position, size: end.size }, (header) => {
      if (!isPlausible(header, at, closedGroup)) return;
      isNewerThanStale = true;
      isProven ||= provesDamage(header, at);
      this.#groupMax = Math.max(this.#groupMax, header.group);
    });
    if (isProven) this.doubt = doubtAfter(at, { isProven, isFollowed: false });
    return { position: end.position, why: end.why === "stale" && isNewerThanStale ? "bad" : end.why };
  }

  #accept(header: FrameHeader): void {
    this.state.extend(header, header.bytes, INDEX_EVERY_BYTES);
    this.isTailUnsynced = true;
    this.#group = header.group;
    this.#groupMax = Math.max(this.#groupMax, header.group);
  }

  get #point(): ScanPoint {
    return {
      lastIndex: this.state.lastIndex,
      lastTerm: this.state.lastTerm,
      endOffset: this.state.endOffset,
      group: this.#group,
    };
  }

  #path(first: LogIndex): string {
    return `${this.#options.folder}/${segmentName(first)}`;
  }
}
