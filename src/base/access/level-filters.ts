/**
 * The syntax of filters whose levels are separated by `/`, as MQTT defines it. Stored access rules have such filters,
 * so every build checks and evaluates them, also one without MQTT.
 */

const SHARE = "$share/";

export const FILTER_LEVELS_MAX = 64;

export const isShared = (filter: string): boolean => filter.startsWith(SHARE);

/** Returns FILTER of `$share/GROUP/FILTER`, and other filters unchanged. */
export const withoutShare = (filter: string): string =>
  isShared(filter) ? filter.slice(filter.indexOf("/", SHARE.length) + 1) : filter;

/** Returns why a text is no filter by the standard, or undefined. Accepts `$share/GROUP/FILTER`. */
export function filterProblem(text: string): string | undefined {
  if (text.includes("\0")) return "contains NUL";
  if (isShared(text) && !/^\$share\/[^/+#]+\//.test(text))
    return "must have the form $share/GROUP/FILTER, without + or # in GROUP";
  const filter = withoutShare(text);
  if (filter === "") return "is empty";
  if (/[^/][+#]|\+[^/]/.test(filter)) return "has a wildcard that is not a whole level";
  return /#./s.test(filter) ? "has # before its end" : undefined;
}

export function levelsProblem(text: string): string | undefined {
  const levels = text.split("/").length;
  return levels > FILTER_LEVELS_MAX ? `has ${levels} levels; the limit is ${FILTER_LEVELS_MAX}` : undefined;
}
