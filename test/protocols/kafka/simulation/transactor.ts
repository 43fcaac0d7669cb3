import type { ClientCodec } from "../../../../src/protocols/kafka/protocol/api-codec.js";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.js";
import { AddOffsetsToTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/add-offsets-to-txn.js";
import { AddPartitionsToTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.js";
import { EndTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.js";
import { InitProducerIdClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.js";
import type { Seen } from "./kafka-history.js";
import { type Outgoing, type ProducerId, Sender } from "./sender.js";
import { errorCodeOf, type SimKafka } from "./sim-kafka.js";

export const TRANSACTION_MS = 3_000;
/** `max.block.ms`. */
const BLOCK_MS = 8_000;

/** One instance of a transactional producer. After a failure, a program must replace it. */
export class Transactor {
  readonly names: ProducerId & { readonly transactionalId: string };
  readonly #kafka: SimKafka;
  readonly #sender: Sender;

  /** Fences the earlier instances. */
  static async init(kafka: SimKafka, transactionalId: string): Promise<Transactor | undefined> {
    const request = { transactionalId, transactionTimeoutMs: TRANSACTION_MS, producerId: -1, producerEpoch: -1 };
    const id = await ask(kafka, transactionalId, InitProducerIdClient, request, errorCodeOf);
    return id && new Transactor(kafka, transactionalId, id);
  }

  private constructor(kafka: SimKafka, transactionalId: string, id: ProducerId) {
    this.#kafka = kafka;
    this.names = { transactionalId, producerId: id.producerId, producerEpoch: id.producerEpoch };
    this.#sender = new Sender(kafka, { id, transactionalId });
  }

  async send(partition: number, records: readonly Outgoing[]): Promise<Seen[] | undefined> {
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
    const request = { ...this.names, groupId };
    return (await ask(this.#kafka, request.transactionalId, AddOffsetsToTxnClient, request, errorCodeOf)) !== undefined;
  }

  /** After false, a commit may still have succeeded. */
  async end(outcome: "commit" | "abort"): Promise<boolean> {
    const request = { ...this.names, committed: outcome === "commit" };
    return (await ask(this.#kafka, request.transactionalId, EndTxnClient, request, errorCodeOf)) !== undefined;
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
  for (const endMs = kafka.nowMs + BLOCK_MS; kafka.nowMs < endMs; ) {
    const response = await kafka.toCoordinator({ key, keyType: 1 }, api, request, codeOf);
    if (response !== undefined) return codeOf(response) === ErrorCode.NONE ? response : undefined;
  }
  return undefined;
}
