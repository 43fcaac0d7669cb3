import assert from "node:assert/strict";
import { test } from "node:test";
import { RELEASE, ResultSender, type ResultSenderParts } from "../../../src/client/queue/result-sender.js";
import { OUTCOMES } from "../../../src/wire/messages/queue-messages.js";

test("a cluster that would ignore the delay of a returned job gets a retry instead", () => {
  const sentAt = (level: number): unknown[] => {
    const sent: unknown[] = [];
    const link = { settle: ({ outcome }: { outcome: number }) => sent.push(OUTCOMES[outcome]) };
    const results = new ResultSender({
      toLeader: () => link,
      featureLevel: () => level,
    } as unknown as ResultSenderParts);
    for (const result of [RELEASE, { ...RELEASE, delayMs: 5_000 }]) results.release(0, 1, [0], result);
    results.flush();
    return sent;
  };

  assert.deepEqual(sentAt(8), ["release", "retry"]);
  assert.deepEqual(sentAt(9), ["release", "release"]);
});
