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

function write(fields: Init<WriteCopyRequest>) {
  const edge = { view: { ready: true }, forwarder: { run: async () => ROUTED } } as unknown as Edge;
  return writeCopy(edge, requestDeserialize(requestSerialize({ topic: "t", ...fields })), {} as CallContext);
}

const finished = (bounds: number[]): Init<WriteCopyRequest> => ({
  queuePositions: [{ group: "g", offset: 2, finished: bounds }],
});

test("finished ranges must be whole, rise from the position, and be few enough", async () => {
  assert.deepEqual(await write(finished([3, 5])), ROUTED);
  for (const bounds of [[3], [5, 3], [1, 3], [3, 6, 5, 7], Array.from({ length: 20_002 }, (_, at) => 3 + at)])
    await assert.rejects(write(finished(bounds)), { reason: "INVALID_FIELD", message: /finished/ });
});
