import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { Stubs } from "../support/stubs.ts";
import { ownedPartitions, RawMember, shares } from "./raw-member.ts";
import { TestCluster, until } from "./test-cluster.ts";

const topic = (partitions: number) => ({ topic: { name: "orders", partitions, replicas: 3 } });
const STABLE = 2;
const LONG_SESSION_MS = 1_800_000;
const SHORT_SESSION_MS = 2_000;
/** Returns the name, state and coordinator of all groups according to each broker. */
const listedEverywhere = (addresses: readonly string[]): Promise<unknown[]> =>
  Promise.all(
    addresses.map(async (address) => {
      const stubs = new Stubs(address);
      const { groups } = await stubs.ask("GroupService.ListGroups", {});
      stubs.close();
      return groups.map(({ name, state, coordinatorNodeId }: Record<string, unknown>) => [
        name,
        state,
        coordinatorNodeId,
      ]);
    }),
  );
const describe = (stubs: Stubs, group: string) => stubs.ask("GroupService.DescribeGroup", { group });

test("members share the partitions, also after members leave or die and after the death of their coordinator", async () => {
  await using cluster = await TestCluster.start();
  const addresses = cluster.addresses;
  const stubs = new Stubs(addresses[0] ?? "");
  await stubs.ask("AdminService.CreateTopic", topic(12));
  const join = (id: string, sessionTimeoutMs: number): RawMember =>
    new RawMember({ addresses, group: "billing", id, sessionTimeoutMs });
  // These sessions outlast the test, so only a member that leaves the group is replaced.
  const [a, b, c] = [join("a", LONG_SESSION_MS), join("b", LONG_SESSION_MS), join("c", LONG_SESSION_MS)];
  try {
    await until("each member has its share", () => shares([a, b, c]).join() === "4,4,4");
    const expected = (): string => JSON.stringify(Array(3).fill([["billing", STABLE, a.coordinator]]));
    await until(
      "all brokers return the same group",
      async () => JSON.stringify(await listedEverywhere(addresses)) === expected(),
    );

    const changes = [a.changes, b.changes];
    const coordinator = a.coordinator;
    await cluster.kill(coordinator);
    await until("all members have joined at another broker", () =>
      [a, b, c].every((member) => member.coordinator !== coordinator),
    );
    await sleep(500);
    assert.deepEqual([a.changes, b.changes], changes, "no member lost a partition in between");
    await cluster.broker(coordinator).start();

    await c.leave();
    await until("the other members have its partitions", () => shares([a, b]).join() === "6,6");
    await b.leave();
    const d = join("d", LONG_SESSION_MS);
    await until("the new member has its share", () => shares([a, d]).join() === "6,6");
    d.vanish();
    // The member gets its short session only now, when the test waits for nothing but its end.
    const dying = join("d", SHORT_SESSION_MS);
    await until("the member has the short session", () => dying.entries > 0);
    dying.vanish();
    await until("the last member has all partitions", () => a.owned.size === 12);

    const alive = new Stubs(addresses[a.coordinator - 1] ?? "");
    const { summary, members, partitions } = await describe(alive, "billing");
    assert.deepEqual([summary.state, members.length, partitions.length], [2, 1, 12]);
    assert.ok(
      partitions.every(
        ({ memberId, progress }: { memberId: string; progress: { error: unknown } }) =>
          memberId === "a" && progress.error === null,
      ),
    );
    alive.close();
  } finally {
    for (const member of [a, b, c]) member.vanish();
    stubs.close();
  }
});

test("a broker that stops gracefully hands over its groups, and no member loses a partition", async () => {
  await using cluster = await InProcessCluster.start();
  const addresses = cluster.addresses;
  const stubs = new Stubs(addresses[0] ?? "");
  await stubs.ask("AdminService.CreateTopic", topic(6));
  const members = ["a", "b"].map(
    (id) => new RawMember({ addresses, group: "billing", id, sessionTimeoutMs: LONG_SESSION_MS }),
  );
  try {
    await until("each member has its share", () => shares(members).join() === "3,3");
    const changes = members.map((member) => member.changes);
    const coordinator = members[0]?.coordinator ?? 0;
    const stopped = cluster.broker(coordinator).stop();
    await until("all members have joined at another broker", () =>
      members.every((member) => member.coordinator !== coordinator),
    );
    assert.equal(ownedPartitions(members), 6);
    assert.deepEqual(
      members.map((member) => member.changes),
      changes,
    );
    assert.ok(
      members.every((member) => member.ends.includes("NOT_COORDINATOR")),
      "the members got the address of the new coordinator",
    );
    await stopped;
  } finally {
    for (const member of members) member.vanish();
    stubs.close();
  }
});

