import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { AT, fixture } from "../fixture.ts";

const NEAR = { ...AT, rack: "a" };
const REFUSED = { reason: "LEADER_UNKNOWN" };

function follower() {
  const { view, replica, topic, dataPlane } = fixture();
  const self = view.broker(view.self) ?? assert.fail();
  Object.assign(self, { rack: NEAR.rack });
  const { replicaId } = topic.assignments[0]?.replicas[0] ?? assert.fail();
  Object.assign(replica, { replicaId, role: "follower", serving: false, isInStep: true });
  const open = (): void => dataPlane.reader(NEAR, offset(0)).close();
  open();
  return { view, replica, dataPlane, open };
}

test("a replica that the metadata does not assign to the partition serves no reader", () => {
  const { replica, open } = follower();
  Object.assign(replica, { replicaId: 99 });
  assert.throws(open, REFUSED);
});

test("a follower looks up no named position and no time", async () => {
  const { dataPlane } = follower();
  for (const position of [{ kind: "earliest" }, { kind: "latest" }, { kind: "timestamp", timestampMs: 0 }] as const)
    await assert.rejects(dataPlane.listOffset(NEAR, position), REFUSED);
});
