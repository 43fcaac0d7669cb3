import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import { withRecords } from "../harness.ts";

test("a consumer says where it runs, so that operators find its log", async (context) => {
  const { quire, topic } = await withRecords(context, 1, 1);
  const consumer = await topic.consume("g", () => undefined);
  const { memberList } = await quire.groups().describe("g");
  assert.deepEqual(
    memberList.map(({ clientId }) => clientId),
    [`${hostname()} pid ${process.pid}`],
  );
  await consumer.close();
});
