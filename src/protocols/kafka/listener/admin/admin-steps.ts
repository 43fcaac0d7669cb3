/** The steps that all administrative requests share: bounds, permissions and the audit log. */

import type { Operation, Resource } from "../../../../base/access/access.ts";
import { QuireError } from "../../../../base/errors.ts";
import { finish, runSliced, visitEach } from "../../../../base/scheduler/sliced.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import type { KafkaCall } from "../server/api.ts";
import { refuse, shown } from "./refusal.ts";

/**
 * The maximum number of topics, partitions, ACLs or users in one request. Each can cost a request to the controller,
 * and a message in the response.
 */
export const ITEMS_MAX = 10_000;
/** A new topic waits for its leaders, so a few items overlap. More would hold up the controller. */
const ITEMS_AT_A_TIME = 16;

/**
 * Kafka has no error for a whole request of these kinds. Unless the caller reports it for each item, it closes the
 * connection.
 *
 * @throws QuireError INVALID_FIELD
 */
export function checkCount(count: number, what: string, limit = ITEMS_MAX): void {
  if (count > limit)
    throw new QuireError("INVALID_FIELD", `a request names ${count} ${what}; the limit is ${limit}: split it`);
}

/** A refused item waits for nothing, so thousands of them would stop the heartbeats if the lane did not pace them. */
export const answerEach = <Item, Answer>(
  { lane }: Pick<KafkaCall, "lane">,
  items: readonly Item[],
  answer: (item: Item) => Promise<Answer>,
): Promise<Answer[]> => mapSome(items, ITEMS_AT_A_TIME, answer, lane);

/** Like `flatMap`, in the turns of the caller, for all topics, rules or users of the cluster. */
export async function flatMapAll<Item, Row>(
  { lane }: Pick<KafkaCall, "lane">,
  items: Iterable<Item>,
  rowsOf: (item: Item) => readonly Row[],
): Promise<Row[]> {
  const rows: Row[] = [];
  const collecting = visitEach(items, (item) => {
    for (const row of rowsOf(item)) rows.push(row);
  });
  await (lane === undefined ? finish(collecting) : runSliced(lane, collecting));
  return rows;
}

/** Returns the first item with each key, and whether the request repeats that key. */
export function distinct<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
): { readonly item: Item; readonly isRepeated: boolean }[] {
  const byKey = new Map<string, { item: Item; isRepeated: boolean }>();
  for (const item of items) {
    const known = byKey.get(keyOf(item));
    if (known === undefined) byKey.set(keyOf(item), { item, isRepeated: false });
    else known.isRepeated = true;
  }
  return [...byKey.values()];
}

export const refuseRepeated = (name: string): never =>
  refuse("INVALID_REQUEST", `the request names ${shown(name)} more than once; name it once`);

/** @throws QuireError PERMISSION_DENIED */
export async function need(call: KafkaCall, operation: Operation, resource: Resource, name = ""): Promise<void> {
  if (!(await call.may(operation, resource, name))) refuseOperation(call, operation, resource, name);
}

/** @throws QuireError PERMISSION_DENIED */
export function refuseOperation(call: KafkaCall, operation: Operation, resource: Resource, name: string): never {
  const object = resource === "cluster" ? "the cluster" : `${resource} ${shown(name)}`;
  throw new QuireError(
    "PERMISSION_DENIED",
    `user ${call.caller.principal} may not ${operation} ${object}; an administrator can add a rule or an ACL`,
    {
      details: { resource },
    },
  );
}
