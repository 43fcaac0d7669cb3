import { firstIndexWhere } from "../base/algorithms/first-index-where.ts";
import { limits } from "../base/limits.ts";
import { filterSliced, type Sliced } from "../base/scheduler/sliced.ts";
import { firstSliced } from "../base/scheduler/sort-sliced.ts";
import { decodePageToken, encodePageToken, tokenAfterPage } from "./page-token.ts";
import { fitting } from "./response-size.ts";
import { integerOr } from "./validate.ts";

const SIZE_DEFAULT = 100;

interface ListRequest {
  readonly pageSize: number;
  readonly pageToken: string;
}

interface PageContent<Item> {
  readonly items: readonly Item[];
  readonly nextPageToken: string;
}

/** The page of a list that a request selects. */
export class ListPage {
  readonly #size: number;
  readonly #selection: string;
  readonly #after: string | undefined;

  /**
   * @param selection the other fields of the request; a page token is valid only for the same selection
   * @throws QuireError INVALID_FIELD, INVALID_PAGE_TOKEN
   */
  constructor({ pageSize, pageToken }: ListRequest, selection: string) {
    this.#size = integerOr(pageSize, "page_size", 1, limits.pageSize, SIZE_DEFAULT);
    this.#selection = selection;
    this.#after = decodePageToken(pageToken, selection, "selection and order")?.after;
  }

  /**
   * Takes the page from a list that is sorted by `nameOf`. It continues after the name at which the previous page
   * ended.
   */
  ofNames<Item>(
    sorted: readonly Item[],
    nameOf: (item: Item) => string,
    bytesOf: (item: Item) => number,
  ): PageContent<Item> {
    const after = this.#after;
    const begin = after === undefined ? 0 : firstIndexWhere(sorted, (item) => nameOf(item) > after);
    // One further item shows whether there is a next page.
    const rest = sorted.slice(begin, begin + this.#size + 1);
    const items = this.#first(rest, bytesOf);
    return { items, nextPageToken: tokenAfterPage(items, rest, this.#selection, nameOf) };
  }

  /** Takes the page from a list in any order. It continues after as many items as the previous pages had. */
  ofItems<Item>(all: readonly Item[], bytesOf: (item: Item) => number): PageContent<Item> {
    const begin = this.#skipped;
    const items = this.#first(all.slice(begin, begin + this.#size), bytesOf);
    const end = begin + items.length;
    return {
      items,
      nextPageToken:
        end < all.length && items.length > 0 ? encodePageToken({ after: String(end), prefix: this.#selection }) : "",
    };
  }

  /** Returns the part of an unsorted list that `ofNames` needs, sorted. */
  *sortForNames<Item>(items: readonly Item[], nameOf: (item: Item) => string): Sliced<Item[]> {
    const after = this.#after;
    const rest = after === undefined ? items : yield* filterSliced(items, (item) => nameOf(item) > after);
    return yield* firstSliced(rest, this.#size + 1, (a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  }

  /** Returns the part of an unsorted list that `ofItems` needs, sorted. */
  sortForItems<Item>(items: readonly Item[], compare: (a: Item, b: Item) => number): Sliced<Item[]> {
    return firstSliced(items, this.#skipped + this.#size + 1, compare);
  }

  get #skipped(): number {
    return Math.max(0, Number(this.#after ?? 0) || 0);
  }

  #first<Item>(items: readonly Item[], bytesOf: (item: Item) => number): readonly Item[] {
    const selected = items.slice(0, this.#size);
    return selected.slice(0, fitting(selected, limits.responseBytes, bytesOf));
  }
}
