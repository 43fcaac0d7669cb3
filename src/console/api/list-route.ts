import { limits, MIB } from "../../base/limits.ts";
import type { Quire, StatisticsPage } from "../../client/index.ts";
import { Fields } from "./fields.ts";
import { PAGE_FIELDS } from "./read-routes.ts";
import type { Route } from "./routes.ts";

const PAGE_SIZE_DEFAULT = 100;
/** An estimate for the longest lists, which have 50,000 items. */
const LIST_BYTES = 16 * MIB;

/**
 * Filters and pages a list that the client returns whole, in its own order. The filter searches `textsOf` each item.
 */
export const listRoute = <Item>(
  path: string,
  list: (quire: Quire) => Promise<readonly Item[]>,
  textsOf: (item: Item) => readonly string[],
): Route => ({
  kind: "read",
  path,
  memoryBytes: LIST_BYTES,
  async run(quire, { query }): Promise<Pick<StatisticsPage<Item>, "items" | "total" | "next">> {
    const fields = Fields.ofQuery(query, PAGE_FIELDS);
    const contains = fields.text("contains")?.toLowerCase() ?? "";
    const start = fields.wholeNumber("after") ?? 0;
    const end = start + (fields.wholeNumber("pageSize", { min: 1, max: limits.pageSize }) ?? PAGE_SIZE_DEFAULT);
    const found = (await list(quire)).filter((item) =>
      textsOf(item).some((text) => text.toLowerCase().includes(contains)),
    );
    return { items: found.slice(start, end), total: found.length, next: end < found.length ? String(end) : undefined };
  },
});
