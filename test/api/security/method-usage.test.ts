import assert from "node:assert/strict";
import { test } from "node:test";
import { createMethodTable } from "../../../src/api/method-table.ts";
import { usageOf } from "../../../src/server/listener/grpc/method-rules.ts";
import { fetchService, groupService, queueService, transactionService } from "../../../src/wire/services.ts";

const methods = createMethodTable();
const record = { key: Buffer.alloc(1), value: Buffer.alloc(10), headers: [{ key: "é", value: Buffer.alloc(100) }] };

test("Transact and Take count the keys, values and headers of their records", () => {
  const written = usageOf(methods.get(transactionService.Transact.path), false).request({
    topics: [{ records: [record] }, { records: [record, { headers: [] }] }],
  });
  assert.deepEqual(written, { requestsPerSecond: 1, bytesInPerSecond: 226, recordsInPerSecond: 3 });
  const take = usageOf(methods.get(queueService.Take.path), false);
  assert.deepEqual(take.request({}), { requestsPerSecond: 1, bytesOutPerSecond: 0, recordsOutPerSecond: 0 });
  assert.deepEqual(take.response?.({ jobs: [record] }), { records: 1, bytes: 113 });
});

test("credit and the messages of members and workers never wait, but the steps of Subscribe do", () => {
  for (const { path } of [groupService.Join, queueService.Work, fetchService.Subscribe])
    assert.equal(usageOf(methods.get(path), true).request({ step: "credit" }), undefined);
  assert.deepEqual(usageOf(methods.get(fetchService.Subscribe.path), true).request({ step: "add" }), {
    requestsPerSecond: 1,
  });
});