test("owners commit the offsets of a group, all brokers return them, and a reset or deletion needs an empty group", async () => {
  await using cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  const [first = "", second = "", third = ""] = cluster.addresses;
  const stubs = new Stubs(second);
  await new Stubs(first).ask("AdminService.CreateTopic", topic(4));
  const quire = await cluster.connect();
  for (let i = 0; i < 40; i++) await quire.topic("orders").send(i, { partition: i % 4 });
  const member = new RawMember({
    addresses: [third, first, second],
    group: "billing",
    id: "a",
    sessionTimeoutMs: LONG_SESSION_MS,
  });
  try {
    await until("the member has all partitions", () => member.owned.size === 4);
    const commits = [...member.owned.values()].map((place) => ({ ...place, offset: 5 }));
    const fetched = await stubs.ask("GroupService.FetchOffsets", { group: "billing", memberId: "a", fetches: commits });
    assert.ok(
      fetched.answers.every(({ error }: { error: unknown }) => error === null),
      JSON.stringify(fetched.answers),
    );
    const { answers } = await stubs.ask("GroupService.CommitOffsets", { group: "billing", memberId: "a", commits });
    assert.deepEqual(
      answers.map(({ offset, error }: { offset: number; error: unknown }) => [offset, error]),
      Array(4).fill([5, null]),
    );
    await member.leave();
    await until("the group is empty", async () => (await describe(stubs, "billing")).summary.state === 1);
    const { partitions } = await describe(stubs, "billing");
    assert.deepEqual(
      partitions.map(({ progress }: { progress: { offset: number; highWatermark: number } }) => [
        progress.offset,
        progress.highWatermark,
      ]),
      Array(4).fill([5, 10]),
    );
    const reset = await stubs.ask("GroupService.ResetOffsets", {
      group: "billing",
      topics: [{ topic: "orders" }],
      position: { offset: 2 },
    });
    assert.deepEqual(
      reset.answers.map(({ offset, offsetBefore, error }: Record<string, unknown>) => [offsetBefore, offset, error]),
      Array(4).fill([5, 2, null]),
    );
    const elsewhere = new Stubs(third);
    const after = await elsewhere.ask("GroupService.FetchOffsets", {
      group: "billing",
      fetches: [{ topic: "orders", partition: 1 }],
    });
    assert.equal(after.answers[0].offset, 2);
    await elsewhere.ask("GroupService.DeleteGroup", { group: "billing" });
    await until(
      "the group is deleted",
      async () => (await stubs.ask("GroupService.ListGroups", {})).groups.length === 0,
    );
    elsewhere.close();
  } finally {
    member.vanish();
    stubs.close();
  }
});

test("an unused group is deleted with its offsets", async () => {
  await using cluster = await InProcessCluster.start({ flags: ["--groups-expire-ms", "2s"] });
  const quire = await cluster.connect();
  const orders = quire.topic<number>("orders");
  await orders.create({ partitions: 1, replicas: 3 });
  await orders.send(1);
  let processed = 0;
  const consume = () => orders.consume("billing", () => (processed += 1));
  const first = await consume();
  await until("the record is processed", () => processed === 1);
  await first.close();
  await until("the group is deleted", async () => (await quire.groups().list()).length === 0);
  await orders.send(2);
  const second = await consume();
  await until("the new group has processed both records", () => processed === 3);
  assert.deepEqual(
    cluster.brokers.flatMap(({ nodeId }) => cluster.logOf(nodeId).filter(({ level }) => level === "error")),
    [],
  );
  await second.close();
});
