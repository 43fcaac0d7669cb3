/** Translates tag and SQL92 filters to Quire's filters. */
import { QuireError } from "../../../base/errors.ts";
import { conditionText } from "../../../base/filters/condition-text.ts";
import { checkText, type Filter, type FilterText, refuseText } from "../../../base/filters/filter.ts";
import { type Condition, parseCondition } from "../../../base/filters/parse-condition.ts";
import { filterLimits } from "../../../base/limits.ts";
import { RocketmqHeader } from "./headers.ts";
import { type FilterExpression, FilterType } from "./messages.ts";
import { ALWAYS, oneOf, SelectorParser } from "./selector-parser.ts";
import { Code, Refusal } from "./status.ts";

/** Clients send their filter with each receive, so the translations are cached by its text. */
const CACHED_MAX = 1_000;
const ofTags = new Map<string, Filter | undefined>();
const ofSql = new Map<string, Filter | undefined>();

/**
 * Returns the filter in normal form, or undefined for all messages. Spaces, the case of keywords and the order of tags
 * do not change the result.
 *
 * @throws Refusal ILLEGAL_FILTER_EXPRESSION
 */
export function filterOf(given: FilterExpression | null | undefined): Filter | undefined {
  if (given == null) return undefined;
  const { type, expression: text } = given;
  const cache = type === FilterType.SQL ? ofSql : ofTags;
  if (cache.has(text)) return cache.get(text);
  const filter = translate({ field: "the filter", text }, type === FilterType.SQL);
  if (cache.size >= CACHED_MAX) cache.clear();
  cache.set(text, filter);
  return filter;
}

function translate(source: FilterText, isSql: boolean): Filter | undefined {
  try {
    const condition = isSql ? new SelectorParser(source).whole() : parseTags(source);
    if (condition === ALWAYS) return undefined;
    const where = conditionText(condition);
    // The translation can be larger than its source, and a leader must be able to compile it.
    parseCondition({ field: "the filter, translated to", text: where });
    return { where };
  } catch (thrown) {
    throw thrown instanceof QuireError ? new Refusal(Code.ILLEGAL_FILTER_EXPRESSION, thrown.message) : thrown;
  }
}

function parseTags(source: FilterText): Condition {
  checkText(source, filterLimits.whereBytes);
  const { text } = source;
  if (["", "*"].includes(text.trim())) return ALWAYS;
  // No tag contains a bar, so this mistake would skip the messages for good.
  const bar = text.replaceAll("||", "  ").indexOf("|");
  if (bar >= 0) refuseText(source, bar, "has a single |", "separate tags with ||");
  const tags = [...new Set(text.split("||").map((tag) => tag.trim()))].filter((tag) => tag !== "");
  if (tags.length === 0 || tags.length > filterLimits.values)
    refuseText(source, undefined, `has ${tags.length} tags`, `name 1 to ${filterLimits.values}, or write *`);
  return oneOf(RocketmqHeader.tag, tags.sort());
}
