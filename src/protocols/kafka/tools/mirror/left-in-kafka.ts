import { QuireError } from "../../../../base/errors.ts";
import { namedThings } from "../../../../base/text/named-things.ts";
import type { TopicChoice } from "../../../../tools/mirror/topic-choice.ts";
import { findLeftOut } from "../../../../tools/state-kinds/searches.ts";
import { DescribeClientQuotasClient } from "../wire-client/generated/describe-client-quotas.ts";
import { DescribeUserScramCredentialsClient } from "../wire-client/generated/describe-user-scram-credentials.ts";
import { ListTransactionsClient } from "../wire-client/generated/list-transactions.ts";
import { listGroups } from "../wire-client/group-offsets.ts";
import type { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import { succeeded } from "../wire-client/kafka-error.ts";
import { brokerConfigs, ownConfigs } from "../wire-client/topic-configs.ts";
import { listAcls } from "./kafka-acls.ts";
import { quireLevelOf } from "./kafka-job-guard.ts";
import { COPIED_CONFIGS } from "./kafka-settings.ts";
import { kafkaShareConfigs } from "./kafka-share-configs.ts";

const QUIRE_SOURCE =
  "delays, priorities and all other job options, queue groups, Quire's consumer groups and schedules, " +
  "because Kafka's protocol does not show them. " +
  "The source is a Quire cluster: use --source-brokers, which also copies Kafka groups. " +
  "Delete the copies first, because a later run cannot add job options";
const CREATED_TOPICS =
  "the automatic creation of topics (auto.create.topics.enable). " +
  "If programs rely on it, set kafka.autoCreateTopics on the target's brokers";

/** Implements `MirrorSource.leftOut` for a cluster that is read through Kafka's protocol. */
export function leftInKafka(
  cluster: KafkaCluster,
  { hasTopic, hasGroup }: TopicChoice,
  { copiesAcls = false } = {},
): Promise<string[]> {
  const { brokers } = cluster;
  return findLeftOut({
    "job options of a Quire cluster": async () => ((await quireLevelOf(cluster)) === undefined ? [] : [QUIRE_SOURCE]),
    async "transactional ids"() {
      const listAt = async (address: string) =>
        succeeded("listing the transactions", await brokers.send(address, ListTransactionsClient, {}));
      const lists = await cluster.retrying(() => Promise.all(cluster.addresses.map(listAt)));
      const ids = lists.flatMap(({ transactionStates }) =>
        transactionStates.map(({ transactionalId }) => transactionalId),
      );
      return namedThings(ids, "transactional id", "the producer state of");
    },
    "positions of share groups": async () =>
      namedThings((await listGroups(cluster, ["share"])).filter(hasGroup), "share group", "the positions of"),
    async "further group configurations"() {
      const names = (await kafkaShareConfigs(cluster)).unusable.flatMap(({ group, name }) =>
        hasGroup(group) ? `${name} of ${group}` : [],
      );
      return namedThings(names, "group configuration");
    },
    async "further topic configurations"() {
      const topics = [...cluster.topics].flatMap(([name, { isInternal }]) =>
        !isInternal && hasTopic(name) ? name : [],
      );
      const names = [...(await ownConfigs(cluster, "topic", topics)).values()].flatMap((own) =>
        own instanceof QuireError ? [] : [...own.keys()],
      );
      const others = names.filter((name) => !COPIED_CONFIGS.includes(name));
      return namedThings(others, "topic configuration");
    },
    async "settings of the brokers"() {
      const configs = await brokerConfigs(cluster, ["auto.create.topics.enable"]);
      return configs.get("auto.create.topics.enable") === "true" ? [CREATED_TOPICS] : [];
    },
    async ACLs() {
      const principals = copiesAcls ? [] : (await listAcls(cluster)).map(({ principal }) => principal);
      return namedThings(principals, "principal", "the ACLs of").map((text) => `${text}; --acls copies them`);
    },
    async users() {
      const response = await cluster.askAny((address) =>
        brokers.send(address, DescribeUserScramCredentialsClient, { users: null }),
      );
      const names = succeeded("listing the users", response).results.map(({ user }) => user);
      return namedThings(names, "user");
    },
    async quotas() {
      const response = await cluster.askAny((address) => brokers.send(address, DescribeClientQuotasClient, {}));
      const names = succeeded("listing the quotas", response).entries?.map(({ entity }) =>
        entity.map(({ entityName }) => entityName ?? "default").join(" "),
      );
      return namedThings(names ?? [], "quota");
    },
  });
}
