import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { Metadata } from "../../../src/client/connection/metadata.ts";
import { CopyWriter } from "../../../src/client/copy/copy-writer.ts";

test("a writer whose partition has lost records goes back to its end, and writes no gap in their place", async () => {
  let end = 10;
  const metadata = {
    async callLeader(_: unknown, __: unknown, { expectedEndOffset = end, endOffset = end }) {
      if (expectedEndOffset !== end) throw new QuireError("END_OFFSET_MISMATCH", "another end");
      end = endOffset;
      return { endOffset, logStartOffset: 0 };
    },
  };
  const writer = new CopyWriter(metadata as unknown as Metadata, systemClock, { topic: "t", partition: 0 }, []);
  await writer.findEnd();
  end = 7;
  await assert.rejects(writer.write({ batches: [], nextOffset: 12 }), {
    reason: "END_OFFSET_MISMATCH",
    message: /has lost the offsets 7 to 9/,
  });
  assert.deepEqual([writer.endOffset, end], [7, 7]);
});
