import { logIndex } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import {
  FRAME_HEADER_BYTES_MAX,
  type FrameHeader,
  frameBytes,
  headerBytesOf,
  readFrameHeader,
  writeFrame,
} from "../../../base/records/frame-codec.ts";
import type { Damage, NoCopy, VerifierHost } from "../log-verifier.ts";
import type { Durable, LogState } from "./log-state.ts";
import type { OffsetIndex, Place } from "./offset-index.ts";
import { decodeSegmentHeader, emptyIndex, encodeSegmentHeader, SEGMENT_HEADER_BYTES, type Segment } from "./segment.ts";
import type { UncachedFile } from "./uncached-file.ts";

/** The number of small entries that are checked in about half a millisecond. */
const ENTRIES_PER_STEP = 256;
const INDEX_EVERY_BYTES = 128 * KIB;
/**
 * A multiple of the block size of every usual file system. Only a write of a whole block replaces an unreadable one,
 * because a smaller write must read the rest of the block.
 */
const BLOCK_BYTES = 64 * KIB;

export interface SegmentVerificationOptions {
  readonly segment: Segment;
  /** The place after the last entry to verify. */
  readonly end: Place;
  readonly state: LogState;
  readonly file: UncachedFile;
  readonly host: VerifierHost;
  /** Whether the log still has the entries before `end`. If not, nothing that was read counts. */
  readonly isCurrent: () => boolean;
  /** Writes and syncs bytes of the segment. Returns the obstacle if that is not possible. */
  readonly overwrite: (bytes: Buffer, position: number) => Promise<string | undefined>;
  /** Returns the first place after an entry at which readers can begin. Undefined if the file cannot be read. */
  readonly placeAfter: (index: number) => Promise<Place | undefined>;
}

/** What the disk has in the place of an entry. `header` is missing if it is damaged, or belongs to another entry. */
type Stored =
  | { readonly isIntact: true; readonly header: FrameHeader }
  | { readonly isIntact: false; readonly header: FrameHeader | undefined };

/** Encoded copies of consecutive damaged entries. */
interface Replacement {
  readonly parts: Buffer[];
  /** The place after these entries. */
  end: Place;
  /** The write group of the last one. */
  group: number;
}

/** Returns the place after the last synced entry of a segment. */
export const syncedEndOf = (segment: Segment, { index, place }: Durable): Place =>
  segment.last <= index
    ? { index: segment.last + 1, offset: segment.endOffset, position: segment.bytes }
    : { index: index + 1, offset: place.offset, position: place.position };

/**
 * One pass over a segment. An entry has the same bytes in all replicas, except for its write group. A copy therefore
 * fits exactly into the place of a damaged entry, and its size shows where the next entry begins. Only damaged entries
 * are overwritten, so an interrupted repair leaves the file no worse than it was.
 *
 * A copy must have the log index, term and offset that the log expects, and the checksum of the local header if that is
 * intact. A missing or short file is rebuilt in the same way. A damaged header hides the entries up to the next place
 * in the offset index.
 */
export class SegmentVerification {
  isRepaired = false;
  hasObsoleteDamage = false;
  damage: Damage | undefined;
  /** The offset index of the entries that were found intact. */
  readonly index: OffsetIndex;
  readonly #options: SegmentVerificationOptions;
  readonly #name: string;
  /** The write group of the last intact entry. Recovery demands that groups do not decrease. */
  #group = 1;
  #maxTimestampMs = 0;
  /** The last answer of another replica. A write may end before its last entry. */
  #copies: readonly Frame[] = [];

  constructor(name: string, options: SegmentVerificationOptions) {
    this.#name = name;
    this.#options = options;
    this.index = emptyIndex(options.segment);
  }

  async run(): Promise<void> {
    const { segment, end, host, isCurrent } = this.#options;
    const start = { index: segment.first, offset: segment.baseOffset, position: SEGMENT_HEADER_BYTES };
    const headerGroup = await this.#readHeaderGroup();
    this.#group = headerGroup ?? this.#group;
    let firstGroup: number | undefined;
    let entries = 0;
    for (let place: Place = start; place.index < end.index;) {
      const stored = await this.#read(place);
      if (!isCurrent()) return;
      if (stored.isIntact) {
        firstGroup ??= stored.header.group;
        place = this.#accept(place, stored.header);
      } else place = await this.#repairOrSkip(place, stored.header);
      if (++entries % ENTRIES_PER_STEP === 0) await host.pace({ bytes: 0, entries: ENTRIES_PER_STEP });
    }
    if (headerGroup === undefined && firstGroup !== undefined) await this.#repairHeader(start, firstGroup);
  }

