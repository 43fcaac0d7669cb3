import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "../../../../src/protocols/kafka/protocol/generated/metadata.ts";
import { encodeInSlices } from "../../../../src/protocols/kafka/protocol/headers.ts";
import { KafkaWriter } from "../../../../src/protocols/kafka/protocol/writer.ts";

const listOf = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

test("only a long response is encoded in slices, and it has the same bytes", () => {
  for (const [topics, partitions, isLong] of [
    [10, 10, false],
    [9_000, 1, true],
    [60, 100, true],
  ] as const) {
    const response = {
      topics: listOf(topics, (at) => ({
        name: `t${at}`,
        partitions: listOf(partitions, (partitionIndex) => ({ partitionIndex, replicaNodes: [1, 2] })),
      })),
      clusterAuthorizedOperations: 7,
    };
    const whole = new KafkaWriter();
    Metadata.writeResponse(whole, response, 8);
    const encoding = encodeInSlices(Metadata, { apiVersion: 8, correlationId: 1 }, response);
    let step = encoding.next();
    assert.equal(step.done, !isLong);
    while (step.done !== true) step = encoding.next();
    const bytes = Buffer.concat(step.value);
    assert.equal(bytes.readInt32BE(), bytes.length - 4);
    assert.ok(bytes.subarray(8).equals(whole.toBuffer()));
  }
});
