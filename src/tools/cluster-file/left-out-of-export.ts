import { namedThings } from "../../base/text/named-things.js";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.js";
import { suspendedIn } from "../../client/backup/authored-routes.js";
import { findLeftOut, namedQueues } from "../../client/backup/left-out.js";
import type { Quire } from "../../client/index.js";

/** Names the state that a reader could take for a definition, and that the cluster has. */
export const leftOutOfExport = (quire: Quire): Promise<string[]> =>
  findLeftOut({
    async "consumer groups"() {
      const names = (await quire.groups().list({ withKafka: true })).map(({ name }) => name);
      return namedThings(names, "consumer group");
    },
    async pauses() {
      const paused = (await quire.queues()).filter((queue) => queue.paused);
      return namedQueues(paused, "the pause of");
    },
    schemas: async () => ((await quire.topics({ prefix: SCHEMAS_TOPIC })).some(({ name }) => name === SCHEMAS_TOPIC) ? ["schemas"] : []),
    "authors of routes": () =>
      suspendedIn(quire, async () => {
        const calls = await quire.backupCalls();
        return { ...(await quire.amqp().storedObjects({ withAuthors: true })), group: await calls.queues(), schedule: await calls.schedules() };
      }),
    async secrets() {
      const names = (await quire.security.users()).flatMap(({ name, hasPassword, tokens }) => (hasPassword || tokens.length > 0 ? name : []));
      return namedThings(names, "user", "the passwords and tokens of");
    },
    async "MQTT sessions"() {
      const { topics } = await (await quire.backupCalls()).mqtt.sources();
      return topics.length > 0 ? ["MQTT's sessions, retained messages and defaultPartitions"] : [];
    },
  });
