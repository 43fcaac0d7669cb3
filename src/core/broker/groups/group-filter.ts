import { QuireError } from "../../../base/errors.ts";
import { describeFilter, type Filter, isSameFilter } from "../../../base/filters/filter.ts";
import { shortened } from "../../../base/shown.ts";
import type { GroupInfo } from "../../cluster/group-info.ts";

/**
 * The filter that a member names. Null if it asks for all records. Undefined if it says nothing, like the clients that
 * know no filters.
 */
export type MemberFilter = Filter | null | undefined;

/**
 * Returns the error for a member that may not enter with its filter. All members of a group have the same one, because
 * each commit passes the records that the committing member has skipped. The first member of an empty group sets the
 * filter, but a member that says nothing never removes one.
 *
 * @param first the member that has been waiting longest to enter, if any
 */
export function filterRefusal(
  name: string,
  asked: MemberFilter,
  group: GroupInfo | undefined,
  first?: { readonly filter?: MemberFilter },
): QuireError | undefined {
  const hasMembers = group !== undefined && group.members.size > 0;
  const inForce = hasMembers ? group.filter : ((first === undefined ? asked : first.filter) ?? undefined);
  if (asked === undefined && group?.filter !== undefined) {
    const remedy =
      "use a client that supports filters and set the same one; " +
      "to remove it from a group without members, enter with an empty filter";
    return inconsistent(
      name,
      group.filter,
      `group ${name} has ${quoted(group.filter)}, and this consumer names none; ${remedy}`,
    );
  }
  if (isSameFilter(asked ?? undefined, inForce)) return undefined;
  const remedy = "use the same one, or stop all members to change it";
  return inconsistent(
    name,
    inForce,
    `this consumer has ${quoted(asked ?? undefined)}, but the members of group ${name} have ${quoted(inForce)}; ` +
      `${remedy}`,
  );
}

const quoted = (filter: Filter | undefined): string =>
  filter === undefined ? "no filter" : `the filter [${shortened(describeFilter(filter))}]`;

const inconsistent = (group: string, inForce: Filter | undefined, message: string): QuireError =>
  new QuireError("INCONSISTENT_GROUP", message, {
    details: { group, inForce: shortened(describeFilter(inForce)) },
    fields: [{ field: "enter.filter", description: `the group has ${quoted(inForce)}` }],
  });
