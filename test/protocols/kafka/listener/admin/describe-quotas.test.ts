import assert from "node:assert/strict";
import { test } from "node:test";
import { quotaEntries } from "../../../../../src/protocols/kafka/listener/admin/access/describe-quotas.ts";

const none = {
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
  requestsPerSecond: 0,
  connections: 0,
};
const quotas = [
  { ...none, user: "ann", clientId: "", bytesInPerSecond: 1 },
  { ...none, user: "ann", clientId: "app", bytesInPerSecond: 2 },
  { ...none, user: "*", clientId: "", bytesOutPerSecond: 3 },
  { ...none, user: "", clientId: "app", bytesInPerSecond: 4 },
  { ...none, user: "bob", clientId: "", connections: 5 },
];
const ofUser = (matchType: number, match: string | null, strict: boolean) =>
  quotaEntries({ components: [{ entityType: "user", matchType, match }], strict }, quotas);

test("a filter selects quotas by a name, the default or any name, and a strict one leaves out those with further parts", () => {
  const found = [ofUser(0, "ann", true), ofUser(0, "ann", false), ofUser(2, null, false)].map((entries) =>
    entries.map(({ values }) => values[0]?.value),
  );
  assert.deepEqual(found, [[1], [1, 2], [1, 2, 3]]);
  assert.deepEqual(ofUser(1, null, true), [
    { entity: [{ entityType: "user", entityName: null }], values: [{ key: "consumer_byte_rate", value: 3 }] },
  ]);
});
