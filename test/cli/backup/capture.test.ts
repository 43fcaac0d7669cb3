import assert from "node:assert/strict";
import { test } from "node:test";
import { capture } from "../../../src/cli/backup/capture.js";
import type { BackupCalls, BackupPartition } from "../../../src/client/backup/backup-calls.js";

test("a capture has the topics and partitions that were created before it has read the progress of the groups", async () => {
  let topics = [{ name: "orders", topicId: "o", partitions: 1 }];
  const calls = {
    capture: async (places: readonly BackupPartition[]) => ({ partitions: places.map(() => ({ groups: [{ group: "billing", offset: 1 }] })), timeMs: 1 }),
    queues: async () => [{ id: 1, topic: "orders", group: "run", settings: {} }],
    async captureJobs() {
      topics = [
        { name: "dead", topicId: "d", partitions: 1 },
        { name: "orders", topicId: "o", partitions: 2 },
      ];
      return [];
    },
  };
  const captured = await capture({ ...calls, topics: async () => topics } as unknown as BackupCalls, () => true);
  assert.deepEqual(
    captured.topics.map(({ description, partitions, queues }) => [description.name, partitions.map(({ groups }) => groups.length), queues.length]),
    [
      ["dead", [0], 0],
      ["orders", [1, 0], 1],
    ],
  );
});
