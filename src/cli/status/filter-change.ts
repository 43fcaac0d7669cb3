/**
 * The first member of a stopped group sets its filter, so a quick look with `quire consume --group` can replace the
 * filter of an application.
 */

import { describeFilter, type Filter, isSameFilter } from "../../base/filters/filter.ts";
import { printable } from "../../base/text/printable.ts";
import type { Quire } from "../../client/index.ts";

/**
 * Returns the warning to print once the group has accepted a consumer with `filter`. Undefined also if the group is
 * unknown, because it only serves as a hint.
 */
export async function filterChangeWarning(
  quire: Quire,
  name: string,
  filter: Filter | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  const groups = await quire
    .groups()
    .list({ prefix: name, signal })
    .catch(() => []);
  const group = groups.find((listed) => listed.name === name);
  if (group === undefined || isSameFilter(group.filter, filter)) return undefined;
  const change =
    `${filter === undefined ? "removed" : "changed"} the filter of group ${name}: it had ${quoted(group.filter)}, ` +
    `and now has ${quoted(filter)}`;
  return printable(`Warning: this command has ${change}. The next consumer that starts the group sets its own filter.`);
}

const quoted = (filter: Filter | undefined): string => (filter === undefined ? "none" : `[${describeFilter(filter)}]`);
