import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";

const PAGE_SIZES = 256;

/** The sizes of the bodies of unfinished messages, in about four bytes each. */
export class BodySizes {
  /** By the offset of the page's first message. Each size is raised by one, so that 0 means unknown. */
  readonly #pages = new Map<number, Uint32Array>();
  /** The number of pages after the last search for unneeded ones. */
  #keptPages = 0;

  get(offset: number): number | undefined {
    const stored = this.#pages.get(offset - (offset % PAGE_SIZES))?.[offset % PAGE_SIZES] ?? 0;
    return stored === 0 ? undefined : stored - 1;
  }

  set(offset: number, bytes: number): void {
    const from = offset - (offset % PAGE_SIZES);
    const page = this.#pages.get(from) ?? new Uint32Array(PAGE_SIZES);
    this.#pages.set(from, page);
    page[offset - from] = bytes + 1;
  }

  /** Drops the pages of finished messages whenever the number of pages has doubled, or the queue is empty. */
  tidy(state: GroupState, end: number): void {
    if (this.#pages.size <= 2 * this.#keptPages && state.nextUnfinished(0) < end) return;
    for (const from of this.#pages.keys())
      if (state.nextUnfinished(from) >= from + PAGE_SIZES) this.#pages.delete(from);
    this.#keptPages = this.#pages.size;
  }
}
