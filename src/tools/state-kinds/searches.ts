/** The searches that several kinds of state, or several commands, share. */

import { allows } from "../../base/access/access.ts";
import { QuireError } from "../../base/errors.ts";
import { namedThings } from "../../base/text/named-things.ts";
import { scopedTitle } from "../../base/topics/display-name.ts";
import type { QueueDescription, Quire } from "../../client/index.ts";

/** The kinds of state, each with a search that returns texts for what exists of it. */
type Searches = Readonly<Record<string, () => Promise<readonly string[]>>>;

/**
 * A failed search must not fail a copy, so it only names its kind. A Kafka cluster that is too old for a search has no
 * such state.
 */
export async function findLeftOut(searches: Searches): Promise<string[]> {
  const found = Object.entries(searches).map(([kind, search]) =>
    search().catch((thrown: unknown) => {
      if (!(thrown instanceof QuireError)) throw thrown;
      return thrown.reason === "UNSUPPORTED" ? [] : [`any ${kind}, which could not be listed (${thrown.reason})`];
    }),
  );
  return (await Promise.all(found)).flat();
}

/** Lists hide what the user may not describe. @param topics names and patterns */
export async function hiddenFromUser(quire: Quire, topics: readonly string[]): Promise<string[]> {
  const { unrestricted, rules, user } = await quire.security.caller();
  const hides = (resource: "topic" | "group", pattern: string): boolean =>
    !unrestricted && !allows(rules, { operation: "describe", resource, name: pattern.replace(/\*.*/s, "*") });
  const kinds = [
    ...(topics.some((pattern) => hides("topic", pattern)) ? ["topics"] : []),
    ...(hides("group", "*") ? ["groups"] : []),
  ];
  return kinds.length === 0 ? [] : [`any ${kinds.join(" and ")} that user ${user || "anonymous"} may not describe`];
}

/** Names the users, rules and quotas of a cluster, except those that its copy has too. */
export async function accessOf(source: Quire, copy?: Quire): Promise<string[]> {
  const read = async (quire: Quire | undefined) => {
    if (quire === undefined) return { users: [], rules: [], quotas: [] };
    const [users, rules, quotas] = await Promise.all([
      quire.security.users(),
      quire.security.rules(),
      quire.security.quotas(),
    ]);
    return { users: users.map(({ name }) => name), rules, quotas };
  };
  const [own, other] = await Promise.all([read(source), read(copy)]);
  const present = new Set(
    Object.values(other)
      .flat()
      .map((item) => JSON.stringify(item)),
  );
  const lacks = (item: unknown): boolean => !present.has(JSON.stringify(item));
  const principals = own.rules.filter(lacks).map(({ principal }) => principal);
  const limited = own.quotas.filter(lacks).map(({ user, clientId }) => `${user} ${clientId}`.trim());
  return [
    ...namedThings(own.users.filter(lacks), "user"),
    ...namedThings(principals, "principal", "the rules for"),
    ...namedThings(limited, "quota"),
  ];
}

export function namedQueues(
  queues: readonly Pick<QueueDescription, "topic" | "group" | "amqpQueue">[],
  before: string,
): string[] {
  const names = queues.map(({ topic, group, amqpQueue }) =>
    amqpQueue === undefined ? `${group} of ${topic}` : scopedTitle("AMQP queue", amqpQueue),
  );
  return namedThings(names, "queue group", before);
}
