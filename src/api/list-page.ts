import { limits } from "../base/limits.js";
import { decodePageToken, encodePageToken, tokenAfterPage } from "./page-token.js";
import { fitting } from "./response-size.js";
import { integerOr } from "./validate.js";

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
    const rest = after === undefined ? sorted : sorted.filter((item) => nameOf(item) > after);
    const items = this.#first(rest, bytesOf);
    return { items, nextPageToken: tokenAfterPage(items, rest, this.#selection, nameOf) };
  }

  /** Takes the page from a list in any order. It continues after as many items as the previous pages had. */
  ofItems<Item>(all: readonly Item[], bytesOf: (item: Item) => number): PageContent<Item> {
    const begin = Number(this.#after ?? 0) || 0;
    const items = this.#first(all.slice(begin, begin + this.#size), bytesOf);
    const end = begin + items.length;
    return {
      items,
      nextPageToken:
        end < all.length && items.length > 0 ? encodePageToken({ after: String(end), prefix: this.#selection }) : "",
    };
  }

  #first<Item>(items: readonly Item[], bytesOf: (item: Item) => number): readonly Item[] {
    const selected = items.slice(0, this.#size);
    return selected.slice(0, fitting(selected, limits.responseBytes, bytesOf));
  }
}
