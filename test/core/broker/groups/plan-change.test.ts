import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, type ReplicaSetId, replicaSetId } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { planChange } from "../../../../src/core/broker/groups/plan-change.ts";
import type { GroupInfo } from "../../../../src/core/cluster/group-info.ts";
import { encodeCommand } from "../../../../src/core/cluster/metadata/metadata-command.ts";

test("a group can be assigned all partitions of the largest cluster in one command", () => {
  const ids = Array.from({ length: 10 }, (_, i) => String(i).padStart(limits.memberIdLength, "0"));
  const member = { instanceId: "", clientId: "", sessionTimeoutMs: 10_000, topics: [], pattern: "*" };
  const group: GroupInfo = {
    name: "billing",
    version: 1,
    begunAfter: 0,
    generation: 0,
    coordinator: nodeId(1),
    strategy: "uniform",
    members: new Map(ids.map((memberId) => [memberId, { memberId, ...member }])),
    owners: new Map(),
    topics: [],
    emptySinceMs: 0,
  };
  const target = new Map<ReplicaSetId, string>();
  for (let id = 1; id <= limits.partitionsPerCluster; id++) target.set(replicaSetId(id), ids[id % ids.length] ?? "");
  const change = planChange({
    name: group.name,
    group,
    coordinator: group.coordinator,
    strategy: group.strategy,
    nowMs: 1,
    leaving: new Set(),
    entering: [],
    target,
    mayHold: () => false,
    topicOf: (id) => String(id).padStart(limits.topicNameLength, "n"),
  });
  assert.ok(change !== undefined);
  assert.equal(change.assigned?.flatMap(([, sets]) => sets).length, limits.partitionsPerCluster);
  assert.ok(encodeCommand({ kind: "change-group", change }).length <= limits.peerMessageBytes);
});
