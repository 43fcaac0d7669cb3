import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { StatisticsPage } from "../../../client/index.js";
import { formatCount, plural } from "../model/format.js";
import { usePolled } from "../shell/polled.js";
import { withQuery } from "../shell/requests.js";
import { changeQuery, route } from "../shell/route.js";
import { Filter } from "./filter.js";
import { Loaded } from "./state.js";
import { type Column, Table } from "./table.js";

const PAGE_SIZE = 100;
const POLL_MS = 2_000;

interface PagedTableProps<Item> {
  /** The request that returns the pages. */
  readonly path: string;
  /** What one row is, such as "topic". */
  readonly thing: string;
  readonly columns: readonly Column<Item>[];
  readonly keyOf: (item: Item) => string;
  readonly href: (item: Item) => string;
  readonly orderDefault: string;
  /** Shown if there are no rows, and no filter. */
  readonly empty: ComponentChildren;
}

/** A list that the server filters, sorts and divides into pages of 100 rows. The address of the page keeps the filter and the order. */
export function PagedTable<Item>({ path, thing, columns, keyOf, href, orderDefault, empty }: PagedTableProps<Item>) {
  const { query } = route.value;
  const contains = query.get("contains") ?? "";
  const order = query.get("order") ?? orderDefault;
  /** The tokens of the pages up to the present one. */
  const pages = useSignal<readonly string[]>([]);
  const polled = usePolled<StatisticsPage<Item>>(withQuery(path, { contains, order, after: pages.value.at(-1), pageSize: PAGE_SIZE }), POLL_MS);
  const select = (changes: Readonly<Record<string, string>>): void => {
    pages.value = [];
    changeQuery(changes);
  };
  const first = pages.value.length * PAGE_SIZE;
  return (
    <>
      <div class="toolbar">
        <Filter label={`Filter ${thing}s by name`} value={contains} onChange={(value) => select({ contains: value })} />
        <span class="muted" role="status">
          {polled.answer !== undefined && plural(polled.answer.total, thing)}
        </span>
      </div>
      <Loaded polled={polled} rows={12}>
        {({ items, total, next }) => (
          <>
            {items.length > 0 && (
              <Table label={`${thing}s`} columns={columns} rows={items} keyOf={keyOf} href={href} order={order} onOrder={(value) => select({ order: value })} />
            )}
            {items.length === 0 &&
              (contains === "" ? (
                empty
              ) : (
                <p class="empty">
                  No {thing} has “{contains}” in its name.
                </p>
              ))}
            {(next !== undefined || first > 0) && (
              <nav class="pages" aria-label="Pages">
                <button
                  type="button"
                  disabled={first === 0}
                  onClick={() => {
                    pages.value = pages.value.slice(0, -1);
                  }}
                >
                  Previous
                </button>
                <span>
                  {formatCount(first + 1)}–{formatCount(first + items.length)} of {formatCount(total)}
                </span>
                <button
                  type="button"
                  disabled={next === undefined}
                  onClick={() => {
                    // While a page loads, `next` still is the token of that page.
                    if (next !== undefined && next !== pages.value.at(-1)) pages.value = [...pages.value, next];
                    scrollTo(0, 0);
                  }}
                >
                  Next
                </button>
              </nav>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
