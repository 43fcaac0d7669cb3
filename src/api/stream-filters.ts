import type { RecordMatcher } from "../base/filters/compile-filter.ts";
import { isSameFilter, normalFilter } from "../base/filters/filter.ts";
import { filterLimits } from "../base/limits.ts";
import type { FilterMessage } from "../wire/messages/messages.ts";
import { filterField, refuseField } from "./validate.ts";

/** The compiled filters of one stream. Its subscriptions share them, because one can take 100 KiB. */
export class StreamFilters {
  readonly #inUse: () => readonly (RecordMatcher | undefined)[];
  #known: RecordMatcher[] = [];

  /** @param inUse returns the filter of each subscription */
  constructor(inUse: () => readonly (RecordMatcher | undefined)[]) {
    this.#inUse = inUse;
  }

  /** @throws QuireError as `filterField` */
  compile(message: FilterMessage | undefined, field: string): RecordMatcher | undefined {
    const filter = normalFilter(message);
    if (filter === undefined) return undefined;
    const known = this.#known.find((matcher) => isSameFilter(matcher.filter, filter));
    if (known !== undefined) return known;
    const { perStream } = filterLimits;
    if (this.#known.length >= perStream)
      this.#known = [...new Set(this.#inUse())].filter((matcher) => matcher !== undefined);
    if (this.#known.length >= perStream)
      refuseField(field, `exceeds the limit of ${perStream} different filters on a stream`, "open another stream");
    const matcher = filterField(message, field);
    if (matcher !== undefined) this.#known.push(matcher);
    return matcher;
  }
}
