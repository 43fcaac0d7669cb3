import { AMQP_LEVEL, EXACT_COPIES_LEVEL, KAFKA_LEVEL, ROCKETMQ_LEVEL } from "../../base/feature-level.js";
import { namedThings } from "../../base/text/named-things.js";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.js";
import { suspendedIn } from "../../client/backup/authored-routes.js";
import { accessOf, findLeftOut, hiddenFromUser, namedQueues, ofCounters, ofNamedProducers, ofRetryingJobs } from "../../client/backup/left-out.js";
import type { Quire } from "../../client/index.js";
import { bindingName } from "../../protocols/amqp/model/descriptions.js";
import type { TopicChoice } from "./topic-choice.js";

/**
 * Implements `MirrorSource.leftOut` for a Quire cluster. The topics of AMQP queues and of MQTT have notices of their own.
 *
 * @param isFirst whether to name the state that changes all the time too
 */
export async function leftInQuire(
  { source, target }: Record<"source" | "target", Quire>,
  choice: TopicChoice,
  { isFirst }: { readonly isFirst: boolean },
): Promise<string[]> {
  const { hasTopic, hasGroup } = choice;
  const [from, to] = await Promise.all([source.backupCalls(), target.backupCalls()]);
  const featureLevel = Math.min(from.featureLevel, to.featureLevel);
  return await findLeftOut({
    "hidden topics and groups": () => hiddenFromUser(source, choice.patterns),
    "users, rules and quotas": () => accessOf(source, target),
    async schedules() {
      const names = (await source.schedules()).flatMap(({ topic, name }) => (hasTopic(topic) ? `${name} of ${topic}` : []));
      return namedThings(names, "schedule");
    },
    async schemas() {
      const exists = (await source.topics({ prefix: SCHEMAS_TOPIC })).some(({ name }) => name === SCHEMAS_TOPIC);
      return exists && !hasTopic(SCHEMAS_TOPIC) ? [`the schemas in the topic ${SCHEMAS_TOPIC}`] : [];
    },
    async "dead letters"() {
      const queues = (await source.queues()).filter(({ topic, group }) => hasTopic(topic) && hasGroup(group));
      const withDead = queues.filter(({ dead, heldKeys }) => dead > heldKeys);
      const abandoning = queues.filter(({ abandonAfterMs }) => abandonAfterMs !== undefined);
      return [
        ...namedQueues(withDead, "the list of dead letters of"),
        ...namedQueues(abandoning, "the setting abandonAfterMs of"),
        ...ofRetryingJobs(queues, featureLevel),
        ...(isFirst ? ofCounters(queues) : []),
      ];
    },
    "named producers": async () => (isFirst ? await ofNamedProducers(source, hasTopic) : []),
    "authors of routes": () =>
      suspendedIn(source, async () => ({ group: (await from.queues()).filter(({ topic, group }) => hasTopic(topic) && hasGroup(group)) })),
    async "half messages"() {
      if (from.featureLevel < ROCKETMQ_LEVEL) return [];
      const topics = (await source.halfMessages().count()).topics.map(({ topic }) => topic);
      return namedThings(topics.filter(hasTopic), "topic", "the half messages of");
    },
    async "AMQP objects"() {
      const [own, present] = await Promise.all([amqpObjectsOf(source), amqpObjectsOf(target)]);
      const lacking = [...own].filter((name) => !present.has(name));
      return namedThings(lacking, "AMQP object");
    },
    async "metadata of Kafka offsets"() {
      if (featureLevel >= EXACT_COPIES_LEVEL) return [];
      const names = (await from.kafkaGroups()).map(({ name }) => name).filter(hasGroup);
      const [level, part] = featureLevel < KAFKA_LEVEL ? [KAFKA_LEVEL, "the offsets"] : [EXACT_COPIES_LEVEL, "any offset metadata"];
      return namedThings(names, "Kafka group", `below feature level ${level}, ${part} of`);
    },
  });
}

async function amqpObjectsOf(quire: Quire): Promise<Set<string>> {
  if ((await quire.backupCalls()).featureLevel < AMQP_LEVEL) return new Set();
  const lists = await quire.amqp().storedObjects({});
  return new Set([
    ...lists.vhost.flatMap(({ name }) => (name === "/" ? [] : `virtual host ${name}`)),
    ...(["exchange", "policy", "queue"] as const).flatMap((kind) => lists[kind].map(({ name, vhost }) => `${kind} ${name} in ${vhost}`)),
    ...lists.binding.map((binding) => `binding from ${bindingName(binding)} in ${binding.vhost}`),
  ]);
}
