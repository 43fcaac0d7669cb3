import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import type { StatisticsPage } from "../../../client/index.ts";
import { formatCount, plural } from "../model/format.ts";
import { usePolled } from "../shell/polled.ts";
import { withQuery } from "../shell/requests.ts";
import { changeQuery, route } from "../shell/route.ts";
import { Filter } from "./filter.tsx";
import { Loaded } from "./state.tsx";
import { type Column, Table } from "./table.tsx";

const PAGE_SIZE = 100;
const POLL_MS = 2_000;

/** For a list that has one order, and that the server reads whole for each request. */
export const WHOLE_LIST = { orderDefault: "", pollMs: 30_000 };

interface PagedTableProps<Item, Answer> {
  /** The request that returns the pages. */
  readonly path: string;
  /** What one row is, such as "topic". */
  readonly thing: string;
  /** Default: `thing` with an s. */
  readonly things?: string;
  /** What the filter searches. Default: "name". */
  readonly searched?: string;
  readonly columns: readonly Column<Item>[];
  /** Returns a last column. Its buttons call `reload` after a change. */
  readonly actions?: ((reload: () => void) => Column<Item>) | undefined;
  /** Returns the buttons beside the filter. */
  readonly tools?: (reload: () => void, answer: Answer | undefined) => ComponentChildren;
  readonly keyOf: (item: Item) => string;
  readonly href?: (item: Item) => string;
  readonly orderDefault: string;
  /** Default: two seconds. */
  readonly pollMs?: number;
  /** Returns the notes above the rows. */
  readonly warningsOf?: (answer: Answer) => readonly string[];
  /** Shown if there are no rows, and no filter. */
  readonly empty: ComponentChildren;
  /** Returns what to show in place of `empty`, if the answer explains why there are no rows. */
  readonly whyEmpty?: (answer: Answer) => ComponentChildren;
}

/**
 * A list that the server filters, sorts and divides into pages of 100 rows. The address of the page keeps the filter
 * and the order.
 */
export function PagedTable<Item, Answer extends StatisticsPage<Item> = StatisticsPage<Item>>(
  props: PagedTableProps<Item, Answer>,
) {
  const {
    path,
    thing,
    things = `${thing}s`,
    searched = "name",
    actions,
    keyOf,
    href,
    orderDefault,
    warningsOf,
    empty,
  } = props;
  const { query } = route.value;
  const contains = query.get("contains") ?? "";
  const order = query.get("order") ?? orderDefault;
  /** The tokens of the pages up to the present one. */
  const pages = useSignal<readonly string[]>([]);
  // A token is valid only for the request that has returned it.
  const pathOfPages = useRef(path);
  if (pathOfPages.current !== path) {
    pathOfPages.current = path;
    pages.value = [];
  }
  const polled = usePolled<Answer>(
    withQuery(path, { contains, order, after: pages.value.at(-1), pageSize: PAGE_SIZE }),
    props.pollMs ?? POLL_MS,
  );
  const select = (changes: Readonly<Record<string, string>>): void => {
    pages.value = [];
    changeQuery(changes);
  };
  const columns = actions === undefined ? props.columns : [...props.columns, actions(polled.retry)];
  const first = pages.value.length * PAGE_SIZE;
  return (
    <>
      <div class="toolbar">
        <Filter
          label={`Filter ${things} by ${searched}`}
          value={contains}
          onChange={(value) => select({ contains: value })}
        />
        <span class="muted" role="status">
          {polled.answer !== undefined && plural(polled.answer.total, thing, things)}
        </span>
        {props.tools?.(polled.retry, polled.answer)}
      </div>
      {polled.answer !== undefined &&
        warningsOf?.(polled.answer).map((warning) => (
          <p key={warning} class="note warning">
            {warning}
          </p>
        ))}
      <Loaded polled={polled} rows={12}>
        {({ items, total, next }) => (
          <>
            {items.length > 0 && (
              <Table
                label={things}
                columns={columns}
                rows={items}
                keyOf={keyOf}
                href={href}
                order={order}
                onOrder={(value) => select({ order: value })}
              />
            )}
            {items.length === 0 &&
              (contains === "" ? (
                (polled.answer && props.whyEmpty?.(polled.answer)) || empty
              ) : (
                <p class="empty">
                  No {thing} has “{contains}” in its {searched}.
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
