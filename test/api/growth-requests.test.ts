import assert from "node:assert/strict";
import { test } from "node:test";
import { parseUpdateTopic } from "../../src/api/admin-requests.ts";
import { updateTopicMessage } from "../../src/api/topic-messages.ts";
import { adminService } from "../../src/wire/services.ts";

const { requestSerialize, requestDeserialize } = adminService.UpdateTopic;
const change = { partitions: 4, keepOrder: true, fences: [3, 0] };

test("a forwarded growth names keep_order in its mask", () => {
  const request = requestDeserialize(requestSerialize(updateTopicMessage("orders", change)));
  assert.deepEqual(request.updateMask?.paths, ["partitions", "keep_order"]);
  assert.deepEqual(parseUpdateTopic(request).change, { ...change, settings: {} });
});

test("keep_order without its path is refused", () => {
  const message = { ...updateTopicMessage("orders", change), updateMask: { paths: ["partitions"] } };
  assert.throws(() => parseUpdateTopic(requestDeserialize(requestSerialize(message))), /lacks keep_order/);
});
