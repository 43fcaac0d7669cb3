import { ownCopy } from "../../../../base/own-buffer.ts";
import { demotionIn, type FinePriority, finePriority, priorityIn } from "../../../../base/queues/fine-priority.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { firstPosition } from "../../formats/first-position.ts";
import { OffsetSet } from "../../formats/offset-set.ts";

/**
 * What a leader must know about a record with a delay, a priority or an expiry, without reading the log. 0 means that a
 * field is not set.
 */
export interface Mark {
  offset: number;
  priority: FinePriority;
  isDelayed: boolean;
  /** The due time of a delayed record. For other records, the time of their acceptance. */
  timeMs: number;
  expiresMs: number;
  key: number;
  tenant: number;
}

/** Encoded marks. A page never changes, so a snapshot only copies its bytes, and results about it can be cached. */
export interface MarkPage {
  readonly from: number;
  readonly to: number;
  readonly count: number;
  /** The `timeMs` of the last mark. Each time is stored as its difference from the one before. */
  readonly lastTimeMs: number;
  readonly bytes: Buffer;
}

const MARKS_PER_PAGE = 256;
const PRIORITY = 15;
/** The demotion is stored above the flags. */
const DEMOTION_SHIFT = 8;
const Flag = { delayed: 16, key: 32, expires: 64, tenant: 128 } as const;

/**
 * The marks of a partition in the order of their offsets, in 3 to 12 bytes each. All queue groups share them. They stay
 * in memory and in snapshots, so they need no files of their own.
 */
export class Marks {
  readonly offsets = new OffsetSet();
  #pages: MarkPage[] = [];

  get pages(): readonly MarkPage[] {
    return this.#pages;
  }