  /** Returns the write group in the segment's header, or undefined if the header is damaged. */
  async #readHeaderGroup(): Promise<number | undefined> {
    const { file, segment } = this.#options;
    const header = decodeSegmentHeader(await file.read(0, SEGMENT_HEADER_BYTES));
    return typeof header === "object" && header.start.first === segment.first ? header.group : undefined;
  }

  async #repairHeader(start: Place, group: number): Promise<void> {
    // The repair of the first entry may have included the header.
    if ((await this.#readHeaderGroup()) !== undefined) return;
    const obstacle = await this.#overwrite(encodeSegmentHeader(this.#options.segment, group), 0);
    if (obstacle === undefined) this.isRepaired = true;
    else this.#remains(start, start, obstacle);
  }

  async #read(place: Place): Promise<Stored> {
    const { file } = this.#options;
    const header = readFrameHeader(await file.read(place.position, FRAME_HEADER_BYTES_MAX), 0);
    if (typeof header === "string" || !this.#belongsAt(place, header, header.bytes))
      return { isIntact: false, header: undefined };
    const { recordIndexBytes, recordIndexCrc32, bodyBytes, batch } = header;
    const indexAt = place.position + headerBytesOf(header.version);
    const isIndexIntact = recordIndexBytes === 0 || (await file.crc32(indexAt, recordIndexBytes)) === recordIndexCrc32;
    const isIntact = isIndexIntact && (await file.crc32(indexAt + recordIndexBytes, bodyBytes)) === batch.crc32;
    return { isIntact, header };
  }

  /** Whether this is the log's entry at the place. The last entry must end exactly where the log says. */
  #belongsAt(place: Place, entry: Frame | FrameHeader, bytes: number): boolean {
    const { state, end } = this.#options;
    const isLast = place.index + 1 === end.index;
    const fits = isLast ? place.position + bytes === end.position : place.position + bytes < end.position;
    const isSame = entry.index === place.index && entry.term === state.termAt(entry.index);
    return fits && isSame && entry.baseOffset === place.offset;
  }

  #accept(place: Place, header: FrameHeader): Place {
    this.#group = header.group;
    this.index.offer(place, this.#maxTimestampMs, INDEX_EVERY_BYTES);
    if (header.batch.recordCount > 0)
      this.#maxTimestampMs = Math.max(this.#maxTimestampMs, header.batch.maxTimestampMs);
    return after(place, header, header.bytes);
  }

  /** Returns the place at which the pass continues: the same one after a repair, or else one after the damage. */
  async #repairOrSkip(place: Place, header: FrameHeader | undefined): Promise<Place> {
    const { end, host, placeAfter } = this.#options;
    const failure = await this.#repair(place);
    if (failure === undefined) return place;
    // Without the header, the next entries cannot be found. Readers cannot find them either.
    const known = header === undefined ? await placeAfter(place.index) : after(place, header, header.bytes);
    const next = known ?? end;
    const isDropped = next.index - 1 <= failure.droppedThrough;
    const start = host.logStartOffset();
    const isTrimmed = start > 0 && next.offset <= start;
    const damaged = { through: logIndex(next.index - 1), isBatch: header?.kind === EntryKind.records };
    if (isDropped || (isTrimmed && (await host.supersede(damaged)))) this.hasObsoleteDamage = true;
    else this.#remains(place, next, failure.obstacle);
    return next;
  }

  /** Overwrites damaged entries that begin at a place. Returns undefined if the first one is intact afterwards. */
  async #repair(place: Place): Promise<NoCopy | undefined> {
    const { segment, file } = this.#options;
    const copies = await this.#copiesFrom(place);
    if ("obstacle" in copies) return copies;
    // The second read must come from the disk too.
    await file.close();
    if ((await this.#read(place)).isIntact) return undefined;
    const bytes = await this.#replacingBytes(place, copies);
    if (bytes.length === 0) return failed("the copy of another replica is a different entry");
    // The header of the segment shares a block with the first entry, so it cannot wait.
    const withHeader = place.index === segment.first && (await this.#readHeaderGroup()) === undefined;
    const obstacle = withHeader
      ? await this.#overwrite(Buffer.concat([encodeSegmentHeader(segment, this.#group), bytes]), 0)
      : await this.#overwrite(bytes, place.position);
    if (obstacle !== undefined) return failed(obstacle);
    if (!(await this.#read(place)).isIntact) return failed("the disk does not keep what is written there");
    this.isRepaired = true;
    return undefined;
  }

  async #copiesFrom(place: Place): Promise<readonly Frame[] | NoCopy> {
    const { segment, state, end, host } = this.#options;
    const from = logIndex(place.index);
    const at = this.#copies.findIndex(({ index }) => index === from);
    if (at >= 0) return this.#copies.slice(at);
    const term = state.termAt(from) ?? segment.lastTerm;
    const copies = await host.copies({ from, term, through: logIndex(end.index - 1) });
    if (!("obstacle" in copies)) this.#copies = copies;
    return copies;
  }

  /**
   * Returns the bytes to write at a damaged entry. They end with the damage, or else at the end of a block after that
   * entry, which may take further answers. The next repair begins with the entry that this end has cut.
   */
  async #replacingBytes(start: Place, first: readonly Frame[]): Promise<Buffer> {
    const replacement: Replacement = { parts: [], end: start, group: this.#group };
    const { parts } = replacement;
    for (let copies = first; await this.#extend(replacement, copies);) {
      const { position } = replacement.end;
      const wholeBlocksBytes = position - (position % BLOCK_BYTES) - start.position;
      // The read of a small entry's header extends beyond the entry.
      const isEnough = wholeBlocksBytes >= (parts[0]?.length ?? 0) + FRAME_HEADER_BYTES_MAX;
      if (isEnough) return Buffer.concat(parts, wholeBlocksBytes);
      const further = await this.#copiesFrom(replacement.end);
      if ("obstacle" in further) break;
      copies = further;
    }
    return Buffer.concat(parts);
  }

  /**
   * Adds the copies up to the first one whose local entry is intact, or which does not match that entry. Returns
   * whether it has added all, and the next entry is damaged too.
   */
  async #extend(replacement: Replacement, copies: readonly Frame[]): Promise<boolean> {
    for (const copy of copies) {
      const place = replacement.end;
      const bytes = frameBytes(copy);
      if (!this.#belongsAt(place, copy, bytes)) return false;
      const { isIntact, header } = await this.#read(place);
      const isOther = header !== undefined && (header.bytes !== bytes || header.batch.crc32 !== copy.batch.crc32);
      if (isIntact || isOther) return false;
      replacement.group = header?.group ?? replacement.group;
      const part = Buffer.allocUnsafe(bytes);
      writeFrame(part, 0, copy, { group: replacement.group, groupPosition: header?.groupPosition ?? 0 });
      replacement.parts.push(part);
      replacement.end = after(place, copy, bytes);
    }
    const hasNext = copies.length > 0 && replacement.end.index < this.#options.end.index;
    return hasNext && !(await this.#read(replacement.end)).isIntact;
  }

  async #overwrite(bytes: Buffer, position: number): Promise<string | undefined> {
    const { file, overwrite } = this.#options;
    await file.close();
    return overwrite(bytes, position);
  }

  #remains(from: Place, to: Place, obstacle: string): void {
    this.damage = {
      file: this.#name,
      startOffset: Math.min(from.offset, this.damage?.startOffset ?? from.offset),
      endOffset: Math.max(to.offset, this.damage?.endOffset ?? to.offset),
      obstacle: this.damage?.obstacle ?? obstacle,
    };
  }
}

const after = (place: Place, entry: Frame | FrameHeader, bytes: number): Place => ({
  index: place.index + 1,
  offset: endOffsetOf(entry),
  position: place.position + bytes,
});

const failed = (obstacle: string): NoCopy => ({ obstacle, droppedThrough: 0 });
