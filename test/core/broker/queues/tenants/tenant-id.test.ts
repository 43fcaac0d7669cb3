import assert from "node:assert/strict";
import { test } from "node:test";
import { tenantOfKey, tenantOfName } from "../../../../../src/core/broker/queues/tenants/tenant-id.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";

test("a name is the same tenant as a key with its bytes, whatever name came before", () => {
  for (const name of ["x".repeat(128), "é".repeat(64), "tenant-1", "aé", "a\ud800", "a"]) {
    const record = recordCodec.encode({ key: Buffer.from(name), value: undefined, headers: [], timestampDeltaMs: 0 });
    assert.equal(tenantOfName(name), tenantOfKey(record, recordCodec), name);
  }
});
