/** The real Kafka: the source of a mirror, and the original of the comparison. */
import { join } from "node:path";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { startJava } from "../support/outside-clients/start-java.ts";
import type { Stage } from "./stage.ts";

export interface KafkaAddresses {
  /** By node id, from 1. Clients without a login may do everything. */
  readonly addresses: readonly string[];
  /** The listeners for logins with PLAIN. */
  readonly loginAddresses: readonly string[];
}

interface KafkaOptions {
  readonly brokers?: number;
  /** Each has the password of `passwordOf`. */
  readonly users?: readonly string[];
  readonly settings?: object;
}

export const passwordOf = (user: string): string => `the-password-of-${user}`;

/** Starts brokers with an authorizer, of which the first is the only controller. They answer some seconds later. */
export async function startKafka(stage: Stage, options: KafkaOptions = {}): Promise<KafkaAddresses> {
  const { brokers = 1, users = [], settings } = options;
  const [controller, ...free] = (await freePorts(1 + 2 * brokers)).map((port) => `127.0.0.1:${port}`);
  const addresses = free.slice(0, brokers);
  const loginAddresses = free.slice(brokers);
  const passwords = users.map((user) => ` user_${user}="${passwordOf(user)}"`).join("");
  const start = async (address: string, index: number): Promise<void> => {
    const isController = index === 0;
    const listeners = [`PLAINTEXT://${address}`, `LOGINS://${loginAddresses[index]}`];
    const file = stage.properties(`kafka-${index + 1}`, {
      "node.id": index + 1,
      "process.roles": isController ? "broker,controller" : "broker",
      listeners: isController ? [...listeners, `CONTROLLER://${controller}`] : listeners,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGINS:SASL_PLAINTEXT",
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.voters": `1@${controller}`,
      "log.dirs": join(stage.folder, `kafka-${index + 1}`),
      "sasl.enabled.mechanisms": "PLAIN",
      "listener.name.logins.plain.sasl.jaas.config": `${PLAIN_LOGINS} required${passwords};`,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
      ...internalTopics(brokers),
      "group.initial.rebalance.delay.ms": 0,
      ...settings,
    });
    const format = ["kafka.tools.StorageTool", "format", "--cluster-id", "the-original-of-quire", "--config", file];
    await startJava(stage, "format", format).finish();
    startJava(stage, "kafka", ["kafka.Kafka", file]);
  };
  await Promise.all(addresses.map(start));
  return { addresses, loginAddresses };
}

const PLAIN_LOGINS = "org.apache.kafka.common.security.plain.PlainLoginModule";

/** One replica and few partitions save CPU time. */
const internalTopics = (partitions: number): object => ({
  "offsets.topic.replication.factor": 1,
  "offsets.topic.num.partitions": partitions,
  "transaction.state.log.replication.factor": 1,
  "transaction.state.log.min.isr": 1,
  "transaction.state.log.num.partitions": partitions,
  "share.coordinator.state.topic.replication.factor": 1,
  "share.coordinator.state.topic.min.isr": 1,
  "share.coordinator.state.topic.num.partitions": partitions,
});
