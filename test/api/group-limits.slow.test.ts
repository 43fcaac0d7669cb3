import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../src/client/index.ts";
import { fromStatus } from "../../src/wire/status.ts";
import type { Message } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

const PARTITIONS = 10_000;
const topic = "n".repeat(249);

/** A topic with the longest name and the most partitions. None has a leader, so every request for them fails. */
async function leaderless(context: TestContext) {
  const edge = await startEdge(context, { leaderWaitMsMax: 0 });
  for (const other of [2, 3]) edge.view.setAlive(other, false);
  edge.view.addTopic(topic, PARTITIONS);
  return edge;
}

test("the description of 5,000 members and 10,000 partitions, each with an error, is divided into pages that clients can receive", async (context) => {
  const { view, groups, server } = await leaderless(context);
  const memberIds = Array.from({ length: 5_000 }, (_, i) => `${"m".repeat(60)}${String(i).padStart(4, "0")}`);
  const entered = memberIds.map((memberId) => ({
    memberId,
    instanceId: "",
    clientId: "c".repeat(249),
    sessionTimeoutMs: 1_800_000,
    topics: [topic],
    pattern: "",
  }));
  const ids = view.topic(topic)?.assignments.map(({ replicaSetId }) => replicaSetId) ?? [];
  const assigned = memberIds.map((memberId, i) => [memberId, ids.slice(2 * i, 2 * i + 2)] as const);
  await groups.changeGroup({
    group: "billing",
    version: 0,
    coordinator: view.self,
    strategy: "uniform",
    nowMs: 1,
    entered,
    assigned,
  });
  const quire = await connect({ brokers: [server.address], requestTimeoutMs: 120_000 });
  context.after(() => quire.close({ timeoutMs: 0 }));
  const { memberList, partitions } = await quire.groups().describe("billing");
  assert.deepEqual(
    memberList.map(({ memberId }) => memberId),
    memberIds,
  );
  assert.equal(partitions.length, PARTITIONS);
  for (const [i, { partition, owner, error }] of partitions.entries()) {
    assert.deepEqual([partition, owner, error?.reason], [i, memberIds[Math.floor(i / 2)], "LEADER_UNKNOWN"]);
  }
});

test("10,000 errors of a reset, one for each partition, fit into one response with their reasons", async (context) => {
  const { stubs } = await leaderless(context);
  const request = { group: "billing", topics: [{ topic }], position: { offset: 1 } };
  const { answers } = await stubs.ask("GroupService.ResetOffsets", request, { deadlineMs: 120_000 });
  assert.equal(answers.length, PARTITIONS);
  assert.ok(answers.every(({ error }: Message) => fromStatus(error).reason === "LEADER_UNKNOWN"));
  assert.match(answers[0].error.message, /knows no leader/);
});
