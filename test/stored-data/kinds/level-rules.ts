/**
 * Commands of the cluster metadata whose effect depends on the feature level at which they are applied. A broker that
 * applied today's rule to an old command would get other topics and queues than its peers.
 */
import { remotingOverTcp } from "../../protocols/rocketmq/support/remoting-pulls.ts";
import { until } from "../../support/until.ts";
import type { Kind } from "./kind.ts";

/** From level 7 on, the name of a dead-letter topic may have capitals. */
export const capitalDeadLetterTopics: Kind<null> = {
  level: 7,
  prepare: ({ quire }) => quire.topic("capitals").create({ partitions: 1 }),
  async write({ quire, round }) {
    await quire.topic("capitals").queue(`round-${round}`).create({ deadLetterTopic: "Dead" });
    return null;
  },
};

/** From level 10 on, a topic whose name has this ending is deleted with its target, and no queue gets such a name. */
export const companionNames: Kind<null> = {
  level: 9,
  async write({ quire, remoting, round, level, isLast }) {
    if (isLast) return null;
    const queue = { name: `queue-${round}.quire-delayed` };
    await quire.amqp().declare("queue", queue);
    if (level >= 10) {
      await quire.topic("timers").create({ partitions: 1 });
      const client = remotingOverTcp(remoting);
      const delayed = { properties: { DELAY: "18" } };
      await until(async () => (await client.send("timers", "delayed", delayed)).code === 0);
      client.close();
      await quire.topic("timers").delete();
      return null;
    }
    // The group uses up an id, which stays as a trace of the topic. A restore would refuse the queue's reserved name.
    await quire.topic(queue.name).queue("trace").create();
    await quire.amqp().delete("queue", queue);
    for (const name of ["target", "target.quire-delayed"]) await quire.topic(name).create({ partitions: 1 });
    await quire.topic("target").delete();
    return null;
  },
};

/** From level 10 on, a topic outlives its queue if another has adopted it, and an adopted backlog keeps its TTL. */
export const adoptedTopics: Kind<null> = {
  level: 9,
  async write({ quire, round }) {
    const amqp = quire.amqp();
    const declarePair = async (vhost: string, name: string): Promise<void> => {
      await amqp.declare("queue", { vhost, name });
      const { topic } = (await amqp.list("queue", { vhost })).find((queue) => queue.name === name) ?? {};
      await amqp.declare("queue", { vhost, name: `${name}-adopter`, arguments: { "x-quire-topic": topic } });
    };
    await declarePair("/", `owner-${round}`);
    await amqp.delete("queue", { name: `owner-${round}` });

    await amqp.declare("vhost", { name: "deleted" });
    await declarePair("deleted", "owner");
    await amqp.delete("vhost", { name: "deleted" });

    const topic = `backlog-${round}`;
    await quire.topic(topic).create({ partitions: 1 });
    await quire.topic(topic).queue("run").create();
    await amqp.declare("policy", { name: "backlogs", pattern: "^backlog", definition: { "message-ttl": 86_400_000 } });
    await amqp.declare("queue", { name: topic, attach: { topic, group: "run" } });
    return null;
  },
};
