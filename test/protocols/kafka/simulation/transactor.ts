import type { ClientCodec } from "../../../../src/protocols/kafka/protocol/api-codec.ts";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { AddOffsetsToTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.ts";
import { ApiVersionsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { EndTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { InitProducerIdClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import type { Seen } from "./kafka-history.ts";
import { type Outgoing, type ProducerId, Sender } from "./sender.ts";
import { errorCodeOf, type SimKafka } from "./sim-kafka.ts";

export const TRANSACTION_MS = 3_000;
/** `max.block.ms`. */
const BLOCK_MS = 8_000;

/** The longest time for which the network holds back a copy of a request. */
const DELAY_MS_MAX = 1_500;

/**
 * One instance of a transactional producer. After a failure, a program must replace it.
 *
 * Half of all instances are clients of Kafka 4, which get a new epoch for each transaction if the cluster offers it.
 * The network repeats some of their requests in later transactions, which older clients do not survive.
 */
export class Transactor {
  names: ProducerId & { readonly transactionalId: string };
  readonly hasEpochs: boolean;
  readonly #kafka: SimKafka;
  #sender: Sender;

  /** Fences the earlier instances. */
  static async init(kafka: SimKafka, transactionalId: string): Promise<Transactor | undefined> {
    const request = { transactionalId, transactionTimeoutMs: TRANSACTION_MS, producerId: -1, producerEpoch: -1 };
    const id = await ask(kafka, transactionalId, InitProducerIdClient, request, errorCodeOf);
    const software = { clientSoftwareName: "apache-kafka-java", clientSoftwareVersion: "4.4.0" };
    const versions = id && kafka.life.random.oneIn(2) ? await kafka.toAny(ApiVersionsClient, software) : undefined;
    const hasEpochs = versions?.finalizedFeatures.some(({ name }) => name === "transaction.version") === true;
    return (
      id &&
      new Transactor(kafka, { transactionalId, producerId: id.producerId, producerEpoch: id.producerEpoch }, hasEpochs)
    );
  }

  private constructor(kafka: SimKafka, names: Transactor["names"], hasEpochs: boolean) {
    this.#kafka = kafka;
    this.names = names;
    this.hasEpochs = hasEpochs;
    this.#sender = this.#newSender();
  }

  /** Returns a request in the versions that this instance uses. */
  versioned<Api extends { readonly maxVersion: number }>(api: Api): Api {
    return this.hasEpochs ? api : { ...api, maxVersion: api.maxVersion - 1 };
  }

  async send(partition: number, records: readonly Outgoing[]): Promise<Seen[] | undefined> {
    if (this.hasEpochs) return await this.#sender.send(partition, records);
    const { transactionalId, producerId, producerEpoch } = this.names;
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: this.#kafka.topic, partitions: [partition] }],
    };
    const added = await ask(
      this.#kafka,
      transactionalId,
      AddPartitionsToTxnClient,
      request,
      (response) => response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode,
    );
    return added && (await this.#sender.send(partition, records));
  }

  async addGroup(groupId: string): Promise<boolean> {
    if (this.hasEpochs) return true;
    const request = { ...this.names, groupId };
    return (await ask(this.#kafka, request.transactionalId, AddOffsetsToTxnClient, request, errorCodeOf)) !== undefined;
  }

  /** After false, a commit may still have succeeded. */
  async end(outcome: "commit" | "abort"): Promise<boolean> {
    const request = { ...this.names, committed: outcome === "commit" };
    const end = () => ask(this.#kafka, request.transactionalId, this.versioned(EndTxnClient), request, errorCodeOf);
    const response = await end();
    // An older connection to the coordinator may lack the newest version.
    if (response === undefined || response.producerId === -1) return response !== undefined;
    this.#repeatLater(end);
    this.names = { ...this.names, producerId: response.producerId, producerEpoch: response.producerEpoch };
    this.#sender = this.#newSender();
    this.#kafka.life.stage.count("new epochs after Kafka transactions");
    return true;
  }

  #newSender(): Sender {
    const { transactionalId, ...id } = this.names;
    return new Sender(this.#kafka, {
      id,
      transactionalId,
      produce: this.versioned(ProduceClient),
      ...(this.hasEpochs && { sent: (again) => this.#repeatLater(again) }),
    });
  }

  #repeatLater(request: () => Promise<unknown>): void {
    const { life } = this.#kafka;
    if (!life.random.oneIn(3)) return;
    life.stage.count("late copies of Kafka requests");
    life.pause(life.random.below(DELAY_MS_MAX)).then(request).catch(life.stage.onViolation);
  }
}

/** Repeats a request to the coordinator. Returns only a successful response. */
async function ask<Request, Response>(
  kafka: SimKafka,
  key: string,
  api: ClientCodec<Request, Response>,
  request: NoInfer<Request>,
  codeOf: (response: Response) => number | undefined,
): Promise<Response | undefined> {
  for (const endMs = kafka.nowMs + BLOCK_MS; kafka.nowMs < endMs;) {
    const response = await kafka.toCoordinator({ key, keyType: 1 }, api, request, codeOf);
    if (response !== undefined) return codeOf(response) === ErrorCode.NONE ? response : undefined;
  }
  return undefined;
}
