/** The parsers of Kafka's protocol. */

import {
  encodeRequest,
  encodeResponse,
  LENGTH_BYTES,
  readRequestBody,
  readRequestHeader,
  readResponseBody,
} from "../../src/protocols/kafka/protocol/headers.ts";
import { KafkaReader } from "../../src/protocols/kafka/protocol/reader.ts";
import { assignedPartitions, subscribedTopics } from "../../src/protocols/kafka/state/groups/classic/consumer-bytes.ts";
import { committedBatches } from "../../src/protocols/kafka/tools/wire-client/committed-batches.ts";
import { toCopiedBatches } from "../../src/protocols/kafka/tools/wire-client/to-copied-batches.ts";
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../protocols/kafka/listener/consumer-protocol.ts";
import { ALL_CODECS } from "../protocols/kafka/protocol/generated/all-codecs.ts";
import { messageOf, versionsOf } from "../protocols/kafka/protocol/messages.ts";
import * as fc from "../support/fast-check.ts";
import { kafkaBatch, kafkaRecord, resealed } from "../support/kafka-records.ts";
import { samples, type Target } from "./target.ts";

const VERSIONS = ALL_CODECS.flatMap((codecs) =>
  versionsOf(codecs.broker).map((apiVersion) => ({ ...codecs, apiVersion })),
);

const sampleOf = async (name: string, version: number): Promise<object> =>
  (await fc.sample(messageOf(name, version), { seed: version, numRuns: 1 }))[0] as object;

/** Returns a whole request for each version of each API. */
export const kafkaRequests = (): Promise<Buffer[]> =>
  Promise.all(
    VERSIONS.map(async ({ client, apiVersion }) => {
      const body = await sampleOf(`${client.name}Request`, apiVersion);
      return Buffer.concat(encodeRequest(client, { apiVersion, correlationId: 1, clientId: "fuzz" }, body));
    }),
  );

export const kafkaTargets: readonly Target[] = [
  {
    name: "a Kafka request",
    valid: async () => (await kafkaRequests()).map((message) => message.subarray(LENGTH_BYTES)),
    parse(bytes) {
      const reader = new KafkaReader(bytes);
      const { apiKey, apiVersion } = readRequestHeader(reader);
      const known = VERSIONS.find((one) => one.broker.key === apiKey && one.apiVersion === apiVersion);
      return known && readRequestBody(known.broker, reader, apiVersion);
    },
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "a Kafka response",
    // A client knows the API and the version from the correlation id.
    valid: () =>
      Promise.all(
        VERSIONS.map(async ({ broker, apiVersion }, correlationId) => {
          const body = await sampleOf(`${broker.name}Response`, apiVersion);
          return Buffer.concat(encodeResponse(broker, { apiVersion, correlationId }, body)).subarray(LENGTH_BYTES);
        }),
      ),
    parse(bytes) {
      const reader = new KafkaReader(bytes);
      const known = VERSIONS[reader.int32()];
      return known && readResponseBody(known.client, reader, known.apiVersion);
    },
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "the batches that a mirror fetches from Kafka",
    // Plain, transactional, and a marker.
    valid: () =>
      [0, 16, 48].map((attributes) =>
        kafkaBatch([kafkaRecord("\0\0\0\0", "a"), kafkaRecord(null, null, -1)], { attributes, producer: [1, 0, 0] }),
      ),
    async parse(bytes) {
      const batches = [...committedBatches(bytes, [{ producerId: 2, firstOffset: 0 }])];
      for (const batch of batches) if (batch.bytes !== undefined) await toCopiedBatches(batch.bytes, 0);
      return batches;
    },
    reseal: resealed,
    refusals: ["CORRUPT_BATCH", "UNSUPPORTED"],
  },
  {
    name: "the subscription and the assignment of a Kafka consumer",
    valid: async () => [
      ...(await samples(messageOf("ConsumerProtocolSubscription", 3))).map((value) => encodeSubscription(value, 3)),
      ...(await samples(messageOf("ConsumerProtocolAssignment", 3))).map((value) => encodeAssignment(value, 3)),
    ],
    parse: (bytes) => [
      decodeSubscription(bytes) ?? decodeAssignment(bytes),
      subscribedTopics(bytes.toString("base64")),
      assignedPartitions(bytes.toString("base64")),
    ],
    refusals: [],
  },
];
