import type { Queue, QueueOptions, Quire } from "../../client/index.js";
import { Fields } from "./fields.js";
import type { CountAnswer } from "./messages.js";
import type { ApiRequest, Route } from "./routes.js";

const SETTINGS: readonly (keyof QueueOptions)[] = [
  "retries",
  "limits",
  "tenantLimits",
  "keepFinished",
  "deadLetterTopic",
  "onExpiry",
  "afterDeadLetter",
  "filter",
  "abandonAfterMs",
  "strict",
];

export const queueOf = (quire: Quire, { topic, group }: ApiRequest): Queue => quire.topic(topic).queue(group);

/** A change of a group whose request has the given fields. */
export const queueChange = (action: string, known: readonly string[], run: (queue: Queue, fields: Fields) => Promise<unknown>): Route => ({
  kind: "change",
  path: `/queues/:topic/:group/${action}`,
  run: (quire, request) => run(queueOf(quire, request), Fields.ofBody(request.body, known)),
});

/** The requests that show and change single queue groups. */
export const queueRoutes: readonly Route[] = [
  {
    kind: "read",
    path: "/queues/:topic/:group",
    async run(quire, request) {
      Fields.ofQuery(request.query, []);
      return await queueOf(quire, request).describe();
    },
  },
  {
    kind: "change",
    path: "/queues/:topic/:group/update",
    run(quire, request) {
      Fields.ofBody(request.body, SETTINGS);
      // The client checks the values, and the names inside them.
      return queueOf(quire, request).update(request.body as QueueOptions);
    },
  },
  queueChange("pause", [], (queue) => queue.pause()),
  queueChange("resume", [], (queue) => queue.resume()),
  queueChange("delete", [], (queue) => queue.delete()),
  queueChange("drain", [], async (queue): Promise<CountAnswer> => ({ count: await queue.drain() })),
];
