import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { QuireError } from "../../../src/base/errors.ts";
import type { LoadSource } from "../../../src/client/index.ts";
import { clusterLoad, type LoadRouting } from "../../../src/server/routing/load.ts";

const user = (name: string, busy: number): LoadSource => ({ kind: "user", name, busy, operations: 1, waiting: 0.25 });

test("the load of a user is summed over the brokers, and silent brokers are named", async () => {
  const others = Array.from({ length: 19 }, (_, at) => user(`other ${at}`, 0.3));
  const answers: Record<number, () => Promise<LoadSource[]>> = {
    2: async () => [user("ada", 0.25), user("bob", 0.1)],
    3: () => Promise.reject(new QuireError("DEADLINE", "no answer")),
  };
  const routing = {
    view: {
      self: 1,
      ready: true,
      brokers: () => [1, 2, 3, 4].map((nodeId) => ({ nodeId })),
    },
    forwarder: { broker: (nodeId: number) => answers[nodeId] && { getLoad: answers[nodeId] } },
    load: { report: async () => [...others, user("ada", 0.25)] },
  } as unknown as LoadRouting;
  assert.deepEqual(
    await clusterLoad(
      routing,
      ownCall(() => 5_000),
    ),
    {
      sources: [{ ...user("ada", 0.5), operations: 2, waiting: 0.5 }, ...others],
      unreportedBrokers: [3, 4],
    },
  );
});
