import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeJobIndex, encodeJobIndex } from "../../../../../src/core/broker/formats/job-index.ts";
import { AppendedBatch, CompressedBatch, laidOut } from "../../../../../src/core/broker/queues/leader/job-batch.ts";
import { tenantInOptions } from "../../../../../src/core/broker/queues/tenants/tenant-id.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { batchOf } from "../../../../support/batches.ts";
import { frame } from "../../../../support/frames.ts";
import { PLAIN } from "../state/partition.ts";

test("a batch keeps no object for a job whose only option is its tenant, and still knows that job", () => {
  const options = [{ tenantCheck: 2 ** 20 - 1 }, {}, { priority: 1 }, { key: 5 }, { demotion: 1 }, { jobId: "a" }];
  const given = options.map((more, position) => ({ ...PLAIN, position, tenant: -1 - position, ...more }));
  const bytes = encodeJobIndex({ occurrence: undefined, jobs: given });
  const { body } = batchOf(Array(7).fill("x"));

  const batch = new AppendedBatch(
    { ...frame({ index: 1, baseOffset: 0, records: 7 }), recordIndex: { bytes, crc32: 0 } },
    laidOut(body, 7, recordCodec),
  );

  const jobs = [...decodeJobIndex(bytes).jobs, undefined];
  assert.deepEqual(
    jobs.map((_, at) => [batch.job(at), batch.tenant(at), batch.options(at)]),
    jobs.map((job, at) => [job, tenantInOptions(job), at < 2 ? undefined : job]),
  );
});

test("a cached compressed batch has its bytes, and keeps no more memory alive than it counts", () => {
  for (const index of [1, 3]) {
    const read = frame({ index, baseOffset: 0, versions: "mixed" });
    const cached = new CompressedBatch(read);
    assert.deepEqual(cached.frame, read);
    assert.ok(cached.frame.body.buffer.byteLength <= cached.bytes);
  }
});
