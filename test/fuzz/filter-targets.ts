/** The parsers for filters, and the matcher that reads encoded records. */
import { compileFilter } from "../../src/base/filters/compile-filter.ts";
import { encoded, matchesBody } from "../base/filters/records.ts";
import type { Target } from "./target.ts";

const KEY = "orders.*.#.\\#.eu.\\>";
export const WHERE = `NOT (a BETWEEN -1.5 AND 2e3 OR "b-c" NOT IN ('it''s', X'00ff')) AND d LIKE '%a_!%' ESCAPE '!' OR e IS NOT NULL AND f <> TRUE`;
const RECORD = encoded("orders.1.2.#.eu.>", [
  { key: "a", value: "2001" },
  { key: "b-c", value: "it's" },
  { key: "d", value: "xaé%" },
  { key: "e", value: "", isNull: true },
]);
const matcher = compileFilter({ key: KEY, where: WHERE });

export const parser = (name: string, field: "key" | "where", valid: string): Target => ({
  name,
  valid: () => [Buffer.from(valid)],
  parse: (bytes) => matchesBody(compileFilter({ [field]: bytes.toString() }), RECORD),
  refusals: ["INVALID_FIELD"],
  memoryPerByte: 1_000,
});

export const filterTargets: readonly Target[] = [
  parser("a pattern of keys", "key", KEY),
  parser("a condition on headers", "where", WHERE),
  {
    name: "a record for a filter",
    valid: () => [RECORD.subarray(2)],
    parse: (bytes) => matcher.matches(bytes, 0, bytes.length),
    refusals: [],
  },
];
