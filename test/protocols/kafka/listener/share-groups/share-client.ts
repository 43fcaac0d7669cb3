import assert from "node:assert/strict";
import type { ClientCodec } from "../../../../../src/protocols/kafka/protocol/api-codec.ts";
import { errorNameOf } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { IncrementalAlterConfigsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { ShareAcknowledgeClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-acknowledge.ts";
import { ShareFetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-fetch.ts";
import { ShareGroupHeartbeatClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-group-heartbeat.ts";
import { atCoordinator } from "../../../../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import type { KafkaAccess } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { KafkaCluster } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { succeeded } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import type { SaslLogin } from "../../../../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { recordsOfKafkaBatch } from "../../../../support/kafka-records.ts";

export const Type = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

/** A member that reads partition 0 of the topic with the name of its group. Errors are returned by name. */
export class ShareClient {
  readonly kafka: KafkaCluster;
  /** The epoch of the session's next request. */
  epoch = 0;
  readonly #ids: { readonly groupId: string; readonly memberId: string };

  constructor(
    access: Pick<KafkaAccess, "brokers" | "clock" | "connectSocket">,
    groupId: string,
    { memberId = "one", login }: { readonly memberId?: string; readonly login?: SaslLogin } = {},
  ) {
    this.kafka = new KafkaCluster({ ...access, tls: undefined, login, clientId: "test", timeoutMs: 60_000 });
    this.#ids = { groupId, memberId };
  }

  get leader(): string {
    return this.kafka.leaderOf({ topic: this.#ids.groupId, partition: 0 });
  }

  /** Sends a request to the coordinator. */
  ask<Request, Response>(api: ClientCodec<Request, Response>, request: NoInfer<Request>): Promise<Response> {
    return atCoordinator(this.kafka, this.#ids.groupId, (address) => this.kafka.brokers.send(address, api, request));
  }

  /** Null deletes the configuration. */
  async configure(name: string, value: string | null): Promise<string> {
    const resources = [
      {
        resourceType: 32,
        resourceName: this.#ids.groupId,
        configs: [{ name, value, configOperation: Number(value === null) }],
      },
    ];
    return errorNameOf((await this.ask(IncrementalAlterConfigsClient, { resources })).responses[0]?.errorCode ?? -1);
  }

  heartbeat(memberEpoch: number) {
    return this.ask(ShareGroupHeartbeatClient, {
      ...this.#ids,
      memberEpoch,
      subscribedTopicNames: memberEpoch === 0 ? [this.#ids.groupId] : null,
    });
  }

  async join(): Promise<this> {
    await this.kafka.retrying(async () => succeeded("joining", await this.heartbeat(0)));
    await this.kafka.refresh();
    return this;
  }

  /** Returns `OFFSET:VALUE#DELIVERY` for each record. */
  async fetch({ maxRecords = 100, maxWaitMs = 20 } = {}): Promise<string[]> {
    const topics = this.epoch === 0 ? [{ topicId: this.#topicId, partitions: [{ partitionIndex: 0 }] }] : [];
    const response = await this.kafka.brokers.send(this.leader, ShareFetchClient, {
      ...this.#ids,
      shareSessionEpoch: this.epoch++,
      maxRecords,
      maxWaitMs,
      topics,
    });
    const partitions = succeeded("fetching", response).responses.flatMap((topic) => topic.partitions);
    return partitions.flatMap((partition) => {
      const { records, acquiredRecords } = succeeded("fetching", partition);
      const found: string[] = [];
      for (let rest = records ?? Buffer.alloc(0); rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8))) {
        for (const [at, { value }] of recordsOfKafkaBatch(rest.subarray(0, 12 + rest.readInt32BE(8))).entries()) {
          const offset = Number(rest.readBigInt64BE(0)) + at;
          found.push(
            `${offset}:${value}#${acquiredRecords.find(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)?.deliveryCount}`,
          );
        }
      }
      return found;
    });
  }

  /** Fetches until it has this many records. */
  async take(count: number): Promise<string[]> {
    const found: string[] = [];
    for (let fetches = 0; found.length < count; fetches++) {
      assert.ok(fetches < count + 12, `only these records have arrived: ${found}`);
      found.push(...(await this.fetch({ maxRecords: count - found.length, maxWaitMs: 5_000 })));
    }
    return found;
  }

  async acknowledge(
    [firstOffset, lastOffset]: readonly [number, number],
    ...acknowledgeTypes: number[]
  ): Promise<string> {
    const topics = [
      {
        topicId: this.#topicId,
        partitions: [{ partitionIndex: 0, acknowledgementBatches: [{ firstOffset, lastOffset, acknowledgeTypes }] }],
      },
    ];
    const request = {
      ...this.#ids,
      shareSessionEpoch: this.epoch++,
      isRenewAck: acknowledgeTypes.includes(Type.renew),
      topics,
    };
    const { errorCode, responses } = await this.kafka.brokers.send(this.leader, ShareAcknowledgeClient, request);
    return errorNameOf(errorCode || (responses[0]?.partitions[0]?.errorCode ?? -1));
  }

  get #topicId(): string {
    return this.kafka.topics.get(this.#ids.groupId)?.topicId ?? assert.fail("the topic is unknown");
  }
}
