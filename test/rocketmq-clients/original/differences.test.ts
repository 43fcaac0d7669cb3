import assert from "node:assert/strict";
import { test } from "node:test";
import { mismatchesOf } from "../../support/finder/mismatch.ts";
import { ROWS } from "./differences.ts";
import { EVERYTHING } from "./plan.ts";
import type { Step } from "./step.ts";

const message = { n: 1, bytes: 1, flag: 0, id: "ID1", properties: {} };
const queue = { client: 0, topic: "main", queueId: 0, hasLongNames: false } as const;
const STEPS: readonly Step[] = [
  { kind: "send", ...queue, message, delay: { property: "DELAY", when: "soon" } },
  { kind: "transaction", ...queue, message, awaitsCheck: false, outcome: "commit" },
  { kind: "sendBack", ...queue, which: 0, level: 0, retriesMax: 16 },
  { kind: "pull", ...queue, offset: 0, count: 32, filter: EVERYTHING, filterIn: "pull", isLite: false },
  { kind: "grpcSend", ...queue, messages: [message] },
  { kind: "receive", client: 0, consumer: "plain", batchSize: 1 },
  { kind: "audit", client: 0 },
];

test("no row explains a lost or a repeated message", () => {
  const answerWith = ({ kind }: Step, count: number) => {
    const messages = Array.from({ length: count }, () => ({ properties: { n: "1" } }));
    return { code: 0, messages, received: messages, ...(kind === "pull" && { toEnd: messages }) };
  };
  for (const step of STEPS) {
    for (const count of [0, 2]) {
      const mismatches = mismatchesOf(step, { original: answerWith(step, 1), quire: answerWith(step, count) });
      const rows = ROWS.filter(({ covers }) => mismatches.some((mismatch) => covers?.(mismatch)));
      assert.deepEqual(rows, [], `${step.kind} with ${count} messages`);
    }
  }
});
