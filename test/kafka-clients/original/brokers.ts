/** The connections of one sequence to one cluster. */
import assert from "node:assert/strict";
import { QuireError } from "../../../src/base/errors.ts";
import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import { KafkaConnection } from "../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { saslLogin } from "../../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { ALL_CODECS } from "../../protocols/kafka/protocol/generated/all-codecs.ts";
import { until } from "../../support/until.ts";
import { type KafkaAddresses, passwordOf } from "../start-kafka.ts";
import type { Target } from "./step.ts";

export const NODE_IDS = [1, 2, 3];
export const CODECS = new Map(ALL_CODECS.map(({ client }) => [client.name, client]));

/** A decoded response. The comparison treats all APIs alike, so it has no static type. */
// biome-ignore lint/suspicious/noExplicitAny: see above
export type Answer = any;

/** The answer of a broker that closes the connection. */
export const CLOSED = { isClosed: true };

export interface Call {
  readonly api: string;
  readonly version: number;
  readonly request: object;
  readonly client?: string | undefined;
  readonly user?: string | undefined;
}

/** Every client retries these, because they pass by themselves. */
const TRANSIENT = new RegExp(
  `rrorCode":(${ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}|${ErrorCode.CONCURRENT_TRANSACTIONS})\\b`,
);

export const jsonOf = (answer: unknown): string =>
  JSON.stringify(answer, function (this: Answer, key, value) {
    return Buffer.isBuffer(this[key]) ? "bytes" : value;
  });

export class Brokers {
  readonly #cluster: KafkaAddresses;
  readonly #name: string;
  readonly #connections = new Map<string, Promise<KafkaConnection>>();
  #barriers = 0;

  constructor(cluster: KafkaAddresses, name: string) {
    this.#cluster = cluster;
    this.#name = name;
  }

  async ask(nodeId: number, call: Call): Promise<Answer> {
    let answer: Answer;
    await until(async () => {
      answer = await this.#askOnce(nodeId, call);
      return !TRANSIENT.test(jsonOf(answer));
    }, `${call.api} gets a final answer`);
    return answer;
  }

  async #askOnce(nodeId: number, call: Call): Promise<Answer> {
    const { api, version, request } = call;
    const codec = CODECS.get(api) ?? assert.fail(`there is no API ${api}`);
    const connection = await this.#connection(nodeId, call);
    try {
      if (!("acks" in request) || request.acks !== 0) return await connection.send(codec, version, request);
      connection.sendOneWay(codec, version, request);
      await connection.send(CODECS.get("ApiVersions") ?? codec, 0, {});
      return {};
    } catch (error) {
      if (error instanceof QuireError && error.reason === "BROKER_UNREACHABLE") return CLOSED;
      throw error;
    }
  }

  async #connection(nodeId: number, { client = "admin", user }: Call): Promise<KafkaConnection> {
    const key = `${nodeId} ${client} ${user}`;
    const known = await this.#connections.get(key);
    if (known?.isOpen) return known;
    const address = this.#cluster[user === undefined ? "addresses" : "loginAddresses"][nodeId - 1] ?? "";
    const opening = KafkaConnection.open(address, { clientId: client }).then(async (connection) => {
      if (user !== undefined) await saslLogin(connection, { mechanism: "PLAIN", user, password: passwordOf(user) });
      return connection;
    });
    this.#connections.set(key, opening);
    return await opening;
  }

  /** A target that does not exist is any broker. */
  async nodeOf(target: Exclude<Target, { everyBroker: true }>): Promise<number> {
    if ("broker" in target) return target.broker;
    if ("controller" in target) return (await this.metadata(1, [])).controllerId;
    const nodeId = "topic" in target ? await this.#leaderOf(target) : await this.#coordinatorOf(target);
    return target.other ? (nodeId % NODE_IDS.length) + 1 : nodeId;
  }

  metadata(nodeId: number, names: readonly string[]): Promise<Answer> {
    const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false };
    return this.ask(nodeId, { api: "Metadata", version: 12, request });
  }

  async #leaderOf({ topic, partition }: { topic: string; partition: number }): Promise<number> {
    const [{ partitions }] = (await this.metadata(1, [topic])).topics;
    return Math.max(1, partitions.find(({ partitionIndex }: Answer) => partitionIndex === partition)?.leaderId ?? 1);
  }

  async #coordinatorOf({ key, keyType }: { key: string; keyType: number }): Promise<number> {
    let answer: Answer;
    await until(async () => {
      answer = await this.ask(1, { api: "FindCoordinator", version: 3, request: { key, keyType } });
      return answer.errorCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE;
    }, `${key} has a coordinator`);
    return Math.max(1, answer.nodeId);
  }

  /**
   * Resolves when every broker has applied the earlier changes of the metadata. A quota serves as the mark. A broker of
   * Kafka shows a change before it has acted on it, but acts before it shows the next.
   */
  async passBarrier(): Promise<void> {
    for (const _ of ["shown", "applied"]) {
      const value = 1e9 + ++this.#barriers;
      await this.#setMark({ value });
      const components = [{ entityType: "client-id", matchType: 0, match: this.#name }];
      const call = { api: "DescribeClientQuotas", version: 1, request: { components } };
      for (const nodeId of NODE_IDS)
        await until(async () => (await this.ask(nodeId, call)).entries[0]?.values[0]?.value === value);
    }
  }

  async #setMark(change: object): Promise<void> {
    const entity = [{ entityType: "client-id", entityName: this.#name }];
    const request = { entries: [{ entity, ops: [{ key: "producer_byte_rate", ...change }] }] };
    const { entries } = await this.ask(1, { api: "AlterClientQuotas", version: 1, request });
    assert.equal(entries[0].errorCode, 0, entries[0].errorMessage);
  }

  async close(): Promise<void> {
    if (this.#barriers > 0) await this.#setMark({ remove: true });
    for (const connection of this.#connections.values()) (await connection).close();
  }
}
