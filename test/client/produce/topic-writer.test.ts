import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClientPorts } from "../../../src/client/connect.ts";
import type { Metadata } from "../../../src/client/connection/metadata.ts";
import { resolveOptions } from "../../../src/client/options/connect-options.ts";
import type { AppendOptions } from "../../../src/client/produce/append-options.ts";
import type { Producer } from "../../../src/client/produce/producer.ts";
import { TopicWriter, type WriteRequest } from "../../../src/client/produce/topic-writer.ts";

const PARTITIONS = 4;
const RECORD_BYTES = 500;

interface Appended extends AppendOptions {
  readonly partition: number;
  isLast: boolean;
}

/** Returns a function that writes a record and returns the options with which the producer gets it. */
function writing({
  lingerMs = 0,
  bufferedBytes = 1,
  limits,
}: {
  readonly lingerMs?: number;
  readonly bufferedBytes?: number;
  readonly limits?: { readonly batchBytesMax: number };
}): (sentMs: number, where?: Partial<WriteRequest>) => Appended {
  const appended: Appended[] = [];
  const producer = {
    isStopped: false,
    buffer: { hasRoom: true, bytes: bufferedBytes },
    partition: (_: string, partition: number) => ({
      partition,
      isEmpty: false,
      size: 0,
      append(_record: unknown, _completion: unknown, appendOptions: AppendOptions): number {
        appended.push({ partition, isLast: false, ...appendOptions });
        return RECORD_BYTES;
      },
      closeBatch: () => Object.assign(appended.at(-1) ?? {}, { isLast: true }),
    }),
  };
  const route = { partitions: Array.from({ length: PARTITIONS }), batchBytesMax: 0 };
  const metadata = { cache: { topic: () => route, limits } } as unknown as Metadata;
  const options = resolveOptions({ brokers: ["127.0.0.1:1"], batchBytes: 4 * RECORD_BYTES, lingerMs });
  const writer = new TopicWriter("t", options, systemClientPorts, metadata, producer as unknown as Producer);
  return (sentMs, where = {}) => {
    const request = {
      key: undefined,
      partition: undefined,
      value: new Uint8Array(RECORD_BYTES),
      headers: [],
      timestampMs: 0,
      ...where,
    };
    writer.write(request, { acknowledged() {}, rejected: (error) => assert.fail(error) }, sentMs);
    return appended.at(-1) ?? assert.fail("the producer got no record");
  };
}

test("records without a key that come fast wait for a full batch, which is sent with its last record", () => {
  const write = writing({});
  const given = Array.from({ length: 12 }, (_, at) => write(at / 2));
  assert.deepEqual(
    given.map(({ isLast }) => isLast),
    [1, 2, 3].flatMap(() => [false, false, false, true]),
  );
  for (const [at, { partition }] of given.entries())
    assert.equal(partition === given[at - 1]?.partition, at % 4 !== 0, "the partition changes with each batch");
  assert.deepEqual(
    given.map(({ lingerMs }) => lingerMs),
    [0, 0, 0, 0, 0, 0, 0, 0, 4, 4, 4, 4],
  );
  assert.equal(write(20).lingerMs, 0, "a later single record does not wait");
});

test("batches keep the limit of the brokers if it is below that of the topic", () => {
  assert.equal(writing({ limits: { batchBytesMax: 1_500 } })(0).batchBytesMax, 1_500);
});

test("text fills a batch with its encoded size, although it could need three bytes for a character", () => {
  const write = writing({});
  const value = "x".repeat(RECORD_BYTES);
  assert.deepEqual(
    [1, 2, 3, 4].map((sentMs) => write(sentMs, { value }).isLast),
    [false, false, false, true],
  );
});

test("no record waits if nothing is in flight", () => {
  const write = writing({ bufferedBytes: 0 });
  for (let at = 0; at < 20; at++) assert.equal(write(at / 2).lingerMs, 0);
});

test("records with a key or a chosen partition wait only for lingerMs", () => {
  const write = writing({ lingerMs: 2 });
  for (let at = 0; at < 12; at++) write(at / 2);
  assert.equal(write(6).lingerMs, 4);
  for (const where of [{ key: Buffer.from("k") }, { partition: 1 }]) {
    const { lingerMs, isLast } = write(6, where);
    assert.deepEqual([lingerMs, isLast], [2, false]);
  }
  assert.equal(writing({ lingerMs: 9 })(0).lingerMs, 9);
});
