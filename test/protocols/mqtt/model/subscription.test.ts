import assert from "node:assert/strict";
import { test } from "node:test";
import { splitByIdentifier, toGrant } from "../../../../src/protocols/mqtt/model/subscription.ts";

test("a message has at most 16 copies, and the last serves all further identifiers", () => {
  const grants = Array.from({ length: 40 }, (_, identifier) =>
    toGrant({ qos: 1, noLocal: false, retainAsPublished: false, identifier }),
  );
  assert.deepEqual(splitByIdentifier(grants), [...grants.slice(0, 15).map((grant) => [grant]), grants.slice(15)]);
});
