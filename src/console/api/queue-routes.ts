import { QUEUE_OPTION_NAMES } from "../../base/queues/queue-setting-rows.ts";
import type { Queue, QueueOptions, Quire } from "../../client/index.ts";
import type { Fields } from "./fields.ts";
import type { CountAnswer } from "./messages.ts";
import { type ApiRequest, changeRoute, type Route, readRoute } from "./routes.ts";

/** The order of a group cannot change. */
const SETTINGS = QUEUE_OPTION_NAMES.filter((name) => name !== "order");

export const queueOf = (quire: Quire, { topic, group }: ApiRequest): Queue => quire.topic(topic).queue(group);

/** A change of a group whose request has the given fields. */
export const queueChange = (
  action: string,
  known: readonly string[],
  run: (queue: Queue, fields: Fields) => Promise<unknown>,
): Route =>
  changeRoute(`/queues/:topic/:group/${action}`, known, (quire, fields, request) =>
    run(queueOf(quire, request), fields),
  );

/** The requests that show and change single queue groups. */
export const queueRoutes: readonly Route[] = [
  readRoute("/queues/:topic/:group", [], (quire, _, request) => queueOf(quire, request).describe()),
  // The client checks the values, and the names inside them.
  changeRoute("/queues/:topic/:group/update", SETTINGS, (quire, _, request) =>
    queueOf(quire, request).update(request.body as QueueOptions),
  ),
  queueChange("pause", [], (queue) => queue.pause()),
  queueChange("resume", [], (queue) => queue.resume()),
  queueChange("delete", [], (queue) => queue.delete()),
  queueChange("drain", [], async (queue): Promise<CountAnswer> => ({ count: await queue.drain() })),
];
