import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { BackupCalls, BackupPartition } from "../../../src/client/backup/backup-calls.ts";
import { capture } from "../../../src/tools/backup/capture.ts";
import type { DetailsCapture } from "../../../src/tools/backup/capture-details.ts";

test("a capture has the topics and partitions that were created before it has read the progress of the groups", async () => {
  let topics = [{ name: "orders", topicId: "o", partitions: 1 }];
  const calls = {
    capture: async (places: readonly BackupPartition[]) => ({
      partitions: places.map(() => ({ groups: [{ group: "billing", offset: 1 }] })),
      timeMs: 1,
    }),
    queues: async () => [{ id: 1, topic: "orders", group: "run", settings: {} }],
    kafkaGroups: async () => [],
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
    captured.topics.map(({ description, partitions, queues }) => [
      description.name,
      partitions.map(({ groups }) => groups.length),
      queues.length,
    ]),
    [
      ["dead", [0], 0],
      ["orders", [1, 0], 1],
    ],
  );
});

/** A cluster with transactions, in which Kafka's groups advance by one offset with each pause. */
function pausing({ disturbed, groups }: { disturbed: number; groups: string[] }): BackupCalls {
  let pauses = 0;
  const calls = {
    topics: async () => [{ name: "orders", topicId: "o", partitions: 1 }],
    capture: async () => ({ partitions: [{ groups: [], endOffset: 9, hasTransactions: true }], timeMs: 1 }),
    queues: async () => [],
    pauseCommits: async () => String(++pauses),
    resumeCommits: async () => pauses > disturbed,
    kafkaGroups: async () => groups.map((name) => ({ name })),
    async kafkaOffsets(group: string) {
      if (group !== "billing")
        throw new QuireError(group.endsWith("*") ? "INVALID_NAME" : "NOT_READY", `${group} is refused`);
      return [{ topic: "orders", partition: 0, offset: pauses }];
    },
  };
  return calls as unknown as BackupCalls;
}

test("the offsets of Kafka's groups are those of the undisturbed pause; the last attempt takes earlier ones, and warns", async () => {
  for (const [disturbed, offset, warningCount] of [
    [2, 3, 0],
    [3, 0, 1],
  ] as const) {
    const { topics, warnings } = await capture(pausing({ disturbed, groups: ["billing"] }), () => true);
    assert.deepEqual(
      [topics[0]?.partitions[0]?.kafkaGroups, warnings.length],
      [[{ group: "billing", offset }], warningCount],
    );
  }
});

test("a Kafka group that the user cannot name is a warning, any other refusal fails the capture, and both are printable", async () => {
  const captureWith = (group: string) => capture(pausing({ disturbed: 0, groups: [group, "billing"] }), () => true);
  const { topics, warnings } = await captureWith("\u009b*");
  assert.equal(topics[0]?.partitions[0]?.kafkaGroups.length, 1);
  assert.match(warnings.join(), /^Kafka group "\ufffd\*" is not in the backup/);
  await assert.rejects(captureWith("\u001b"), {
    reason: "NOT_READY",
    message: 'Kafka group "\\u001b": \ufffd is refused',
  });
});

test("a capture with flows is repeated if brokers may have forgotten jobs meanwhile, and the last attempt warns", async (context) => {
  let nowMs = 0;
  context.mock.method(systemClock, "wallMs", () => nowMs);
  for (const [slowPasses, attempts, warningCount] of [
    [3, 2, 0],
    [99, 4, 1],
  ] as const) {
    let passes = 0;
    const pass = async (): Promise<void> => {
      if (++passes <= slowPasses) nowMs += 10_000;
    };
    const { warnings } = await capture(pausing({ disturbed: 0, groups: [] }), () => true, {
      hasFlows: true,
      filesOf: () => [],
      pass,
    } as unknown as DetailsCapture);
    assert.deepEqual([passes, warnings.length], [1 + 2 * attempts, warningCount]);
  }
});
