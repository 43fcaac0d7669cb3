import assert from "node:assert/strict";
import { test } from "node:test";
import type { PackedResults } from "../../../src/base/queues/packed-results.ts";
import type { HeldLease } from "../../../src/client/queue/held-lease.ts";
import { encodeResult } from "../../../src/client/queue/job-result.ts";
import { ResultSender, type ResultSenderParts } from "../../../src/client/queue/result-sender.ts";

test("the limits of results count bytes, not characters", () => {
  const sent: number[] = [];
  const link = { settle: ({ results }: { results: PackedResults }) => sent.push(results.bytes.length) };
  const sender = new ResultSender({ toLeader: () => link } as unknown as ResultSenderParts);
  const lease = { offsets: [...Array(9).keys()], settle() {} } as unknown as HeldLease;
  for (const position of lease.offsets) sender.add(lease, position, encodeResult("€".repeat(21_844)));
  sender.flush();

  assert.deepEqual(sent, [7 * 65_534, 2 * 65_534]);
  assert.match(encodeResult("€".repeat(21_845)).error ?? "", /has 65537 bytes/);
  assert.equal(encodeResult("e".repeat(65_534)).value?.length, 65_536);
});