  /** Adds marks whose offsets are higher than all present ones. */
  append(marks: readonly Mark[]): void {
    for (const { offset } of marks) this.offsets.add(offset);
    appendTo(this.#pages, marks);
  }

  /** Adds sorted marks anywhere, for records that have none. */
  insert(marks: readonly Mark[]): void {
    const first = marks[0];
    const last = marks.at(-1);
    if (first === undefined || last === undefined) return;
    const from = this.pageAt(first.offset);
    const to = this.pageAt(last.offset) + 1;
    const merged = [...marks];
    for (const page of this.#pages.slice(from, to))
      readPage(page, page.from, page.to, (mark) => merged.push({ ...mark }));
    for (const { offset } of marks) this.offsets.add(offset);
    const pages = this.#pages.slice(0, from);
    appendTo(
      pages,
      merged.sort((a, b) => a.offset - b.offset),
    );
    this.#pages = pages.concat(this.#pages.slice(to));
  }

  /** Returns the position of the first page that ends after `offset`. */
  pageAt(offset: number): number {
    return firstPosition(this.#pages.length, (at) => (this.#pages[at] as MarkPage).to > offset);
  }

  /** Calls `visit` for the marks in a range. The object that it gets is reused for the next mark. */
  forEach(from: number, to: number, visit: (mark: Mark) => void): void {
    for (
      let at = this.pageAt(from), page = this.#pages[at];
      page !== undefined && page.from < to;
      page = this.#pages[++at]
    )
      readPage(page, from, to, visit);
  }

  /** Removes the marks in a range for which `isKept` returns false. */
  sweep(from: number, to: number, isKept: (mark: Mark) => boolean): void {
    const first = this.pageAt(from);
    const pages = this.#pages.slice(0, first);
    let at = first;
    for (let page = this.#pages[at]; page !== undefined && page.from < to; page = this.#pages[++at]) {
      const kept: Mark[] = [];
      readPage(page, page.from, page.to, (mark) => {
        if (mark.offset < from || mark.offset >= to || isKept(mark)) kept.push({ ...mark });
        else this.offsets.delete(mark.offset);
      });
      if (kept.length === page.count) pages.push(page);
      else appendTo(pages, kept);
    }
    this.#pages = pages.concat(this.#pages.slice(at));
  }

  /** Gives delayed records other due times, by offset. Returns their marks. */
  retime(dueMs: ReadonlyMap<number, number>): Map<number, Mark> {
    const changed = new Map<number, Mark>();
    for (const offset of dueMs.keys()) {
      if (changed.has(offset) || !this.offsets.has(offset)) continue;
      const at = this.pageAt(offset);
      const marks: Mark[] = [];
      readPage(this.#pages[at] as MarkPage, 0, Number.POSITIVE_INFINITY, (mark) =>
        marks.push({ ...mark, timeMs: dueMs.get(mark.offset) ?? mark.timeMs }),
      );
      for (const mark of marks) if (dueMs.has(mark.offset)) changed.set(mark.offset, mark);
      this.#pages[at] = extended(undefined, marks);
    }
    return changed;
  }

  write(writer: ByteWriter): void {
    this.offsets.write(writer);
    writer.number(this.#pages.length);
    for (const { from, to, count, lastTimeMs, bytes } of this.#pages) {
      for (const value of [from, to, count, lastTimeMs]) writer.number(value);
      writer.bytes(bytes);
    }
  }

  read(reader: ByteReader): void {
    this.offsets.read(reader);
    for (let left = reader.number(); left > 0; left--) {
      this.#pages.push({
        from: reader.number(),
        to: reader.number(),
        count: reader.number(),
        lastTimeMs: reader.number(),
        bytes: ownCopy(reader.bytes()),
      });
    }
  }
}

/** Fills the last page, and then adds new ones. */
export function appendTo(pages: MarkPage[], marks: readonly Mark[]): void {
  for (let next = 0; next < marks.length;) {
    const last = (pages.at(-1)?.count ?? MARKS_PER_PAGE) < MARKS_PER_PAGE ? pages.pop() : undefined;
    const added = marks.slice(next, next + MARKS_PER_PAGE - (last?.count ?? 0));
    pages.push(extended(last, added));
    next += added.length;
  }
}

function extended(page: MarkPage | undefined, marks: readonly Mark[]): MarkPage {
  const from = page?.from ?? (marks[0] as Mark).offset;
  const writer = new ByteWriter();
  let to = page?.to ?? from;
  let lastTimeMs = page?.lastTimeMs ?? 0;
  for (const { offset, priority, isDelayed, timeMs, expiresMs, key, tenant } of marks) {
    writer.number(offset - to);
    writer.number(
      priorityIn(priority) |
        (demotionIn(priority) << DEMOTION_SHIFT) |
        (isDelayed ? Flag.delayed : 0) |
        (key ? Flag.key : 0) |
        (expiresMs ? Flag.expires : 0) |
        (tenant ? Flag.tenant : 0),
    );
    writer.signed(timeMs - lastTimeMs);
    if (expiresMs !== 0) writer.number(expiresMs);
    if (key !== 0) writer.hash(key);
    if (tenant !== 0) writer.hash(tenant);
    to = offset + 1;
    lastTimeMs = timeMs;
  }
  const bytes = page === undefined ? ownCopy(writer.written) : ownCopy(page.bytes, writer.written);
  return { from, to, count: (page?.count ?? 0) + marks.length, lastTimeMs, bytes };
}

export function readPage(page: MarkPage, from: number, to: number, visit: (mark: Mark) => void): void {
  const reader = new ByteReader(page.bytes);
  const mark: Mark = {
    offset: page.from - 1,
    priority: 0,
    isDelayed: false,
    timeMs: 0,
    expiresMs: 0,
    key: 0,
    tenant: 0,
  };
  while (reader.hasMore) {
    mark.offset += reader.number() + 1;
    if (mark.offset >= to) return;
    const flags = reader.number();
    mark.priority = finePriority(flags & PRIORITY, flags >> DEMOTION_SHIFT);
    mark.isDelayed = (flags & Flag.delayed) !== 0;
    mark.timeMs += reader.signed();
    mark.expiresMs = flags & Flag.expires ? reader.number() : 0;
    mark.key = flags & Flag.key ? reader.hash() : 0;
    mark.tenant = flags & Flag.tenant ? reader.hash() : 0;
    if (mark.offset >= from) visit(mark);
  }
}
