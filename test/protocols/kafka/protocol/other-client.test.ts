/** A round trip cannot find a fault that both sides share. kafkajs has encoders of its own, written by hand. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { JoinGroup } from "../../../../src/protocols/kafka/protocol/generated/join-group.ts";
import { Metadata } from "../../../../src/protocols/kafka/protocol/generated/metadata.ts";
import { OffsetCommit } from "../../../../src/protocols/kafka/protocol/generated/offset-commit.ts";
import { OffsetFetch } from "../../../../src/protocols/kafka/protocol/generated/offset-fetch.ts";
import {
  encodeResponse,
  readRequestBody,
  readRequestHeader,
} from "../../../../src/protocols/kafka/protocol/headers.ts";
import { KafkaReader } from "../../../../src/protocols/kafka/protocol/reader.ts";
import { decodeAssignment } from "../listener/consumer-protocol.ts";

const kafkajs = (path: string) => createRequire(import.meta.url)(`kafkajs/src/${path}`);

/** Returns a reader behind the header of a request that kafkajs has encoded. */
async function requestOf(api: string, version: number, fields: object): Promise<KafkaReader> {
  const request = kafkajs(`protocol/requests/${api}/v${version}/request`)(fields);
  const { buffer } = await kafkajs("protocol/request")({ correlationId: 9, clientId: "größe", request });
  const reader = new KafkaReader(buffer.subarray(4));
  assert.deepEqual(readRequestHeader(reader), {
    apiKey: request.apiKey,
    apiVersion: version,
    correlationId: 9,
    clientId: "größe",
  });
  return reader;
}

test("requests of kafkajs are read, and fields that their version lacks have Kafka's defaults", async () => {
  const metadata = Buffer.from("opaque");
  const join = {
    groupId: "billing",
    sessionTimeout: 30_000,
    memberId: "",
    protocolType: "consumer",
    groupProtocols: [{ name: "range", metadata }],
  };
  assert.deepEqual(readRequestBody(JoinGroup, await requestOf("joinGroup", 0, join), 0), {
    ...{
      groupId: "billing",
      sessionTimeoutMs: 30_000,
      memberId: "",
      protocolType: "consumer",
      protocols: [{ name: "range", metadata }],
    },
    ...{ rebalanceTimeoutMs: -1, groupInstanceId: null, reason: null },
  });
  const commit = {
    groupId: "g",
    groupGenerationId: 3,
    memberId: "m",
    topics: [{ topic: "t", partitions: [{ partition: 2, offset: "5000000000" }] }],
  };
  assert.deepEqual(readRequestBody(OffsetCommit, await requestOf("offsetCommit", 5, commit), 5).topics, [
    {
      name: "t",
      partitions: [
        {
          partitionIndex: 2,
          committedOffset: 5_000_000_000,
          committedLeaderEpoch: -1,
          commitTimestamp: -1,
          committedMetadata: null,
        },
      ],
    },
  ]);
  const all = readRequestBody(Metadata, await requestOf("metadata", 1, { topics: [] }), 1);
  assert.deepEqual([all.topics, all.allowAutoTopicCreation], [null, true]);
  const assignment = kafkajs("consumer/assignerProtocol").MemberAssignment.encode({
    version: 1,
    assignment: { t: [0, 4] },
  });
  assert.deepEqual(decodeAssignment(assignment)?.assignedPartitions, [{ topic: "t", partitions: [0, 4] }]);
});

test("kafkajs reads a response, in which omitted fields have Kafka's defaults", async () => {
  const partitions = [
    { partitionIndex: 1, committedOffset: -1, metadata: null },
    { partitionIndex: 2, committedOffset: 2 ** 40, metadata: "note" },
  ];
  const message = Buffer.concat(
    encodeResponse(OffsetFetch, { apiVersion: 3, correlationId: 1 }, { topics: [{ name: "t", partitions }] }),
  );
  const expected = [
    { partition: 1, offset: "-1", metadata: null, errorCode: 0 },
    { partition: 2, offset: "1099511627776", metadata: "note", errorCode: 0 },
  ];
  assert.deepEqual(await kafkajs("protocol/requests/offsetFetch/v3/response").decode(message.subarray(8)), {
    throttleTime: 0,
    responses: [{ topic: "t", partitions: expected }],
    errorCode: 0,
  });
});

test("a flexible version has compact lengths and tagged fields, like the encoder of kafkajs", async () => {
  const Encoder = kafkajs("protocol/encoder");
  const member = new Encoder()
    .writeUVarIntString("m")
    .writeUVarIntString(null)
    .writeUVarIntBytes(Buffer.alloc(200, 1))
    .writeUVarInt(0);
  const header = new Encoder().writeInt32(1).writeUVarInt(0);
  const body = header
    .writeInt32(0)
    .writeInt16(0)
    .writeInt32(4)
    .writeUVarIntString("range")
    .writeUVarIntString("m")
    .writeUVarIntString("n");
  const response = {
    generationId: 4,
    protocolName: "range",
    leader: "m",
    memberId: "n",
    members: [{ memberId: "m", metadata: Buffer.alloc(200, 1) }],
  };
  const message = Buffer.concat(encodeResponse(JoinGroup, { apiVersion: 6, correlationId: 1 }, response));
  assert.deepEqual(message.subarray(4), body.writeUVarIntArray([member]).writeUVarInt(0).buffer);
});
