/**
 * The query parameters that all lists take: `name` with `use_regex`, `sort`, `sort_reverse`, `columns`, `page` and
 * `page_size`.
 */
import { filterInTurns, mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.ts";
import { wholeNumber } from "../../model/json-fields.ts";
import { namePattern, patternProblem } from "../../state/name-pattern.ts";
import { type Answer, badRequest, ok } from "./http-problem.ts";
import { type ApiRequest, laneOf } from "./route.ts";

const PAGE_SIZE = 100;
const PAGE_SIZE_MAX = 500;
const COLUMNS_MAX = 50;
/** Matching takes at most one step for each instruction and each character. */
const STEPS_PER_TURN = 25_000;

/** Returns a filter for these names, which ignores case like RabbitMQ. Undefined if the query has none. */
export async function nameFilterOf(
  request: ApiRequest,
  names: () => Promise<readonly string[]>,
): Promise<((name: string) => boolean) | undefined> {
  const { query, call } = request;
  const wanted = query.get("name") ?? "";
  if (wanted === "") return undefined;
  const lowerCase = wanted.toLowerCase();
  if (query.get("use_regex") !== "true") return (name) => name.toLowerCase().includes(lowerCase);
  const problem = patternProblem(wanted);
  if (problem !== undefined) throw badRequest(`the regular expression in name ${problem}`);
  const pattern = namePattern(wanted, { ignoresCase: true });
  const matching = new Set<string>();
  let steps = 0;
  for (const name of await names()) {
    if (pattern.matches(name)) matching.add(name);
    steps += name.length * pattern.instructions;
    if (steps < STEPS_PER_TURN) continue;
    steps = 0;
    await laneOf(request).turn();
    if (call.remainingMs() === 0 || call.signal.aborted)
      throw badRequest("the regular expression in name takes too long; use a simpler one");
  }
  return (name) => matching.has(name);
}

/** @param totalCount the number of items before the filter of names */
export async function listed(
  items: readonly object[],
  request: ApiRequest,
  totalCount = items.length,
): Promise<Answer> {
  const { query } = request;
  const sorted = await sortedBy(items, request);
  const columns = columnsOf(query);
  const shape = (some: readonly object[]) =>
    columns === undefined ? some : mapInTurns(laneOf(request), some, (item) => pick(item, columns));
  if (!query.has("page")) return ok(await shape(sorted));
  const page = wholeNumber("page", query.get("page"), 1, Number.MAX_SAFE_INTEGER);
  const pageSize = wholeNumber("page_size", query.get("page_size") ?? PAGE_SIZE, 1, PAGE_SIZE_MAX);
  const pageCount = Math.ceil(sorted.length / pageSize);
  if (page > Math.max(1, pageCount))
    throw badRequest(`page_out_of_range: page is ${page}, and the list has ${pageCount}`);
  const onPage = await shape(sorted.slice((page - 1) * pageSize, page * pageSize));
  const counts = { total_count: totalCount, filtered_count: sorted.length, item_count: onPage.length };
  return ok({ ...counts, page, page_size: pageSize, page_count: pageCount, items: onPage });
}

export async function listedByName(items: readonly { readonly name: string }[], request: ApiRequest): Promise<Answer> {
  const matches = await nameFilterOf(request, async () => items.map(({ name }) => name));
  const matching = matches && (await filterInTurns(laneOf(request), items, ({ name }) => matches(name)));
  return await listed(matching ?? items, request, items.length);
}

export function withColumns(item: object, query: URLSearchParams): Answer {
  const columns = columnsOf(query);
  return ok(columns === undefined ? item : pick(item, columns));
}

function columnsOf(query: URLSearchParams): string[][] | undefined {
  const columns = query.get("columns")?.split(",");
  if (columns !== undefined && columns.length > COLUMNS_MAX)
    throw badRequest(`columns has ${columns.length} names; the limit is ${COLUMNS_MAX}`);
  return columns?.map((column) => column.split("."));
}

function valueAt(item: unknown, path: readonly string[]): unknown {
  let value = item;
  for (const key of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as Record<string, unknown>)[key];
  }
  return value;
}

function pick(item: unknown, columns: readonly (readonly string[])[]): unknown {
  if (columns.some((path) => path.length === 0)) return item;
  const present = columns.filter((path) => valueAt(item, path) !== undefined);
  const below = (key: string) => present.filter(([first]) => first === key).map((path) => path.slice(1));
  const keys = new Set(present.map(([key = ""]) => key));
  return Object.fromEntries([...keys].map((key) => [key, pick(valueAt(item, [key]), below(key))]));
}

async function sortedBy(items: readonly object[], request: ApiRequest): Promise<readonly object[]> {
  const path = request.query.get("sort")?.split(".");
  const sorted =
    path === undefined
      ? items
      : await sortInTurns(laneOf(request), items, (a, b) => compare(valueAt(a, path), valueAt(b, path)));
  return request.query.get("sort_reverse") === "true" ? sorted.toReversed() : sorted;
}

function compare(a: unknown, b: unknown): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  const [first, second] = [a, b].map((value) => (typeof value === "object" ? "" : String(value ?? ""))) as [
    string,
    string,
  ];
  return first < second ? -1 : Number(first > second);
}
