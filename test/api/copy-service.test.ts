import assert from "node:assert/strict";
import { test } from "node:test";
import { writeCopy } from "../../src/api/copy-service.ts";
import type { Edge } from "../../src/api/edge.ts";
import type { CallContext } from "../../src/base/call-context.ts";
import type { WriteCopyRequest } from "../../src/wire/generated/messages.ts";
import type { Init } from "../../src/wire/messages/messages.ts";
import { copyService } from "../../src/wire/services.ts";

const { requestSerialize, requestDeserialize } = copyService.WriteCopy;
const ROUTED = { endOffset: 1, logStartOffset: 0 };

function write(featureLevel: number, fields: Init<WriteCopyRequest>) {
  const edge = { view: { featureLevel, ready: true }, forwarder: { run: async () => ROUTED } } as unknown as Edge;
  return writeCopy(edge, requestDeserialize(requestSerialize({ topic: "t", ...fields })), {} as CallContext);
}

const finished = (bounds: number[]): Init<WriteCopyRequest> => ({
  queuePositions: [{ group: "g", offset: 2, finished: bounds }],
});

test("finished ranges, hidden batches and milestones need feature level 9", async () => {
  for (const fields of [
    finished([3, 5]),
    { milestone: "done" },
    { expectedEndOffset: 0, batches: [{ recordCount: 1, hidden: true }] },
  ]) {
    await assert.rejects(write(8, fields), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
    assert.deepEqual(await write(9, fields), ROUTED);
  }
  assert.deepEqual(await write(8, finished([])), ROUTED);
});

test("finished ranges must be whole, rise from the position, and be few enough", async () => {
  for (const bounds of [[3], [5, 3], [1, 3], [3, 6, 5, 7], Array.from({ length: 20_002 }, (_, at) => 3 + at)])
    await assert.rejects(write(9, finished(bounds)), { reason: "INVALID_FIELD", message: /finished/ });
});
