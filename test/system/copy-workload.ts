/** What the tests of copies and mirrors share. */

import { crc32 } from "../../src/base/algorithms/crc32.ts";
import type { CopiedBatch } from "../../src/base/records/copied-batch.ts";
import type { Quire } from "../../src/client/index.ts";
import { recordCodec } from "../../src/node/record-codec.ts";
import { callUnary } from "../../src/wire/call.ts";
import { dial } from "../../src/wire/channel/grpc-channel.ts";
import type { Init } from "../../src/wire/messages/messages.ts";
import type { UnaryMethod } from "../../src/wire/method.ts";

/** Returns an uncompressed batch whose values are their offsets, as JSON. */
export function batchAt(baseOffset: number, recordCount = 1, timestampMs = 1_000): CopiedBatch {
  const record = (at: number): Buffer =>
    recordCodec.encode({
      key: undefined,
      value: Buffer.from(String(baseOffset + at)),
      headers: [],
      timestampDeltaMs: 0,
    });
  const records = Buffer.concat(Array.from({ length: recordCount }, (_, at) => record(at)));
  const times = { baseTimestampMs: timestampMs, maxTimestampMs: timestampMs };
  return {
    baseOffset,
    recordCount,
    ...times,
    compression: 0,
    uncompressedBytes: 0,
    priority: 0,
    crc32: crc32(records),
    records,
    jobs: Buffer.alloc(0),
  };
}

/** Returns everything that a reader sees of a topic, sorted by partition and offset. */
export async function recordsOf(quire: Quire, topic: string) {
  const records = [];
  for await (const { partition, offset, key, valueBytes, headers, timestampMs } of quire
    .topic(topic)
    .read({ from: "earliest", to: "latest" })) {
    records.push({ partition, offset, key, value: valueBytes?.toString(), headers, timestampMs });
  }
  return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

export const offsetsOf = async (quire: Quire, topic: string): Promise<number[]> =>
  (await recordsOf(quire, topic)).map(({ offset }) => offset);

/** Sends one request to a broker, without the checks and retries of the client. */
export async function callBroker<Request, Response>(
  address: string,
  method: UnaryMethod<Request, Response>,
  request: Init<Request>,
): Promise<Response> {
  const channel = dial(address, {});
  try {
    return await callUnary(channel, method, request);
  } finally {
    channel.close();
  }
}
