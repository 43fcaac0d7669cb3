import assert from "node:assert/strict";
import { test } from "node:test";
import {
  checkQueueNumbers,
  checkQueueSettings,
  defaultQueueSettings,
} from "../../../src/base/queues/queue-settings.ts";

test("a request for one lost lease is refused, but committed metadata with that setting is replayed", () => {
  assert.throws(
    () => checkQueueNumbers({ lostLeasesMax: 1 }),
    /lost_leases_max is 1; use a whole number from 2 to 1000000/,
  );
  assert.doesNotThrow(() =>
    checkQueueSettings({ ...defaultQueueSettings("emails", "mailer"), lostLeasesMax: 1 }, "emails"),
  );
});
