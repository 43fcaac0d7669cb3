import type { CallLimits } from "../connection/calls.ts";

/** One page of a list. */
export interface StatisticsPage<Item> {
  readonly items: readonly Item[];
  /** The number of selected items on all pages. */
  readonly total: number;
  /** The value of the option `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

export interface PageOptions extends CallLimits {
  /** Selects the items whose names contain this text, without regard to case. Default: all items. */
  readonly contains?: string;
  /** The maximum number of items, 1 to 1,000. Default: 100. */
  readonly pageSize?: number;
  /** `StatisticsPage.next` of the previous page, for the same selection and order. Default: the first page. */
  readonly after?: string;
  /** Sorts by the names that users gave, without regard to case, wherever the order uses names. */
  readonly byDisplayName?: boolean;
}
