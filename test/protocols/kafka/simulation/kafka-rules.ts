/** The ways of Kafka clients to the records of a topic. */
import { DeleteRecordsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/delete-records.ts";
import { DeleteTopicsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/delete-topics.ts";
import { FetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { IncrementalAlterConfigsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaConnection } from "../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { saslLogin } from "../../../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { CHANGED_RETENTION_MS, type Data, type Way } from "../../../simulation/run/permissions/repertoire.ts";
import { rulesFeature } from "../../../simulation/run/permissions/rules-feature.ts";
import { CALL_MS, type Visitor } from "../../../simulation/run/permissions/visitor.ts";
import { kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";

const TOPIC_RESOURCE = 2;
const timeoutMs = CALL_MS;

/** The operator finds the leader, so that a refused Metadata request hides no missing check. */
function connect(user: Visitor, { topic }: Data): Promise<KafkaConnection> {
  const { operator, life } = user.trial;
  return user.keep("kafka", async () => {
    const [partition] = await operator.topic(topic).partitions();
    const leader = life.stage.brokers.find(({ nodeId }) => nodeId === partition?.leader);
    const { connectSocket } = life.stage.network.portsOf(life.process);
    const connection = await KafkaConnection.open(`${leader?.machine.name}:9092`, {
      clock: life.process.clock,
      connectSocket,
    });
    user.trial.atEnd(() => connection.close());
    const { secret, isToken } = user.credentials;
    await saslLogin(connection, { mechanism: isToken ? "PLAIN" : "SCRAM-SHA-256", user: user.name, password: secret });
    return connection;
  });
}

const way = (
  door: Way["doors"][0],
  operation: string,
  act: (connection: KafkaConnection, topic: string, mark: string) => Promise<unknown>,
): Way => ({
  doors: [door],
  needs: [`${operation} topic TOPIC`],
  open: connect,
  act: async (user, data) => act(await connect(user, data), data.topic, user.mark),
});

const ways = {
  "fetch with Kafka": way("topic read", "read", async (connection, topic) => {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 65_536 }] }];
    const { responses } = await connection.send(FetchClient, 12, { maxWaitMs: 0, minBytes: 0, topics });
    return responses[0]?.partitions[0]?.records;
  }),
  "produce with Kafka": way("topic written", "write", (connection, name, mark) => {
    const topicData = [{ name, partitionData: [{ index: 0, records: kafkaBatch([kafkaRecord(null, mark, -1)]) }] }];
    return connection.send(ProduceClient, 11, { acks: -1, timeoutMs, topicData });
  }),
  "alter a configuration with Kafka": way("topic changed", "alter", (connection, resourceName) => {
    const configs = [{ name: "retention.ms", value: String(CHANGED_RETENTION_MS), configOperation: 0 }];
    return connection.send(IncrementalAlterConfigsClient, 1, {
      resources: [{ resourceType: TOPIC_RESOURCE, resourceName, configs }],
    });
  }),
  "delete records with Kafka": way("topic emptied", "delete", (connection, name) =>
    connection.send(DeleteRecordsClient, 2, {
      topics: [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }],
      timeoutMs,
    }),
  ),
  "delete the topic with Kafka": way("topic destroyed", "delete", (connection, name) =>
    connection.send(DeleteTopicsClient, 5, { topicNames: [name], timeoutMs }),
  ),
};

export const kafkaRules = rulesFeature("kafka rules", { scenes: {}, ways }, { listeners: ["kafka"] });
