/** Administration for the flows whose routes are topics and groups of Quire. */
import { type Quire, QuireError } from "quiremq";
import type { Route } from "./flow.ts";

export const createTopic = (admin: Quire, { kind, topic }: Route): Promise<unknown> =>
  admin.topic(topic).create({ partitions: kind === "owner" ? 1 : 3, ifNotExists: true });

export async function removeOwnTopic(admin: Quire, { kind, topic }: Route): Promise<void> {
  if (kind === "owner") await admin.topic(topic).delete().catch(unlessNotFound);
}

/** Queue groups do not expire. That of an owner ends with its topic. */
export async function removeQueue(admin: Quire, route: Route): Promise<void> {
  if (route.kind === "guest") await admin.topic(route.topic).queue(route.group).delete().catch(unlessNotFound);
  await removeOwnTopic(admin, route);
}

function unlessNotFound(thrown: unknown): void {
  if (!(thrown instanceof QuireError && thrown.status === "NOT_FOUND")) throw thrown;
}
