import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { BackupCalls, type BackupPartition } from "../../../src/client/backup/backup-calls.ts";
import { type BackupClient, LeaderCalls } from "../../../src/client/backup/leader-calls.ts";
import { toStatus } from "../../../src/wire/status.ts";

const answering = (response: object): BackupCalls =>
  new BackupCalls({
    options: { deliveryTimeoutMs: 0 },
    ports: { clock: { monotonicMs: () => 0 } },
    closing: new AbortController().signal,
    metadata: { calls: { call: async () => ({ ...response, nextPageToken: "" }) } },
  } as unknown as BackupClient);

test("a partition that does not answer is not taken for one without an offset, and matters only in a wanted topic", async () => {
  const partitions = [
    { topic: "orders", partition: 0, progress: { offset: 3, error: null } },
    { topic: "down", partition: 0, progress: { error: toStatus(new QuireError("LEADER_UNKNOWN", "no leader")) } },
  ];
  const calls = answering({ summary: { kafka: null }, members: [], partitions });
  assert.deepEqual(await calls.kafkaOffsets("billing", (topic) => topic === "orders"), [
    { topic: "orders", partition: 0, offset: 3 },
  ]);
  await assert.rejects(
    calls.kafkaOffsets("billing", () => true),
    { reason: "LEADER_UNKNOWN" },
  );
});

test("a capture asks for fewer partitions at once if their groups do not fit into a response", async (context) => {
  const sizes: number[] = [];
  context.mock.method(LeaderCalls.prototype, "leaderOf", async () => "broker-1");
  context.mock.method(
    LeaderCalls.prototype,
    "once",
    async (_at: unknown, _method: unknown, { partitions }: { partitions: BackupPartition[] }) => {
      sizes.push(partitions.length);
      if (partitions.length > 2)
        throw new QuireError("THROTTLED", "Sent message larger than max", { details: { grpcStatus: 8 } });
      return { partitions: partitions.map(({ partition }) => ({ endOffset: partition })), timeMs: 1 };
    },
  );
  const numbers = [0, 1, 2, 3, 4];
  const { partitions } = await answering({}).capture(
    numbers.map((partition) => ({ topic: "orders", topicId: "", partition })),
  );
  assert.deepEqual([partitions.map(({ endOffset }) => endOffset), sizes], [numbers, [5, 3, 2, 2, 1]]);
});
