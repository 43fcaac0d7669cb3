import assert from "node:assert/strict";
import { KIB, MIB, writeLimits } from "../../src/base/limits.ts";
import type { WriterSettings } from "../../src/server/routing/streams/write/writer.ts";

/** The settings of a broker that writes only to partitions that it leads. */
export const localWrites: WriterSettings = {
  relay: { produce: () => assert.fail("this broker relays no batches"), flush() {} },
  limits: { recordBytesMax: 64 * KIB, batchBytesMax: 2 * MIB },
  bytesMax: 8 * MIB,
  timeoutMs: writeLimits.timeoutMs,
};
