import assert from "node:assert/strict";
import { test } from "node:test";
import { type CallContext, ownCall } from "../../../../src/base/call-context.ts";
import type { QuireError } from "../../../../src/base/errors.ts";
import { limits } from "../../../../src/base/limits.ts";
import type { TopicPartition } from "../../../../src/core/cluster/view.ts";
import { listKafkaGroups } from "../../../../src/protocols/kafka/service/kafka-group-admin.ts";
import { describeLocally } from "../../../../src/protocols/kafka/service/local-descriptions.ts";
import { kafkaCoordinatorOf } from "../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";
import { firstPlace, lastPlace } from "../../../../src/server/routing/describe-group.ts";
import { fromOutcome, type Outcome } from "../../../../src/server/routing/peer-outcome.ts";
import type { Routing } from "../../../../src/server/routing/routing.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { withKafkaCalls } from "../../../support/with-kafka-calls.ts";

/** The names are so long that the list of each coordinator has several parts. */
const NAMES = Array.from({ length: 400 }, (_, at) => String(at).padStart(3, "0").padEnd(1_000, "."));

function coordinator({ partition }: TopicPartition): unknown {
  const own = NAMES.filter((_, at) => Number(at % 3 === 0) === partition);
  const describe = (groupId: string): unknown => ({ groupId, state: "Empty", members: [] });
  return { list: () => own.map(describe), describe, stored: { groups: new Map() } };
}

const routing = withKafkaCalls({
  clock: new FakeClock(),
  view: { topic: () => ({ assignments: [{ partition: 0 }, { partition: 1 }] }), partition: () => undefined },
  dataPlane: { parts: { get: () => ({ at: coordinator }) } },
});

async function listAll(context: CallContext): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const { groups, hasMore } = await listKafkaGroups(
      routing,
      { prefix: "", after: names.at(-1), countMax: 70 },
      context,
    );
    names.push(...groups.map(({ name }) => name));
    if (!hasMore) return names;
  }
}

test("the pages of Kafka's groups contain each group once, in order", async () => {
  assert.deepEqual(await listAll(ownCall(() => 1_000)), NAMES);
});

test("the pages of Kafka's groups skip those that the caller may not see", async () => {
  const permissions = { allows: ({ name }: { name: string }) => name.startsWith("39") };
  assert.deepEqual(await listAll({ ...ownCall(() => 1_000), permissions } as unknown as CallContext), NAMES.slice(390));
});

test("the members of a group whose pattern matches many topics are described in parts that fit into a message", () => {
  const topics = Array.from({ length: 200 }, (_, at) => String(at).padEnd(200, "."));
  const members = Array.from({ length: 250 }, (_, at) => ({
    memberId: String(at).padStart(3, "0"),
    topics,
    partitions: [],
  }));
  const kafkaGroups = {
    of: () => ({
      describe: () => ({ groupId: "g", state: "Stable", members }),
      membership() {},
      stored: { groups: new Map() },
    }),
  };
  const large = { ...routing, dataPlane: { parts: { get: () => kafkaGroups } } } as unknown as Routing;
  const described: string[] = [];
  for (let after = firstPlace; after.memberId !== lastPlace.memberId;) {
    const part = describeLocally(large, { group: "g", after });
    const { length } = JSON.stringify(part);
    assert.ok(length < limits.peerMessageBytes, `a part has ${length} bytes`);
    described.push(...part.members.map(({ memberId }) => memberId));
    after = part.next;
  }
  assert.deepEqual(
    described,
    members.map(({ memberId }) => memberId),
  );
});

test("a coordinator that does not know a partition of a reset yet asks for a retry", async () => {
  const kafkaGroups = { of: () => ({ describe: () => undefined }) };
  const behind = withKafkaCalls({ view: new FakeView(1), dataPlane: { parts: { get: () => kafkaGroups } } });
  const reset = {
    kind: "reset",
    ...kafkaCoordinatorOf("g"),
    group: "g",
    offsets: [{ topic: "new", partition: 0, offset: 0 }],
    validateOnly: false,
  } as const;
  const request = { kind: "kafka-groups", requests: [reset] };
  const [outcome] = (
    (await behind.peers.answer(
      "transactions",
      request,
      ownCall(() => 1_000),
    )) as Outcome[]
  ).map(fromOutcome);
  assert.equal((outcome as QuireError).reason, "NOT_READY");
});
